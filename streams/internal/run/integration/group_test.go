// SPDX-License-Identifier: Apache-2.0

package integration_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/await"
	"gregor/streams"
)

// owners sees every task that is opened, and every sign of life from one.
type owners struct {
	mu       sync.Mutex
	newest   map[int32]int // the number of times that each partition was opened
	overlaps int
}

// watch adds a processor that notices if it still runs after its successor has started.
func (o *owners) watch(s *streams.Stream[string, string]) {
	streams.Process(s, "owners", func(c *streams.Context[string, string]) func(streams.Record[string, string]) error {
		o.mu.Lock()
		defer o.mu.Unlock()
		partition := c.Origin().Partition
		o.newest[partition]++
		mine := o.newest[partition]
		c.Every(5*time.Millisecond, streams.WallClock, func(time.Time) error {
			o.mu.Lock()
			defer o.mu.Unlock()
			if o.newest[partition] != mine {
				o.overlaps++
			}
			return nil
		})
		return func(streams.Record[string, string]) error { return nil }
	})
}

// STREAMS_SOAK=1h runs twenty instances for that long.
func TestInstancesJoinAndLeave(t *testing.T) {
	size, partitions, length, heartbeat := 3, 4, time.Duration(0), 50*time.Millisecond
	if text := os.Getenv("STREAMS_SOAK"); text != "" {
		var err error
		if length, err = time.ParseDuration(text); err != nil {
			t.Fatal(err)
		}
		size, partitions, heartbeat = 20, 20, time.Second
	}
	bothProtocols(t, func(f *fixture, classic bool) {
		_, err := f.admin.UpdatePartitions(f.Context(), partitions, "in")
		f.check(err)
		f.client = f.connect()
		o, random := &owners{newest: map[int32]int{}}, rand.New(rand.NewPCG(1, 2))
		start := func(dir string) *instance {
			t := streams.New("app")
			lines := streams.From[string, string](t, "in")
			counts := streams.GroupBy(streams.FlatMapValues(lines, strings.Fields),
				func(_, word string) string { return word }).Count("counts").ToStream()
			counts.To("out")
			o.watch(lines)
			return f.start(t, streams.Config{Dir: dir, ExactlyOnce: true, Classic: classic,
				CommitEvery: time.Duration(size) * 10 * time.Millisecond,
				Kafka:       []kgo.Opt{kgo.HeartbeatInterval(heartbeat)}})
		}
		var all []*instance
		for range size {
			all = append(all, start(f.TempDir()))
		}
		round := 0
		for began := time.Now(); round < 4 || time.Since(began) < length; round++ {
			i := random.IntN(size)
			await.True(f, "a share of the tasks", func() bool {
				n, _ := all[i].total("running")
				return n > 0
			})
			f.sendWords()
			if round%2 == 0 {
				f.check(all[i].Close(f.Context()))
			}
			time.Sleep(time.Duration(random.Int64N(int64(3 * heartbeat))))
			all[i].kill()
			all[i] = start(all[i].config.Dir)
			f.sendWords()
		}
		f.expectCounts(true)
		o.mu.Lock()
		defer o.mu.Unlock()
		f.Logf("%d rounds; owners by partition: %v", round, o.newest)
		if o.overlaps > 0 {
			f.Errorf("tasks ran %d times after another instance had opened them", o.overlaps)
		}
	}, fmt.Sprint("group.streams.heartbeat.interval.ms=", heartbeat.Milliseconds()))
}

func TestBusyTaskIsNotHandedOver(t *testing.T) {
	bothProtocols(t, func(f *fixture, classic bool) {
		var hold sync.RWMutex
		entered := make(chan struct{}, 2*distinctWords)
		start := func() *instance {
			t := streams.New("app")
			streams.From[string, string](t, "in").Foreach(func(_, _ string) {
				entered <- struct{}{}
				hold.RLock()
				defer hold.RUnlock()
			})
			return f.start(t, streams.Config{Classic: classic})
		}
		first := start()
		f.awaitTasks(first, "running", 4)
		hold.Lock()
		release := sync.OnceFunc(hold.Unlock)
		defer release()
		f.sendWords()
		await.True(f, "both workers", func() bool { return len(entered) == 2 })
		second := start()
		f.check(second.Ready(f.Context()))
		f.awaitHeartbeats(first)
		f.awaitHeartbeats(second)
		if n, _ := second.total("running"); n > 0 {
			f.Fatalf("%d tasks have two owners", n)
		}
		release()
		f.awaitTasks(second, "running", 2)
		f.awaitCommitted("in")
		if len(entered) != distinctWords {
			f.Errorf("%d records were processed, want %d", len(entered), distinctWords)
		}
	})
}

// The first instance loses its membership unawares, and tries to commit after its tasks have moved.
func TestZombieCannotCommit(t *testing.T) {
	f := newFixture(t)
	entered, resume := make(chan struct{}, 1), make(chan struct{})
	release := sync.OnceFunc(func() { close(resume) })
	defer release()
	start := func(peek func(_, _ string)) *instance {
		t := streams.New("app")
		streams.From[string, string](t, "in").Peek(peek).To("out")
		return f.start(t, streams.Config{ExactlyOnce: true})
	}
	stall := sync.OnceFunc(func() { entered <- struct{}{}; <-resume })
	zombie := start(func(_, _ string) { stall() })
	f.send("in", "k=1")
	<-entered
	zombie.deaf.Store(true)
	f.evict(zombie)
	start(func(_, _ string) {})
	f.expectValues("out", "1")
	release()
	await.True(f, "the rollback", func() bool { return zombie.Status().Rollbacks > 0 })
	zombie.deaf.Store(false)
	f.send("in", "k=2")
	f.expectValues("out", "1", "2")
}

func TestStandbyAnswersAndTakesOver(t *testing.T) {
	bothProtocols(t, func(f *fixture, classic bool) {
		c := streams.Config{Classic: classic, Standbys: 1, ExactlyOnce: true}
		a, b := f.countWords(c), f.countWords(c)
		f.awaitTasks(a, "running", 4)
		f.awaitTasks(b, "running", 4)
		f.sendWords()
		f.awaitView(a.counts.Stale(time.Hour)) // without Listen, only standbys can complete these
		f.awaitView(b.counts.Stale(time.Hour))
		f.check(a.Close(f.Context()))
		f.awaitView(b.counts)
		f.sendWords()
		f.expectCounts(true)
	}, "group.streams.num.standby.replicas=1")
}

func TestGroupLearnsTheOperators(t *testing.T) {
	f := newFixture(t)
	f.start(copying(), streams.Config{})
	client := f.connect(kgo.MaxVersions(nil))
	await.True(f, "the description", func() bool {
		req := kmsg.StreamsGroupDescribeRequest{Groups: []string{"app"}, IncludeTopologyDescription: true}
		resp, err := req.RequestWith(t.Context(), client.SeedBrokers()[0])
		if err != nil || resp.Groups[0].TopologyDescription == nil {
			return false
		}
		nodes := resp.Groups[0].TopologyDescription.Subtopologies[0].Nodes
		return nodes[0].SourceTopics[0] == "in" && nodes[0].Successors[0] == nodes[1].Name && *nodes[1].SinkTopic == "out"
	})
}

func TestAddedPartitionsGetTasks(t *testing.T) {
	f := newFixture(t)
	in := f.start(copying(), streams.Config{})
	f.awaitTasks(in, "running", 4)
	_, err := f.admin.UpdatePartitions(t.Context(), 6, "in")
	f.check(err)
	f.awaitTasks(in, "running", 6)
}

func TestAddedPartitionsStopAStatefulApplication(t *testing.T) {
	f := newFixture(t)
	in := f.countWords(streams.Config{})
	f.awaitTasks(in, "running", 8)
	_, err := f.admin.UpdatePartitions(t.Context(), 6, "in")
	f.check(err)
	f.expectError(in.Wait(), "partitions", "app-counts-", "reset the application")
}

func TestTwoProgramsWithOneID(t *testing.T) {
	bothProtocols(t, func(f *fixture, classic bool) {
		f.check(f.countWords(streams.Config{Classic: classic}).Ready(f.Context()))
		for _, classic := range []bool{false, true} {
			f.expectError(f.start(copying(), streams.Config{Classic: classic}).Ready(f.Context()), `the application id "app" is used by a program with another topology`, "new name")
		}
		f.sendWords()
		f.expectCounts(true)
	})
}

func TestStaticMemberGetsItsTasksBack(t *testing.T) {
	bothProtocols(t, func(f *fixture, classic bool) {
		stays := f.countWords(streams.Config{Classic: classic, InstanceID: "one", ExactlyOnce: true})
		returns := f.countWords(streams.Config{Classic: classic, InstanceID: "two", ExactlyOnce: true})
		f.awaitTasks(stays, "running", 4)
		f.awaitTasks(returns, "running", 4)
		for _, stop := range []func(){func() { f.check(returns.Close(f.Context())) }, func() { returns.kill() }} {
			assignments := strings.Count(f.log.String(), "tasks assigned")
			stop()
			f.sendWords()
			returns = f.countWords(returns.config)
			f.expectCounts(true)
			if n := strings.Count(f.log.String(), "tasks assigned") - assignments; n != 1 {
				f.Errorf("%d new assignments, want only that of the instance that returns", n)
			}
		}
		f.countWords(streams.Config{Classic: classic, InstanceID: "two", ExactlyOnce: true})
		f.awaitLog(`Config.InstanceID \"two\"`)
	})
}

func TestPatternFindsNewTopics(t *testing.T) {
	f := newFixture(t)
	topology := streams.New("app")
	streams.FromPattern[string, string](topology, "in.*").To("out")
	f.send("in", "k=a")
	in := f.start(topology, streams.Config{Kafka: []kgo.Opt{kgo.MetadataMaxAge(250 * time.Millisecond)}})
	f.expectValues("out", "a")
	f.broker.Topic("inbox", 6)
	f.send("inbox", "k=b")
	f.expectValues("out", "a", "b")
	f.awaitTasks(in, "running", 6)
	if n := in.Status().Rollbacks; n > 0 {
		t.Errorf("%d rollbacks, want a commit before the new topic is read", n)
	}
	_, err := f.admin.DeleteTopic(t.Context(), "inbox")
	f.check(err)
	f.awaitTasks(in, "running", 4)
}

func TestPausedInstanceKeepsItsTasksAndProcessesNothing(t *testing.T) {
	f := newFixture(t)
	in := f.start(copying(), streams.Config{})
	f.awaitTasks(in, "running", 4)
	in.Pause()
	f.send("in", "k=a")
	await.True(f, "the lag", func() bool {
		return slices.ContainsFunc(in.Status().Tasks, func(t streams.TaskStatus) bool { return t.Lag == 1 })
	})
	if n, sum := in.total("running"); n != 4 || sum.Processed != 0 || !in.Status().Paused {
		t.Errorf("got %+v, want four paused tasks without a processed record", in.Status())
	}
	in.Resume()
	f.expectValues("out", "a")
}
