// SPDX-License-Identifier: Apache-2.0

package produce

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/protocol/batch"
)

// Batch is a record batch to send. The Sender recycles it when it is acknowledged.
type Batch struct {
	builder  batch.Builder
	attempts int
}

// A busy partition alternates between two batches. The pool alone would keep one more for each processor,
// and lose them to the garbage collector.
var (
	recentBatches = make(chan *Batch, 2)
	freeBatches   = sync.Pool{New: func() any { return new(Batch) }}
)

const maxRecycledBytes = 2 << 20

func (b *Batch) recycle() {
	if b.Size() > maxRecycledBytes {
		return
	}
	select {
	case recentBatches <- b:
	default:
		freeBatches.Put(b)
	}
}

// NewBatch returns an empty batch.
func NewBatch() (b *Batch) {
	select {
	case b = <-recentBatches:
	default:
		b = freeBatches.Get().(*Batch)
	}
	b.builder.Reset()
	b.attempts = 0
	return b
}

// Size returns the bytes of the records before compression.
func (b *Batch) Size() int { return b.builder.Size() - batch.HeaderSize }

// Add copies a record with a timestamp in Unix milliseconds, and returns its size.
func (b *Batch) Add(r *kgo.Record, millis int64) int {
	var headers []batch.Header
	if len(r.Headers) > 0 {
		headers = make([]batch.Header, 0, 16) // on the stack
		for _, h := range r.Headers {
			headers = append(headers, batch.Header(h))
		}
	}
	before := b.Size()
	b.builder.Append(millis, r.Key, r.Value, headers...)
	return b.Size() - before
}

func (b *Batch) encode(codec batch.Codec) (batch.View, error) {
	b.builder.SetCodec(codec, batch.DefaultLevel)
	encoded, err := b.builder.Bytes()
	if len(encoded) > b.builder.Size() {
		return b.encode(batch.None)
	}
	return encoded, err
}

// records decodes the batch. They share its memory.
func (b *Batch) records() (records []kgo.Record, _ error) {
	encoded, err := b.encode(batch.None)
	if err != nil {
		return nil, err
	}
	err = encoded.Each(nil, func(r batch.Record) error {
		record := kgo.Record{Key: r.Key, Value: r.Value, Timestamp: time.UnixMilli(encoded.Timestamp(r))}
		for key, value := range r.Headers() {
			record.Headers = append(record.Headers, kgo.RecordHeader{Key: string(key), Value: value})
		}
		records = append(records, record)
		return nil
	})
	return records, err
}
