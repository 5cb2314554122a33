// SPDX-License-Identifier: Apache-2.0

package integration_test

import (
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/streams"
)

type clicks = *streams.Stream[string, string]

// hotKeyShapes are operators that delete or replace entries near those that they search.
// All records have one key, their values count up, and their times are 50 ms apart.
var hotKeyShapes = map[string]func(in clicks){
	"session": func(in clicks) {
		streams.InWindows(in.GroupByKey(), streams.Sessions(30*time.Minute).Grace(0)).Count("s")
	},
	"session-on-close": func(in clicks) {
		streams.InWindows(in.GroupByKey(), streams.Sessions(30*time.Minute).Grace(0).OnClose()).Count("s")
	},
	"sliding": func(in clicks) {
		streams.InWindows(in.GroupByKey(), streams.Sliding(200*time.Millisecond).Grace(0)).Count("s")
	},
	"suppress": func(in clicks) { byValue(in).ToTable("t").Suppress(streams.UntilTimeLimit("s", time.Second)) },
	"versions": func(in clicks) { in.ToTable("t", streams.History(time.Second)) },
	"outer-join": func(in clicks) {
		left := byValue(in)
		right := left.Filter(func(_, v string) bool { return v[len(v)-1] != '0' })
		streams.OuterJoin(left, right, "j", streams.Within(time.Minute).Grace(0), func(_, _ *string) string { return "" })
	},
	"queue": func(in clicks) {
		waiting := streams.KeyValue[string, string]("waiting")
		streams.ProcessValues(in, "p", func(c *streams.Context[string, string]) func(streams.Record[string, string]) error {
			return func(r streams.Record[string, string]) error {
				for head := range waiting.All(c) {
					waiting.Delete(c, head)
					break
				}
				waiting.Set(c, r.Value, r.Value)
				return nil
			}
		}, waiting)
	},
}

func byValue(in clicks) clicks {
	return streams.SelectKey(in, func(_, v string) string { return v }).Repartition("by-value")
}

// BenchmarkHotKey shows whether a record costs more in a longer run. Its CPU time includes the broker. Run it with -benchtime 1x.
func BenchmarkHotKey(b *testing.B) {
	sizes := []int{4000, 16_000}
	if testing.Short() {
		sizes = []int{400}
	}

	for _, records := range sizes {
		broker := brokertest.Start(b, brokertest.Log(io.Discard), brokertest.Override("group.streams.initial.rebalance.delay.ms=0"))
		broker.Topic("in", 1)
		client := assert.Must(kgo.NewClient(kgo.SeedBrokers(broker.Addr())))
		start := time.Now().Add(-time.Hour)
		for i := range records {
			at := start.Add(time.Duration(i) * 50 * time.Millisecond)
			client.Produce(b.Context(), &kgo.Record{Topic: "in", Key: []byte("k"), Value: fmt.Appendf(nil, "%06d", i), Timestamp: at}, nil)
		}
		assert.NoError(b, client.Flush(b.Context()))
		client.Close()

		for _, name := range slices.Sorted(maps.Keys(hotKeyShapes)) {
			b.Run(fmt.Sprintf("%s/records=%d", name, records), func(b *testing.B) { runHotKey(b, broker.Addr(), name, records) })
		}
	}
}

func runHotKey(b *testing.B, addr, shape string, records int) {
	var seen atomic.Int64
	t := streams.New(fmt.Sprint(shape, time.Now().UnixNano()))
	hotKeyShapes[shape](streams.From[string, string](t, "in").Peek(func(string, string) { seen.Add(1) }))

	began := cpuSeconds(b)
	app := assert.Must(streams.Start(b.Context(), t, streams.Config{
		Brokers: []string{addr}, Dir: b.TempDir(), CommitEvery: 20 * time.Millisecond, Log: slog.New(slog.DiscardHandler),
	}))
	await.True(b, "the end of the input", func() bool {
		tasks := app.Status().Tasks
		unfinished := func(task streams.TaskStatus) bool { return task.Processed < int64(records) }
		return seen.Load() == int64(records) && len(tasks) > 0 && !slices.ContainsFunc(tasks, unfinished)
	})
	assert.NoError(b, app.Close(b.Context()))
	b.ReportMetric((cpuSeconds(b)-began)*1e6/float64(records), "cpu-µs/record")
}
