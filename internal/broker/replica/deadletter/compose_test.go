// SPDX-License-Identifier: Apache-2.0

package deadletter

import (
	"bytes"
	"fmt"
	"testing"

	"gregor/internal/broker/replica"
	"gregor/internal/broker/replica/inflight"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func TestACopyLacksStoredConditions(t *testing.T) {
	t.Parallel()
	b := batch.NewBuilder(batch.None)
	b.Append(1, nil, nil, batch.Header{Key: "kept"}, batch.Header{Key: batch.ExpectHeader}, batch.Header{Key: batch.TogetherHeader})
	v := assert.Must(b.Bytes())
	c := composer{source: &replica.Partition{}, copies: true, maxBytes: batchBytes, read: func(replica.ReadRequest) (replica.Read, error) {
		return replica.Read{Slice: storage.Slice{Bytes: v, N: len(v)}}, nil
	}}

	m := assert.Must(c.message(inflight.Letter{}, 0))
	assert.Equal(t, "the last header", m.headers[len(m.headers)-1].Key, "kept")
}

func TestALargeBatchIsCopiedInParts(t *testing.T) {
	t.Parallel()
	const base, records, tooLarge, size = 100, 30, 111, 200 << 10
	b := batch.NewBuilder(batch.Zstd)
	b.SetBaseOffset(base)
	for offset := base; offset < base+records; offset++ {
		value := bytes.Repeat([]byte{byte(offset)}, size)
		if offset == tooLarge {
			value = make([]byte, 2*batchBytes)
		}
		b.Append(1, nil, value)
	}
	v := assert.Must(b.Bytes())

	reads := 0
	c := composer{maxBytes: batchBytes, read: func(replica.ReadRequest) (replica.Read, error) {
		reads++
		return replica.Read{Slice: storage.Slice{Bytes: v, N: len(v)}}, nil
	}}
	for offset := int64(base + 2); offset < base+records; offset++ {
		found := assert.Must(c.seek(offset))
		assert.Equal(t, fmt.Sprint("a copy of offset ", offset), found, offset != tooLarge)
		if found {
			assert.Equal(t, fmt.Sprint("right bytes at offset ", offset), bytes.Count(c.current.Value, []byte{byte(offset)}), size)
		}
	}
	assert.Equal(t, "parts for 27 records, with 6 in each", reads, 5)
}
