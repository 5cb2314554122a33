// SPDX-License-Identifier: Apache-2.0

package bounded

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/bytesize"
	"gregor/internal/base/memory"
	"gregor/internal/protocol/batch"
)

const (
	// maxBatchBytes is franz-go's default for the size of a decompressed batch.
	maxBatchBytes = 1 << 30
	// recordOverhead is about what franz-go allocates for a record, and headerOverhead for each of its headers.
	recordOverhead, headerOverhead = 192, 40
	// minGuess is the least buffer that is tried for a batch, and maxScratch the largest one that is reused.
	minGuess, maxScratch = 64 << 10, 2 << 20
)

// ErrPostponed means that a batch was left for a later fetch. Poll and Decode do not return it.
//
// It must not wrap a retriable error of Kafka. franz-go hides such an error together with the partition's earlier records of that
// response, but moves its position past those records, so they would be lost.
var ErrPostponed = errors.New("the batch is left for a later fetch, to save memory")

// A TooLargeError means that the process cannot hold one batch. The reader stays at that batch.
type TooLargeError struct {
	Most  int64 // the bytes that a batch may take
	Limit int64 // of the process
}

func (e *TooLargeError) Error() string {
	return fmt.Sprintf("the records of a batch take more than the %s that this reader may use; the memory limit is %s",
		bytesize.Text(e.Most), bytesize.Text(e.Limit))
}

// A grant is asked for the memory of one batch before that is used. It replaces the former amount by as much of n as it can give.
type grant func(n int64) (given int64)

var scratch = sync.Pool{New: func() any { return new([]byte) }}

// decompress returns the records of a batch, and their cost in memory once franz-go has decoded them.
//
// Most codecs do not declare the size of the result, so it tries growing buffers, beginning with the size of the former batch.
// Only a batch that would end the process is refused: its bytes may take half of the spare memory, because a reader makes a copy.
func decompress(b *memory.Budget, src []byte, codec batch.Codec, former, most int64, ask grant) (records []byte, cost int64, err error) {
	configured, measured := most, int64(-1)
	spare := func() int64 { // It is measured once, so that the loop ends and the batch does not count against itself.
		if measured < 0 {
			measured = max(b.Spare(), 0)
		}
		return measured
	}

	most = min(most, b.Limit()/4)
	for size := min(max(minGuess, 8*int64(len(src)), former+former/8), most); ; size = min(4*size, most) {
		if size > maxScratch {
			spare() // Later the buffers of failed attempts would count as in use.
		}
		given := ask(size)
		if given <= 0 {
			return nil, 0, ErrPostponed
		}

		records, err = decompressUpTo(b, src, codec, given)
		switch {
		case !errors.Is(err, batch.ErrTooLarge):
		case given < size:
			return nil, 0, ErrPostponed
		case size == most:
			if more := min(configured, spare()/2); more > most {
				most = more
				continue
			}
			return nil, 0, &TooLargeError{Most: most, Limit: b.Limit()}
		default:
			continue
		}
		if err != nil {
			return nil, 0, err
		}

		cost = int64(cap(records)) + overheadOf(records)
		if room := b.Limit() / 3; cost > room && cost > spare() {
			return nil, 0, &TooLargeError{Most: max(room, spare()), Limit: b.Limit()}
		}
		return fitInto(ask(cost), records, cost)
	}
}

// fitInto returns records of some cost if the given memory can hold them. If only the unused end of their buffer does not fit, it
// returns a copy without that end. Each further attempt would allocate the same buffer, so the batch would be postponed forever.
func fitInto(given int64, records []byte, cost int64) ([]byte, int64, error) {
	if cost <= given {
		return records, cost, nil
	}

	cost -= int64(cap(records) - len(records))
	if cost > given {
		return nil, 0, ErrPostponed
	}
	return append(make([]byte, 0, len(records)), records...), cost, nil
}

// decompressUpTo holds a reservation only while it works, so a reader that stalls later keeps nobody waiting.
func decompressUpTo(b *memory.Budget, src []byte, codec batch.Codec, size int64) ([]byte, error) {
	capacity := batch.Capacity(codec, int(size))
	release, err := b.Reserve(context.Background(), memory.Decompression, int64(capacity))
	if err != nil {
		return nil, err
	}
	defer release()

	if size > maxScratch {
		records, err := batch.Decompress(codec, make([]byte, 0, capacity), src, int(size))
		if err == nil && len(records) < cap(records)/2 {
			records = bytes.Clone(records)
		}
		return records, err
	}

	buf := scratch.Get().(*[]byte)
	defer scratch.Put(buf)
	if cap(*buf) < capacity {
		*buf = make([]byte, capacity)
	}
	records, err := batch.Decompress(codec, (*buf)[:0], src, int(size))
	return bytes.Clone(records), err
}

// overheadOf returns what franz-go allocates to decode records, which for tiny ones is many times their size.
// It stops at the first bytes that are no record, such as those of the formats before Kafka 0.11.
func overheadOf(records []byte) (n int64) {
	for len(records) > 0 {
		record, rest, ok := cutField(records)
		if !ok || len(record) == 0 {
			break
		}
		n += recordOverhead + headerOverhead*headersOf(record)
		records = rest
	}
	return n
}

// headersOf skips the attributes, the deltas of time and offset, the key and the value.
func headersOf(record []byte) int64 {
	rest := record[1:]
	for range 2 {
		_, width := binary.Varint(rest)
		rest = rest[max(width, 0):]
	}
	for range 2 {
		_, rest, _ = cutField(rest)
	}

	count, _ := binary.Varint(rest)
	return min(max(count, 0), int64(len(rest)))
}

// cutField splits off bytes that follow their length. A null field is empty.
func cutField(b []byte) (field, rest []byte, ok bool) {
	length, width := binary.Varint(b)
	if width <= 0 || length > int64(len(b)-width) {
		return nil, nil, false
	}
	end := width + int(max(length, 0))
	return b[width:end], b[end:], true
}

var _ kgo.Decompressor = (*Fetch)(nil)

// A Fetch decompresses the batches of one response. After its allowance it returns ErrPostponed for every further one.
// One goroutine at a time uses it.
type Fetch struct {
	budget    *memory.Budget
	allowance int64
	used      int64
	former    int64 // the size of the last batch
}

// NewFetch returns a Fetch with an allowance of most bytes, or less in a process with little memory.
func NewFetch(most int64) *Fetch { return newFetch(memory.Process(), most) }

func newFetch(b *memory.Budget, most int64) *Fetch {
	return &Fetch{budget: b, allowance: min(most, b.Share(memory.Decompression)/2)}
}

// Used returns the memory that the batches take so far.
func (f *Fetch) Used() int64 { return f.used }

// Decompress implements kgo.Decompressor.
func (f *Fetch) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if codec == kgo.CodecNone {
		return src, nil
	}

	records, cost, err := decompress(f.budget, src, batch.Codec(codec), f.former, maxBatchBytes, func(n int64) int64 {
		if f.used == 0 {
			return n
		}
		return min(n, f.allowance-f.used)
	})
	if errors.Is(err, ErrPostponed) {
		f.allowance = 0 // The other partitions of the response need not try.
	}
	f.used += cost
	f.former = int64(len(records))
	return records, err
}
