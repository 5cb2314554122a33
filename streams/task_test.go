// SPDX-License-Identifier: Apache-2.0

package streams_test

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"gregor/streams"
	"gregor/streams/internal/format"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/store"
	"gregor/streams/internal/task"
	"gregor/streams/internal/testhook"
)

// bareTask is the first task of a topology, without the test driver.
type bareTask struct {
	*task.Task
	t      testing.TB
	stores map[*plan.Store]*store.Memory
}

func openBareTask(t testing.TB, send func(*task.Output), build func(*streams.Topology)) *bareTask {
	topology := streams.New("app")
	build(topology)
	inside, err := testhook.Open(topology)
	if err != nil {
		t.Fatal(err)
	}
	b := &bareTask{t: t, stores: map[*plan.Store]*store.Memory{}}
	b.Task, err = task.Open(inside.Program, task.Config{Context: t.Context(), Cache: true, Send: send,
		Partitions: func(string) (int32, error) { return 1, nil },
		Store: func(s *plan.Store) store.Reader {
			b.stores[s] = store.NewMemory()
			return b.stores[s]
		},
	}, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	return b
}

func (b *bareTask) process(topic string, records ...task.Record) {
	var batches []format.Records
	for _, r := range records {
		batches = append(batches, format.RecordsOf(r))
	}
	b.processBatch(topic, batches...)
}

func (b *bareTask) processBatch(topic string, batches ...format.Records) {
	b.Input(topic).AddBatches(batches, 0)
	if _, err := b.Process(0, math.MaxInt); err != nil {
		b.t.Fatal(err)
	}
}

func (b *bareTask) commit() {
	if err := b.Flush(0); err != nil {
		b.t.Fatal(err)
	}
	b.Drain(func(s *plan.Store) store.Writer { return b.stores[s] })
}

func statelessChain[T any](t *streams.Topology) {
	s := streams.From[T, T](t, "in").Filter(func(_, _ T) bool { return true }).Peek(func(_, _ T) {})
	s = streams.MapValues(s, func(v T) T { return v })
	s = streams.TryMapValues(s, func(v T) (T, error) { return v, nil })
	s = streams.Map(s, func(k, v T) (T, T) { return v, k })
	s = streams.SelectKey(s, func(k, _ T) T { return k })
	yes, rest := s.Branch(func(_, _ T) bool { return false })
	yes.Merge(rest).To("out")
}

func numberedRecords(n int) (records []task.Record) {
	for i := range n {
		records = append(records, task.Record{Key: fmt.Appendf(nil, "%08d", i*7919%n), Value: []byte("12345678")})
	}
	return records
}

func TestStatelessChainAllocatesNothingPerRecord(t *testing.T) {
	const runs = 100
	records := format.RecordsOf(numberedRecords(256)...) // 4 KiB
	allocations := func(build func(*streams.Topology)) float64 {
		sent := 0
		b := openBareTask(t, func(*task.Output) { sent++ }, build)
		n := testing.AllocsPerRun(runs, func() { b.processBatch("in", records) })
		expectEqual(t, sent, (runs+1)*records.Count)
		return n
	}
	expectEqual(t, allocations(statelessChain[int64]), 0)
	expectEqual(t, allocations(statelessChain[string]), 1) // the block that holds the strings
}

func TestTaskTakesRecordsInTheOrderOfTime(t *testing.T) {
	var times []int64
	b := openBareTask(t, func(o *task.Output) { times = append(times, o.Time) }, func(t *streams.Topology) {
		streams.From[string, string](t, "a").Merge(streams.From[string, string](t, "b")).To("out")
	})
	b.Input("b").Behind = true
	b.process("a", task.Record{Time: 2}, task.Record{Time: 5, Offset: 7})
	b.process("b", task.Record{Time: 1}, task.Record{Time: 3, Offset: 1})
	b.Input("a").AddBatches(nil, 9)
	expectEqual(t, times, []int64{1, 2, 3})
	expectEqual(t, b.Positions()["a"].Offset, 7)
	b.Input("b").Behind = false
	b.process("b")
	expectEqual(t, times, []int64{1, 2, 3, 5})
	expectEqual(t, b.Positions()["a"], task.Position{Offset: 9, Metadata: "AgAAAAAAAAAF"})
}

func countChain(t *streams.Topology) {
	type undecodable struct{} // Count does not look at values
	streams.From[string, undecodable](t, "in").GroupByKey().Count("s").ToStream().To("out")
}

func TestTrimFreesMemoryAndLosesNothing(t *testing.T) {
	var last int64
	b := openBareTask(t, func(o *task.Output) { last = format.Int64(o.Value) }, countChain)
	for round := range int64(3) {
		b.process("in", numberedRecords(100)...)
		b.commit()
		expectEqual(t, last, round+1)
		expectEqual(t, b.Memory() > 0, true)
		b.Trim(0)
		expectEqual(t, b.Memory(), 0)
	}
}

// An operation is a record. There are 100,000 keys, and a commit to memory after 500,000 records.
func BenchmarkTask(b *testing.B) {
	const batch = 500
	var batches []format.Records
	for records := range slices.Chunk(numberedRecords(100_000), batch) {
		batches = append(batches, format.RecordsOf(records...))
	}
	run := func(name string, build func(*streams.Topology)) {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			t := openBareTask(b, func(*task.Output) {}, build)
			for i := 0; i < b.N; i += batch {
				t.processBatch("in", batches[i/batch%len(batches)])
				if (i+batch)%500_000 == 0 {
					t.commit()
				}
			}
		})
	}
	run("stateless", statelessChain[string])
	run("count", countChain)
	run("window", func(t *streams.Topology) {
		streams.InWindows(streams.From[string, string](t, "in").GroupByKey(), streams.Tumbling(time.Minute)).Count("s").ToStream().To("out")
	})
}
