// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"slices"
	"testing"
	"time"

	"gregor/internal/client/admin"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/diagnosis"
	"gregor/internal/protocol/internaltopic"
)

// watch takes a snapshot of one group at a second, with the ends of the partitions of the topic "t".
func watch(c *collector, second int64, g activity.Group, ends ...int64) *Group {
	m, topic := activity.NewMirror(), &Topic{Name: "t"}
	m.Groups[g.ID] = &g
	c.brokers = []*broker{{mirror: m}}
	for _, end := range ends {
		topic.Partitions = append(topic.Partitions, Partition{End: end})
	}
	s := &Snapshot{At: time.Unix(second, 0), Topics: []*Topic{topic}}
	c.buildGroups(s)
	c.last = s
	return s.Groups[0]
}

func committedAt(offset int64) activity.Group {
	return activity.Group{Members: 1, Commits: []activity.Commit{{Topic: "t", Offset: offset}}}
}

func TestPartitionsWithoutOffsetCountForRatesOnly(t *testing.T) {
	c := newCollector(nil, DefaultTolerance)
	watch(c, 100, committedAt(0), 100, 100, 100)
	g := watch(c, 120, committedAt(200), 300, 300, 300)
	if g.Lag != 100 || g.Partitions != 3 || g.Produced != 30 || g.MissingMembers() != 2 {
		t.Errorf("got %+v, want the lag 100, 3 partitions, 30 records a second and 2 missing members", g.Group)
	}
}

func TestRecordsWaitAtMostSinceTheGroupHadNoLag(t *testing.T) {
	c := newCollector(nil, DefaultTolerance)
	watch(c, 1000, committedAt(5), 5)
	for _, step := range []struct {
		second   int64
		suspects int
	}{{1002, 0}, {1028, 0}, {1030, 1}} {
		watch(c, step.second, committedAt(5), 6)
		if got := len(c.examiner.suspects); got != step.suspects {
			t.Errorf("at second %d: %d suspects, want %d", step.second, got, step.suspects)
		}
	}
}

func TestWorkersOfConnectAreNoConsumers(t *testing.T) {
	c := newCollector(nil, DefaultTolerance)
	g := watch(c, 1, activity.Group{Members: 1, Rebalances: 16, Protocol: "connect"})
	if kind, _ := g.Group.State(); kind != "" || len(c.examiner.suspects) > 0 {
		t.Errorf("got the cause %q and %d suspects, want none", kind, len(c.examiner.suspects))
	}
}

func TestCommitsMayFail(t *testing.T) {
	for belowMinISR, want := range []bool{false, true} {
		s := &Snapshot{Topics: []*Topic{{Name: internaltopic.Offsets, Lagging: 1, BelowMinISR: belowMinISR}}}
		if got := s.commitsMayFail(); got != want {
			t.Errorf("with %d partitions below min.insync.replicas: %v, want %v", belowMinISR, got, want)
		}
	}
}

func TestOnlyAnOffsetThatStaysAboveTheEndIsExamined(t *testing.T) {
	c := newCollector(nil, DefaultTolerance)
	for second, step := range []struct {
		name           string
		committed, end int64
		suspects       int
	}{
		{"the first snapshot has nothing to compare with", 12, 10, 1},
		{"the offset was read after the end", 22, 20, 0},
		{"and again", 32, 30, 0},
		{"the offset jumps", 900, 32, 0},
		{"it stays beyond the end", 900, 32, 1},
		{"it is corrected", 32, 32, 0},
	} {
		watch(c, int64(second), committedAt(step.committed), step.end)
		if got := len(c.examiner.suspects); got != step.suspects {
			t.Errorf("%s: %d suspects, want %d", step.name, got, step.suspects)
		}
	}
}

// A command takes a snapshot, examines the suspects, and shows the results with a second snapshot.
func TestResultOfAnExaminationIsKeptUnlessTheEndContradictsIt(t *testing.T) {
	for _, c := range []struct {
		name        string
		first, next [2]int64 // the committed offset and the end of partition 1
		found, want diagnosis.Verdict
	}{
		{"a busy partition's offset was read after its end", [2]int64{12, 10}, [2]int64{20, 20}, diagnosis.Stuck, diagnosis.Stuck},
		{"the offset stays beyond the end", [2]int64{900, 10}, [2]int64{900, 20}, diagnosis.BeyondEnd, diagnosis.BeyondEnd},
		{"the log has passed the offset", [2]int64{12, 10}, [2]int64{12, 20}, diagnosis.BeyondEnd, ""},
	} {
		collector := newCollector(nil, DefaultTolerance)
		snapshot := func(second int64, offsets [2]int64) *Group {
			g := committedAt(5)
			g.Commits = append(g.Commits, activity.Commit{Topic: "t", Partition: 1, Offset: offsets[0]})
			return watch(collector, second, g, 100, offsets[1])
		}
		g := snapshot(1000, c.first)
		collector.examiner.results[g.ID] = examination{finding: finding{verdict: c.found, topic: "t", offset: 5}, of: g}
		if got := snapshot(1001, c.next).Verdict; got != c.want {
			t.Errorf("%s: the verdict is %q, want %q", c.name, got, c.want)
		}
	}
}

// A command examines only the first suspects.
func TestGroupsThatMayBeStuckAreExaminedBeforeThoseThatMayBeBeyondTheEnd(t *testing.T) {
	group := func(id string, members int, lag int64) *Group {
		g := &Group{reported: &activity.Group{Commits: committedAt(0).Commits}, idle: time.Hour, mayBeBeyond: true}
		g.ID, g.Members, g.Lag = id, members, lag
		return g
	}
	busy, abandoned, lagging, jobs := group("busy", 1, 0), group("abandoned", 0, 900), group("lagging", 1, 5), group("jobs", 1, 0)
	jobs.Type, jobs.mayBeBeyond = admin.ShareGroup, false

	e := newExaminer(nil, DefaultTolerance)
	e.judge([]*Group{abandoned, busy, jobs, lagging}, time.Unix(1000, 0))
	var order []string
	for _, g := range e.suspects {
		order = append(order, g.ID)
	}
	if want := []string{"lagging", "jobs", "abandoned", "busy"}; !slices.Equal(order, want) {
		t.Errorf("got the order %v, want %v", order, want)
	}
}
