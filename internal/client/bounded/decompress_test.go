// SPDX-License-Identifier: Apache-2.0

package bounded

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/memory"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

var codecs = []batch.Codec{batch.Gzip, batch.Snappy, batch.LZ4, batch.Zstd}

// bodyOf returns the records of a batch, plain and compressed.
func bodyOf(codec batch.Codec, count, valueBytes int, headers ...batch.Header) (plain, compressed []byte) {
	b := batch.NewBuilder(batch.None)
	for range count {
		b.Append(1, nil, make([]byte, valueBytes), headers...)
	}
	plain = assert.Must(b.Bytes()).Records()
	return plain, assert.Must(batch.Compress(codec, batch.DefaultLevel, nil, plain))
}

func TestAFetchStopsAtItsAllowance(t *testing.T) {
	for _, codec := range codecs {
		plain, compressed := bodyOf(codec, 1, 300_000)
		f := newFetch(memory.New(1<<30), 1<<20)
		for i := range 3 {
			got, err := f.Decompress(compressed, kgo.CompressionCodecType(codec))
			if err != nil || !bytes.Equal(got, plain) {
				t.Fatalf("%v, batch %d: %d bytes (%v), want the %d of the batch", codec, i, len(got), err, len(plain))
			}
		}

		_, err := f.Decompress(compressed, kgo.CompressionCodecType(codec))
		if !errors.Is(err, ErrPostponed) || kerr.IsRetriable(err) {
			t.Errorf("%v, the fourth batch: %v, want ErrPostponed, which franz-go must not take for retriable", codec, err)
		}
	}
}

func TestAFirstBatchMayExceedTheShareButNotTheLimit(t *testing.T) {
	const limit = 16 << 20 // The share is under 1 MiB.
	for _, codec := range codecs {
		plain, compressed := bodyOf(codec, 3, 1<<20)
		got, err := newFetch(memory.New(limit), 1).Decompress(compressed, kgo.CompressionCodecType(codec))
		if err != nil || !bytes.Equal(got, plain) {
			t.Errorf("%v, 3 MiB: %d bytes (%v), want %d", codec, len(got), err, len(plain))
		}

		for name, shape := range map[string][2]int{"8 MiB": {8, 1 << 20}, "tiny records": {80_000, 0}} {
			_, compressed = bodyOf(codec, shape[0], shape[1])
			_, err = newFetch(memory.New(limit), 1).Decompress(compressed, kgo.CompressionCodecType(codec))
			if _, ok := errors.AsType[*TooLargeError](err); !ok || kerr.IsRetriable(err) {
				t.Errorf("%v, %s: %v, want a TooLargeError", codec, name, err)
			}
		}
	}
}

// The buffer of a large batch may take all the room. Its unused end must not keep the batch out.
func TestABatchIsPostponedOnlyIfItsRecordsDoNotFit(t *testing.T) {
	r := seeds.Random(t)
	for _, codec := range codecs {
		plain, compressed := bodyOf(codec, 1000+r.IntN(5000), 1000)
		needed := int64(len(plain)) + overheadOf(plain)
		for _, room := range []int64{needed - 1, needed, needed + r.Int64N(needed/2), 3 * needed} {
			grant := func(n int64) int64 { return min(n, room) }
			got, cost, err := decompress(memory.New(1<<30), compressed, codec, 0, maxBatchBytes, grant)
			name := fmt.Sprintf("%v, %d bytes with room for %d", codec, needed, room)
			assert.Equal(t, name+": postponed", errors.Is(err, ErrPostponed), room < needed)
			if room >= needed && (!bytes.Equal(got, plain) || cost > room || cost != int64(cap(got))+overheadOf(plain)) {
				t.Errorf("%s: %d bytes in a buffer of %d cost %d, want the batch at its real cost", name, len(got), cap(got), cost)
			}
		}
	}
}

func TestAFrameWithoutADeclaredSizeIsReadWhateverTheGuess(t *testing.T) {
	r := seeds.Random(t)
	for _, count := range []int{1, 1000, 1000 + r.IntN(20_000)} {
		b := batch.NewBuilder(batch.None)
		for range count {
			b.Append(1, nil, fmt.Appendf(nil, `{"user":%d,"agent":"%s"}`, r.IntN(9999), strings.Repeat("Mozilla/5.0 ", 15)))
		}
		plain := assert.Must(b.Bytes()).Records()

		var frame bytes.Buffer
		z := assert.Must(zstd.NewWriter(&frame, zstd.WithEncoderConcurrency(1)))
		assert.Must(z.Write(plain))
		assert.NoError(t, z.Flush()) // The header is written before the size is known, as in Java and librdkafka.
		assert.NoError(t, z.Close())

		got, err := newFetch(memory.New(1<<30), 1<<20).Decompress(frame.Bytes(), kgo.CodecZstd)
		if err != nil || !bytes.Equal(got, plain) {
			t.Errorf("%d records: %d bytes (%v), want %d", count, len(got), err, len(plain))
		}
	}
}

func TestDamageIsNotPostponed(t *testing.T) {
	for _, codec := range codecs {
		_, compressed := bodyOf(codec, 10, 1000)
		_, err := newFetch(memory.New(1<<30), 1<<20).Decompress(compressed[:len(compressed)/2], kgo.CompressionCodecType(codec))
		if !errors.Is(err, batch.ErrCorrupt) {
			t.Errorf("%v: %v, want ErrCorrupt", codec, err)
		}
	}
}

func TestOverheadCountsRecordsAndHeaders(t *testing.T) {
	plain, _ := bodyOf(batch.Zstd, 7, 200, batch.Header{}, batch.Header{})
	assert.Equal(t, "7 records with 2 headers", overheadOf(plain), 7*(recordOverhead+2*headerOverhead))

	random := rand.New(rand.NewPCG(1, 2))
	for range 10_000 {
		damaged := bytes.Clone(plain[:random.IntN(len(plain))+1])
		damaged[random.IntN(min(len(damaged), 12))] = byte(random.Uint32())
		if n := overheadOf(damaged); n < 0 || n > recordOverhead*int64(len(damaged)) {
			t.Fatalf("overhead %d of the damaged records %x, want at most %d for each byte", n, damaged, recordOverhead)
		}
	}
}

func TestRoomForABatch(t *testing.T) {
	const share = 16 << 20
	for _, c := range []struct {
		name             string
		held, used, want int64
	}{
		{"a first batch within the share", share, 0, 1 << 62},
		{"a first batch beyond the share", 2 * share, 0, 5 * share / 8},
		{"a first batch in the last eighth", 3*share - 5<<20, 0, 3 * share / 32},
		{"a first batch when all is taken", 5 * share, 0, floorBytes},
		{"a further batch", 1 << 20, 1 << 20, 3 << 20},
		{"a further batch at the end of its two thirds", 2*share - 1<<19, 1 << 20, 1 << 19},
		{"a further batch when all is taken", 5 * share, 1000, floorBytes - 1000},
		{"after a batch beyond the allowance", 5 << 20, 5 << 20, 0},
	} {
		assert.Equal(t, c.name, level{share: share, capacity: 3 * share, held: c.held}.roomForBatch(c.used), c.want)
	}
}

func TestPortionsLeaveHalfOfTheCapacity(t *testing.T) {
	const callers = 100
	l := level{share: 16 << 20, capacity: 48 << 20}
	assert.Equal(t, "the first portion with a large loan", level{share: l.share, capacity: 1 << 30}.portion(), 8<<20)
	assert.Equal(t, "the first portion", l.portion(), 6<<20)
	for range callers {
		l.pinned += l.portion()
	}
	if most := l.capacity/2 + callers*floorBytes; l.pinned > most {
		t.Errorf("%d callers pin %d bytes, want at most %d", callers, l.pinned, most)
	}
}
