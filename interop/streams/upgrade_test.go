//go:build interop

// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// backlogRecords is the size of each backlog. It spans five minutes.
const backlogRecords = 1500

// upgrade runs java/Backlog.java and its Go versions as one application.
type upgrade struct {
	*testing.T
	id, in, out, protocol string
	client                *kgo.Client
	next                  time.Time // of the next record
	sent                  int

	current, released []string // the Go program, built with this tree and with the last release
	args              []string // for all of them
}

func newUpgrade(t *testing.T, protocol string) *upgrade {
	return &upgrade{
		T: t, id: fixture.Name(t, "app"), in: newReadyTopic(t, "in"), out: newReadyTopic(t, "out"), protocol: protocol,
		client:   fixture.Connect(t, fixture.Bootstrap(t), kgo.RecordPartitioner(kgo.ManualPartitioner())),
		next:     time.Now().Add(-5 * time.Hour).Truncate(time.Minute),
		current:  []string{fixture.Cache("go", "streamsapp"), "Backlog"},
		released: []string{fixture.Cache("go", "streamsapp-released"), "Backlog"},
	}
}

func inBothGroups(t *testing.T, test func(*upgrade)) {
	t.Parallel()
	for _, protocol := range []string{"streams", "classic"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			fixture.OwnCluster(t, 1, append([]string{"group.initial.rebalance.delay.ms=0"}, quickStreamsGroups...)...)
			test(newUpgrade(t, protocol))
		})
	}
}

// The pauses for each record. A slow instance can be stopped in the middle of a backlog.
const fast, slow = "pause=0", "pause=3"

func (u *upgrade) start(program []string, dir, pause string) *fixture.Program {
	p := fixture.Launch(u.T, program[0], slices.Concat(program, u.args, []string{
		"bootstrap=" + fixture.Bootstrap(u.T), "id=" + u.id, "in=" + u.in, "out=" + u.out, "protocol=" + u.protocol, "dir=" + dir, pause,
	}))
	u.Cleanup(func() {
		if u.Failed() {
			u.Logf("%s:\n%s", p.Name, p.Stderr.String())
		}
	})
	return p
}

func stop(programs ...*fixture.Program) {
	for _, p := range programs {
		_ = p.Stdin.Close()
		p.Finish()
	}
}

// load adds a backlog that is in time order within each partition, and returns its first time.
func (u *upgrade) load() time.Time {
	first := u.next
	var records []*kgo.Record
	for i := range backlogRecords {
		records = append(records, &kgo.Record{
			Topic: u.in, Partition: int32(i % fixture.Partitions), Timestamp: u.next,
			Key: fmt.Append(nil, "key-", i/2%25), Value: fmt.Appendf(nil, "%c%d", "LR"[i%2], u.next.UnixMilli()),
		})
		u.next = u.next.Add(200 * time.Millisecond)
	}
	fixture.Check(u.T, u.client.ProduceSync(u.Context(), records...).FirstErr())
	u.sent += len(records)
	return first
}

// total sums the latest results of a kind from a time on.
func (u *upgrade) total(kind string, from time.Time) (sum int) {
	records, err := fixture.Committed(u.T, u.out)
	fixture.Check(u.T, err)
	latest := map[string]int{}
	for _, r := range records {
		var at int64
		if _, err := fmt.Sscanf(string(r.Key), kind+" %d", &at); err == nil && at >= from.UnixMilli() {
			latest[string(r.Key)], _ = strconv.Atoi(string(r.Value))
		}
	}
	for _, n := range latest {
		sum += n
	}
	return sum
}

// awaitCounted waits until so many records are counted.
func (u *upgrade) awaitCounted(least int) {
	u.Helper()
	await.Until(u.T, fmt.Sprint(least, " counted records"), func() (bool, string) {
		n := u.total("all", time.Time{})
		return n >= least, fmt.Sprint(n)
	})
}

func (u *upgrade) awaitMiddleOfBacklog() {
	u.Helper()
	u.awaitCounted(u.sent - backlogRecords*9/10)
}

// finish lets the programs process all input, stops them, and requires that each record was counted once.
func (u *upgrade) finish(programs ...*fixture.Program) {
	u.Helper()
	u.awaitCounted(u.sent)
	if programs[0].Name != fixture.JavaCommand("Backlog")[0] { // Java need not commit the offset after the last transaction marker.
		u.awaitDescription(", lag 0,")
	}
	stop(programs...)
	if n := u.total("all", time.Time{}); n != u.sent {
		u.Fatalf("%d of %d records are counted", n, u.sent)
	}
}

// wantLiveResults requires that no record of the last backlog was late.
func (u *upgrade) wantLiveResults(from time.Time) {
	u.Helper()
	if counted, pairs := u.total("timely", from), u.total("pairs", from); counted != backlogRecords || pairs != backlogRecords/2 {
		u.Fatalf("%d of %d records are counted in time, and %d of %d pairs are found", counted, backlogRecords, pairs, backlogRecords/2)
	}
}

func (u *upgrade) describe() string {
	return fixture.Tool(u.T, "", fixture.Cache("gregor"), "streams", "describe", u.id, "-b", fixture.Bootstrap(u.T)).Out
}

func (u *upgrade) awaitDescription(part string) {
	u.Helper()
	await.Until(u.T, part, func() (bool, string) {
		text := u.describe()
		return strings.Contains(text, part), text
	})
}

const safeToGoBack, unsafeToGoBack = "to Java: safe", "to Java: not safe"

// replace replaces two instances one after the other, each in the middle of a backlog, and lets the new ones finish.
func (u *upgrade) replace(from, to []string) {
	u.Helper()
	dirs := []string{u.TempDir(), u.TempDir()}
	instances := []*fixture.Program{u.start(from, dirs[0], slow), u.start(from, dirs[1], slow)}
	for i, dir := range dirs {
		u.awaitDescription("Stable, 2 members")
		u.load()
		u.awaitMiddleOfBacklog()
		stop(instances[i])
		instances[i] = u.start(to, dir, fast)
		instances[i].Ready()
	}
	u.finish(instances...)
}

func TestStreamsRollingUpgrade(t *testing.T) {
	inBothGroups(t, func(u *upgrade) {
		u.args = []string{"tables=true"}
		u.replace(u.released, u.current)

		from := u.load()
		u.finish(u.start(u.current, u.TempDir(), fast), u.start(u.current, u.TempDir(), fast))
		u.wantLiveResults(from)
	})
}

// TestStreamsMergeBesideTheLastRelease: each release reads the stamps and the progress of the other, and takes over its tasks in a backlog.
func TestStreamsMergeBesideTheLastRelease(t *testing.T) {
	inBothGroups(t, func(u *upgrade) {
		u.args = []string{fmt.Sprint("transactions=", u.protocol == "classic")} // Only tasks without them announce their progress.
		from, old := u.load(), u.released
		first, second := u.start(old, u.TempDir(), "pause=20"), u.start(u.current, u.TempDir(), "pause=20")
		u.awaitDescription("Stable, 2 members")
		u.awaitMiddleOfBacklog()
		stop(first, second)
		u.finish(u.start(u.current, u.TempDir(), fast), u.start(old, u.TempDir(), fast))
		u.wantLiveResults(from)
	})
}

func TestStreamsRollingDowngrade(t *testing.T) {
	fixture.LongFormOnly(t)
	inBothGroups(t, func(u *upgrade) {
		u.args = []string{"tables=true"}
		u.replace(u.current, u.released)
	})
}

// TestStreamsGoingBack: going back to Java is called unsafe in the middle of a backlog, and safe at its end.
func TestStreamsGoingBack(t *testing.T) {
	inBothGroups(t, func(u *upgrade) {
		dir, from := u.TempDir(), u.load()
		interrupted := u.start(u.current, dir, "pause=20")
		u.awaitMiddleOfBacklog()
		interrupted.Kill()
		u.awaitDescription(unsafeToGoBack)

		u.finish(u.start(u.current, dir, fast))
		u.wantLiveResults(from)
		u.awaitDescription(safeToGoBack)
	})
}

// TestStreamsTakeoverOfABacklog: Go continues a backlog that Java has begun, and gives the application back after another.
func TestStreamsTakeoverOfABacklog(t *testing.T) {
	fixture.LongFormOnly(t)
	inBothGroups(t, func(u *upgrade) {
		java := fixture.JavaCommand("Backlog")
		u.load()
		first := u.start(java, u.TempDir(), slow)
		u.awaitMiddleOfBacklog()
		stop(first)
		u.awaitDescription(" 0 members")
		u.finish(u.start(u.current, u.TempDir(), fast))

		from := u.load()
		u.finish(u.start(u.current, u.TempDir(), fast))
		u.wantLiveResults(from)
		u.awaitDescription(safeToGoBack)

		u.next = u.next.Add(-time.Minute)
		u.load()
		u.finish(u.start(java, u.TempDir(), fast))
		u.awaitDescription("late records: unknown")
	})
}
