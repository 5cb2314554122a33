// SPDX-License-Identifier: Apache-2.0

package serde

import (
	"io"
	"math/big"
	"net/netip"
	"sync"
	"testing"
	"time"

	"gregor/internal/testing/assert"
)

type lockedCounter struct {
	mu sync.Mutex
	n  int
}

type everything struct {
	Bytes   []byte
	Nested  map[string][]int
	Any     any
	Big     *big.Int
	Array   [1]*int
	Self    *everything
	private []string

	At      time.Time
	Address netip.Addr
	Err     error
	Counter *lockedCounter
}

func TestDetachedCopiesDataAndSharesIdentities(t *testing.T) {
	counter, now := &lockedCounter{}, time.Now()
	build := func() *everything {
		v := &everything{
			Bytes: []byte("a"), Nested: map[string][]int{"k": {1}}, Any: []any{map[string]any{"k": 1}}, Big: big.NewInt(1),
			Array: [1]*int{new(1)}, private: []string{"a"}, At: now, Address: netip.MustParseAddr("::1"), Err: io.EOF, Counter: counter,
		}
		v.Self = v
		return v
	}
	original := build()
	got := *TypeOf[*everything]().Detached(&original).(**everything)

	original.Bytes[0] = 'b'
	original.Nested["k"][0] = 2
	original.Any.([]any)[0].(map[string]any)["k"] = 2
	original.Big.Add(original.Big, original.Big)
	*original.Array[0] = 2
	original.private[0] = "b"
	counter.mu.Lock()
	counter.n++
	counter.mu.Unlock()

	assert.Equal(t, "the copy after changes to the original", got, build())
	assert.Equal(t, "the cycle is kept", got.Self == got, true)
	assert.Equal(t, "the address is equal", got.Address == original.Address, true)
	assert.Equal(t, "the error is the same", got.Err == io.EOF, true) //nolint:errorlint // The identity is what is tested.
	assert.Equal(t, "the struct with a lock is shared", got.Counter == counter, true)
}
