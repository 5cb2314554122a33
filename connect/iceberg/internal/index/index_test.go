// SPDX-License-Identifier: Apache-2.0

package index

import (
	"fmt"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

type budget struct{ used, limit int }

func (b *budget) Release(n int) { b.used -= n }

func (b *budget) Reserve(n int) bool {
	if b.used+n > b.limit {
		return false
	}
	b.used += n
	return true
}

func entry(key int, file uint32) Entry {
	return Entry{Hash: HashOf(fmt.Append(nil, key)), File: file, Row: uint32(key)}
}

func TestAFullIndexKeepsAndReplacesItsKeys(t *testing.T) {
	memory := &budget{limit: 50_000 + seeds.Random(t).IntN(200_000)}
	x := New(memory, func(*Entry) bool { return true })
	keys := 0
	for ; x.MakeRoom(entry(keys, 1).Hash); keys++ {
		x.Put(entry(keys, 1))
	}
	if perKey := memory.limit / keys; perKey > 50 {
		t.Errorf("%d bytes for each key, want at most 50", perKey)
	}

	for key := range keys {
		got, _ := x.Get(entry(key, 1).Hash)
		assert.Equal(t, "the first entry", got, entry(key, 1))
		assert.Equal(t, "room for a known key", x.MakeRoom(got.Hash), true)
		x.Put(entry(key, 2))
	}
	byFile := map[uint32]int{}
	for e := range x.All() {
		byFile[e.File]++
	}
	assert.Equal(t, "entries by file", byFile, map[uint32]int{2: keys})
	_, found := x.Get(entry(keys, 1).Hash)
	assert.Equal(t, "the refused key is found", found, false)
	assert.Equal(t, "reserved bytes", memory.used, x.Bytes())

	x.Clear()
	_, found = x.Get(entry(0, 1).Hash)
	assert.Equal(t, "a key is found after Clear", found, false)
	assert.Equal(t, "reserved bytes after Clear", memory.used, 0)
}

func TestDeadEntriesMakeRoom(t *testing.T) {
	live, newest := 100+seeds.Random(t).IntN(400), 0
	x := New(&budget{limit: 200 * live}, func(e *Entry) bool { return int(e.Row) > newest-live })

	for ; newest < 100*live; newest++ {
		if !x.MakeRoom(entry(newest, 1).Hash) {
			t.Fatalf("no room for key %d, of which %d are live", newest, live)
		}
		x.Put(entry(newest, 1))
	}
	for key := newest - live + 1; key < newest; key++ {
		got, _ := x.Get(entry(key, 1).Hash)
		assert.Equal(t, "a live entry", got, entry(key, 1))
	}
}
