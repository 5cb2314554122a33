// SPDX-License-Identifier: Apache-2.0

package records

import (
	"bytes"
	"context"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	blockBytes   = 1 << 20
	blockRecords = 2048
	// maxBlocks makes a full buffer as large as the default buffer.memory of Java's producer.
	maxBlocks = 32
)

// recordBuffer holds copies of records until they have their results, and then uses their memory again. Allocating and collecting
// each record would cost more than sending it. One goroutine calls hold, and any may report results.
type recordBuffer struct {
	onResult func(*kgo.Record, error) // It must not keep the record.
	filling  *recordBlock             // It is nil before the first record.
	free     chan *recordBlock
	blocks   int // how many exist
}

// recordBlock has consecutive records, with their keys and values. Its slices never grow beyond their first capacity.
type recordBlock struct {
	records []kgo.Record
	data    []byte
	// users counts the records without a result, and one more while the block is being filled. The last user frees the block.
	users    atomic.Int32
	onResult func(*kgo.Record, error)
}

func newRecordBuffer(onResult func(*kgo.Record, error)) *recordBuffer {
	return &recordBuffer{onResult: onResult, free: make(chan *recordBlock, maxBlocks)}
}

// hold returns a copy of r that shares only its headers, and the function that must get the copy's result. It waits while the
// buffer is full. A record that is larger than a block gets memory of its own, because a client.Sender sends such records one by one.
func (b *recordBuffer) hold(ctx context.Context, r *kgo.Record) (*kgo.Record, func(*kgo.Record, error), error) {
	size := len(r.Key) + len(r.Value)
	if size > blockBytes {
		return cloneRecord(r), b.onResult, nil
	}
	if b.filling == nil || len(b.filling.records) == blockRecords || len(b.filling.data)+size > blockBytes {
		if err := b.beginBlock(ctx); err != nil {
			return nil, nil, err
		}
	}

	block := b.filling
	block.users.Add(1)
	block.records = append(block.records, *r)
	held := &block.records[len(block.records)-1]
	held.Key, held.Value = block.copyOf(r.Key), block.copyOf(r.Value)
	return held, block.onResult, nil
}

func (b *recordBuffer) beginBlock(ctx context.Context) error {
	if b.filling != nil {
		b.release(b.filling)
		b.filling = nil
	}
	if len(b.free) == 0 && b.blocks < maxBlocks {
		b.free <- b.newBlock()
	}

	select {
	case b.filling = <-b.free:
	case <-ctx.Done():
		return ctx.Err()
	}
	b.filling.records, b.filling.data = b.filling.records[:0], b.filling.data[:0]
	b.filling.users.Store(1)
	return nil
}

func (b *recordBuffer) newBlock() *recordBlock {
	b.blocks++
	block := &recordBlock{records: make([]kgo.Record, 0, blockRecords), data: make([]byte, 0, blockBytes)}
	block.onResult = func(r *kgo.Record, err error) {
		b.onResult(r, err)
		b.release(block)
	}
	return block
}

func (b *recordBuffer) release(block *recordBlock) {
	if block.users.Add(-1) == 0 {
		b.free <- block
	}
}

// copyOf keeps the difference between null and empty.
func (b *recordBlock) copyOf(data []byte) []byte {
	if data == nil {
		return nil
	}
	start := len(b.data)
	b.data = append(b.data, data...)
	return b.data[start:]
}

// cloneRecord returns a record that shares only its headers with r.
func cloneRecord(r *kgo.Record) *kgo.Record {
	clone := *r
	clone.Key, clone.Value = bytes.Clone(r.Key), bytes.Clone(r.Value)
	return &clone
}
