// SPDX-License-Identifier: Apache-2.0

package integration_test

import (
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"runtime/metrics"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/streams"
)

// BenchmarkBacklog shows how merging scales. Its CPU time and memory include the broker. Run it with -benchtime 1x.
func BenchmarkBacklog(b *testing.B) {
	allWriters, sizes := []int{3, 50, 1000}, []int{500_000, 5_000_000}
	if testing.Short() {
		allWriters, sizes = []int{3, 50}, []int{5000}
	}

	for _, writers := range allWriters {
		for _, records := range sizes {
			b.Run(fmt.Sprintf("writers=%d/records=%d", writers, records), func(b *testing.B) {
				addr := brokerWithBacklog(b, writers, records)
				b.Run("merged", func(b *testing.B) { workOffBacklog(b, addr, records, 0) })
				b.Run("offsets", func(b *testing.B) { workOffBacklog(b, addr, records, -1) })
			})
		}
	}
}

func brokerWithBacklog(b *testing.B, partitions, records int) string {
	broker := brokertest.Start(b, brokertest.OnDisk(b), brokertest.Log(io.Discard),
		brokertest.Override("group.streams.initial.rebalance.delay.ms=0"))
	broker.Topic("in", int32(partitions))
	client := assert.Must(kgo.NewClient(kgo.SeedBrokers(broker.Addr()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression())))
	defer client.Close()

	start, value := time.Now().Add(-12*time.Hour), make([]byte, 40)
	for i := range records {
		client.Produce(b.Context(), &kgo.Record{
			Topic: "in", Partition: int32(i % partitions), Key: fmt.Append(nil, i%1009), Value: value,
			Timestamp: start.Add(time.Duration(i) * time.Millisecond),
		}, nil)
	}
	assert.NoError(b, client.Flush(b.Context()))
	return broker.Addr()
}

func cpuSeconds(b *testing.B) float64 {
	var usage syscall.Rusage
	assert.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

// bytesRead is a hook of the client.
type bytesRead struct{ atomic.Int64 }

func (r *bytesRead) OnBrokerRead(_ kgo.BrokerMetadata, _ int16, n int, _, _ time.Duration, _ error) {
	r.Add(int64(n))
}

func workOffBacklog(b *testing.B, addr string, records int, maxIdle time.Duration) {
	t := streams.New(fmt.Sprint("app", time.Now().UnixNano()))
	grouped := streams.From[string, []byte](t, "in").GroupByKey(streams.Partitions(3))
	window := streams.Tumbling(time.Minute).Grace(0)
	if maxIdle < 0 {
		window = window.Grace(12 * time.Hour) // Otherwise most records would be late, and cost nothing.
	}
	streams.InWindows(grouped, window).Count("minutes")
	runtime.GC()
	began, read := cpuSeconds(b), new(bytesRead)
	app := assert.Must(streams.Start(b.Context(), t, streams.Config{
		Brokers: []string{addr}, Dir: b.TempDir(), MaxTaskIdle: maxIdle, Log: slog.New(slog.DiscardHandler),
		Kafka: []kgo.Opt{kgo.WithHooks(read)},
	}))

	var peak uint64
	var late int64
	heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	await.True(b, "the end of the backlog", func() bool {
		metrics.Read(heap)
		peak, late = max(peak, heap[0].Value.Uint64()), 0
		var processed int64
		for _, task := range app.Status().Tasks {
			processed += task.Processed
			for _, d := range task.Dropped {
				late += d.Records
			}
		}
		return processed >= 2*int64(records)
	})
	assert.NoError(b, app.Close(b.Context()))

	b.ReportMetric(cpuSeconds(b)-began, "cpu-s")
	b.ReportMetric(float64(peak>>20), "live-MiB")
	b.ReportMetric(float64(read.Load())/float64(records), "read-B/record")
	b.ReportMetric(float64(late), "late")
}
