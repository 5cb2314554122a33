// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"bytes"
	"encoding/binary"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/streams/internal/format"
	"gregor/streams/internal/task"
)

// BenchmarkSend measures the way of a record from Send to its acknowledgement, without the work of a broker.
func BenchmarkSend(b *testing.B) {
	for _, c := range []struct {
		name    string
		codec   kgo.CompressionCodec
		headers []format.Header
	}{
		{"plain", kgo.NoCompression(), nil},
		{"headers", kgo.NoCompression(), []format.Header{{Key: "trace", Value: []byte("0123456789abcdef")}}},
		{"lz4", kgo.Lz4Compression(), nil},
	} {
		b.Run(c.name, func(b *testing.B) {
			p := newStubBroker().producer(b, "", kgo.ProducerBatchCompression(c.codec))
			o := task.Output{
				Topic: "out", Partition: task.ByKey, Key: make([]byte, 8), Value: bytes.Repeat([]byte("value"), 20),
				Headers: c.headers,
			}
			ctx, start := b.Context(), time.Now().UnixMilli()
			b.ReportAllocs()
			for i := range b.N {
				binary.BigEndian.PutUint64(o.Key, uint64(i))
				o.Time = start + int64(i/1000)
				if err := p.Send(ctx, &o, nil); err != nil {
					b.Fatal(err)
				}
				if i%20_000 == 0 {
					p.flush(ctx)
				}
			}
			p.flush(ctx)
			if err := p.Err(); err != nil {
				b.Fatal(err)
			}
		})
	}
}
