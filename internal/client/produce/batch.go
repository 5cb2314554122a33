// SPDX-License-Identifier: Apache-2.0

package produce

import (
	"bytes"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/batch"
)

// Batch is a record batch to send. It must not be changed after the first attempt, and the Sender
// recycles it when it is acknowledged.
type Batch struct {
	builder   batch.Builder
	uncertain bool // An attempt may have been written although it was not acknowledged.

	sealed    batch.View // These bytes were sent last. It is nil before the first attempt.
	sealedFor sequence
}

// sequence identifies a batch among those of its partition.
type sequence struct {
	producer producerID
	first    int32
}

// A busy partition alternates between two batches. The pool alone would keep one more for each processor,
// and lose them to the garbage collector.
var (
	recentBatches = make(chan *Batch, 2)
	freeBatches   = sync.Pool{New: func() any { return new(Batch) }}
)

// NewBatch returns an empty batch.
func NewBatch() *Batch {
	var b *Batch
	select {
	case b = <-recentBatches:
	default:
		b = freeBatches.Get().(*Batch)
	}
	b.builder.Reset()
	return b
}

func (b *Batch) recycle() {
	b.uncertain = false
	b.sealed = nil
	select {
	case recentBatches <- b:
	default:
		freeBatches.Put(b)
	}
}

// Size returns the bytes of the records before compression.
func (b *Batch) Size() int { return b.builder.Size() - batch.HeaderSize }

// Add copies a record with a timestamp in Unix milliseconds, and returns its size. A nil key or value is null.
func (b *Batch) Add(millis int64, key, value []byte, headers []batch.Header) int {
	before := b.builder.Size()
	b.builder.Append(millis, key, value, headers...)
	return b.builder.Size() - before
}

// AddRecord is Add for a record of franz-go, whose own timestamp is ignored.
func (b *Batch) AddRecord(r *kgo.Record, millis int64) int {
	var headers []batch.Header
	if len(r.Headers) > 0 {
		headers = make([]batch.Header, 0, 16) // The constant capacity keeps the slice on the stack.
		for _, h := range r.Headers {
			headers = append(headers, batch.Header(h))
		}
	}
	return b.Add(millis, r.Key, r.Value, headers)
}

// seal returns the bytes to send. They stay the same as long as the sequence does. The compressor may be nil.
func (b *Batch) seal(s sequence, transactional bool, compressor kgo.Compressor) (batch.View, error) {
	if b.sealed != nil && b.sealedFor == s {
		return b.sealed, nil
	}
	if s.producer != noProducerID {
		b.builder.SetProducer(s.producer.id, s.producer.epoch, s.first)
		b.builder.SetTransactional(transactional)
	}
	encoded, err := b.builder.Bytes()
	if err != nil {
		// The code tells callers that another attempt cannot succeed.
		return nil, fmt.Errorf("%w: %w", kerr.InvalidRecord, err)
	}
	if compressor != nil {
		encoded = Compress(encoded, compressor)
	}
	b.sealed = encoded
	b.sealedFor = s
	return encoded, nil
}

var compressionBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// Compress returns plain itself unless compression makes it smaller, so that a batch
// never exceeds a limit that its records were measured against.
func Compress(plain batch.View, compressor kgo.Compressor) batch.View {
	buffer := compressionBuffers.Get().(*bytes.Buffer)
	defer compressionBuffers.Put(buffer)
	buffer.Reset()
	packed, codec := compressor.Compress(buffer, plain.Records())
	if codec <= kgo.CodecNone || len(packed) >= len(plain.Records()) {
		return plain
	}
	var parsed kmsg.RecordBatch
	if parsed.ReadFrom(plain) != nil {
		return plain
	}
	size := batch.HeaderSize + len(packed)
	parsed.Length = int32(size - batch.LogOverhead)
	parsed.Attributes |= int16(codec)
	parsed.Records = packed
	compressed := batch.View(parsed.AppendTo(make([]byte, 0, size)))
	compressed.UpdateCRC()
	return compressed
}

// records decodes the batch. They share its memory.
func (b *Batch) records() ([]kgo.Record, error) {
	encoded, err := b.builder.Bytes()
	if err != nil {
		return nil, err
	}
	var records []kgo.Record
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
