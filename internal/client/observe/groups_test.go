// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"testing"
	"time"

	"gregor/internal/diagnose/activity"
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
