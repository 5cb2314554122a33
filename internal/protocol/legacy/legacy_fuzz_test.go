// SPDX-License-Identifier: Apache-2.0

package legacy

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"testing"

	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// sealEach corrects the checksums of the whole messages in b, which a fuzzer would not find.
func sealEach(b []byte) []byte {
	b = slices.Clone(b)
	for rest := b; len(rest) > magicAt; {
		size := batch.LogOverhead + int64(binary.BigEndian.Uint32(rest[lengthAt:]))
		if size <= magicAt || size > int64(len(rest)) {
			break
		}
		seal(rest[:size])
		rest = rest[size:]
	}
	return b
}

// FuzzNext checks that a message is refused with one of the stated errors, or becomes a valid batch with its offsets, times
// and content. With a codec, the bytes are the content of a wrapper.
func FuzzNext(f *testing.F) {
	for magic := range int8(2) {
		two := slices.Concat(encode(magic, 0, 3, []byte("k"), []byte("v")), encode(magic, 0, 9, nil, nil))
		for attributes := range int8(12) {
			f.Add(two, magic, attributes, int64(9))
		}
		f.Add(wrap(magic, 3, 7, 7), magic, int8(0), int64(0))
		f.Add(encode(magic, 0, math.MaxInt64-1, nil, nil), magic, int8(0), int64(0))
	}

	f.Fuzz(func(t *testing.T, b []byte, magic, attributes int8, offset int64) {
		b = sealEach(b)
		if codec := batch.Attributes(attributes).Codec(); codec != batch.None && codec <= batch.LZ4 {
			b = encode(magic&1, attributes, offset, nil, assert.Must(batch.Compress(codec, batch.DefaultLevel, nil, b)))
		}

		v, rest, err := Next(b)
		if err != nil {
			_, isCorrupt := errors.AsType[*batch.CorruptError](err)
			if !isCorrupt && !errors.Is(err, batch.ErrIncomplete) && !errors.Is(err, batch.ErrTooLarge) {
				t.Fatalf("the error %v is none of those that Next states", err)
			}
			return
		}
		if len(rest) >= len(b) {
			t.Fatalf("%d of %d bytes are left", len(rest), len(b))
		}
		checkConverted(t, b, v)
	})
}

func checkConverted(t *testing.T, b []byte, v batch.View) {
	t.Helper()
	m, _, _ := parse(b)
	want := []message{m}
	if m.attributes.Codec() != batch.None {
		want = assert.Must(m.unwrap())
	}
	assert.NoError(t, v.CheckCRC())
	if v.BaseOffset() < 0 || v.LastOffset() != m.offset || v.NextOffset() <= m.offset {
		t.Fatalf("the offsets are %d to %d and then %d, want them to end at %d", v.BaseOffset(), v.LastOffset(), v.NextOffset(), m.offset)
	}

	assert.NoError(t, v.Each(nil, func(r batch.Record) error {
		w := want[0]
		want = want[1:]
		samePlace := v.BaseOffset()+int64(r.OffsetDelta) == w.offset && v.BaseTimestamp()+r.TimestampDelta == w.timestamp
		if !samePlace || !bytes.Equal(r.Key, w.key) || !bytes.Equal(r.Value, w.value) || (r.Value == nil) != (w.value == nil) {
			t.Errorf("got the record %+v, want %+v", r, w)
		}
		return nil
	}))
	assert.Equal(t, "messages without a record", len(want), 0)
}
