// SPDX-License-Identifier: Apache-2.0

//go:build unix

package replica

import (
	"fmt"
	"strconv"
	"syscall"
	"testing"

	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/expect"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// BenchmarkConditionalAppend appends single records to a log of a million keys. Without syncs, the difference
// to a plain topic is the work of the condition and the index.
func BenchmarkConditionalAppend(b *testing.B) {
	for _, durable := range []bool{false, true} {
		for _, kind := range []string{"plain", "known-key", "new-key"} {
			b.Run(fmt.Sprintf("durable=%v/%s", durable, kind), func(b *testing.B) { benchmarkConditions(b, durable, kind) })
		}
	}
}

func benchmarkConditions(b *testing.B, durable bool, kind string) {
	w := begin(b, nil, 1)
	defer w.stop()
	p := w.topic(1, "t", 1, func(c *TopicConfig) {
		c.Log.Durable = durable
		if kind != "plain" {
			conditionalTopic(c)
		}
	})[0]

	keys := 1_000_000
	if testing.Short() {
		keys = 10_000
	}
	last := make([]int64, keys)
	builder := batch.NewBuilder(batch.None)
	for key := range last {
		last[key] = int64(key)
		builder.Append(1, []byte(strconv.Itoa(key)), nil)
		if builder.Count() == 10_000 {
			w.produce(p, built(b, builder), -1)
			builder.Reset()
		}
	}

	await.True(b, "the index is complete", func() bool {
		return kind == "plain" || (p.IndexKeysToEnd() == nil && !p.KeyIndex().Incomplete())
	})

	value := make([]byte, 200)
	b.ReportAllocs()
	before := processCPU(b)
	for i := 0; b.Loop(); i++ {
		known := int(int64(i) * 7919 % int64(len(last)))
		key, expected := known, last[known]
		if kind == "new-key" {
			key, expected = len(last)+i, expect.None
		}
		headers := []batch.Header{{Key: expect.Header, Value: expect.Format(expected)}}
		if kind == "plain" {
			headers = nil
		}
		builder.Reset()
		builder.SetProducer(0, 0, int32(i))
		builder.Append(1, []byte(strconv.Itoa(key)), value, headers...)

		r := assert.Must(p.Append(assert.Must(builder.Bytes()), -1, asReader))
		assert.NoError(b, p.Wait(b.Context(), r.LastOffset+1, r.LeaderEpoch))
		last[known] = r.LastOffset
	}
	b.ReportMetric(float64(processCPU(b)-before)/float64(b.N), "cpu-ns/op")
}

func processCPU(b *testing.B) (nanoseconds int64) {
	var usage syscall.Rusage
	assert.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return usage.Utime.Nano() + usage.Stime.Nano()
}
