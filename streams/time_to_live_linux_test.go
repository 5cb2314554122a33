// SPDX-License-Identifier: Apache-2.0

package streams_test

import (
	"log/slog"
	"strconv"
	"syscall"
	"testing"
	"time"

	"gregor/internal/testing/assert"
	"gregor/streams"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/state"
	"gregor/streams/internal/store"
	"gregor/streams/internal/task"
	"gregor/streams/internal/testhook"
)

// BenchmarkTimeToLive counts 200,000 records in one task on disk, without a broker. The records are a millisecond
// apart. With new keys, each record makes one entry expire, and the time to live decides how large the table is.
func BenchmarkTimeToLive(b *testing.B) {
	records := 200_000
	if testing.Short() {
		records = 10_000
	}

	for _, c := range []struct {
		name   string
		keys   int
		filled int // records before the measurement
		option streams.Option
	}{
		{name: "1,000 keys/off", keys: 1000},
		{name: "1,000 keys/on", keys: 1000, option: streams.TimeToLive(time.Minute)},
		{name: "new keys/off", keys: 2 * records},
		{name: "new keys/10,000 entries", keys: 2 * records, filled: 10_000, option: streams.TimeToLive(10 * time.Second)},
		{name: "new keys/200,000 entries", keys: 2 * records, filled: records, option: streams.TimeToLive(200 * time.Second)},
	} {
		b.Run(c.name, func(b *testing.B) {
			var used time.Duration
			for b.Loop() {
				count := countOnDisk(b, c.option)
				count(0, c.filled, c.keys)
				before := processorTime(b)
				count(c.filled, c.filled+records, c.keys)
				used += processorTime(b) - before
			}
			b.ReportMetric(float64(used)/float64(b.N)/float64(records), "cpu-ns/record")
		})
	}
}

// processorTime includes the compactions of the storage engine, and does not depend on the load of the machine.
func processorTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	assert.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// countOnDisk returns a function that processes the records between two offsets, and commits after every 10,000.
func countOnDisk(b *testing.B, option streams.Option) func(from, to, keys int) {
	const batch = 10_000
	topology := streams.New("app")
	streams.From[string, string](topology, "in").GroupByKey().Count("counts", option)
	program := assert.Must(testhook.Open(topology)).Program
	db := assert.Must(state.Open(b.TempDir(), slog.New(slog.DiscardHandler)))
	b.Cleanup(func() { assert.NoError(b, db.Close()) })
	part := assert.Must(db.Part(program.Subtopologies[0].Stores[0], 0))
	counter := assert.Must(task.Open(program, task.Config{
		Cache: true, Context: b.Context(), Send: func(*task.Output) {},
		Store: func(*plan.Store) store.Reader { return part.Reader },
		Index: func(*plan.Store) store.Reader { return part.Index },
	}, 0))

	return func(from, to, keys int) {
		for ; from < to; from += batch {
			for i := from; i < from+batch; i++ {
				key := strconv.AppendInt(nil, int64(i%keys)*7919%1_000_000_007, 36)
				counter.Input("in").Add(task.Record{Key: key, Value: key, Offset: int64(i), Time: int64(i)})
			}
			assert.Must(counter.Process(0, 2*batch))
			assert.NoError(b, counter.Flush(0))

			writes := db.Batch()
			counter.Drain(func(*plan.Store) store.Writer { return writes.Add(part) })
			assert.NoError(b, writes.Commit())
			counter.Trim(32 << 20)
		}
	}
}
