// SPDX-License-Identifier: Apache-2.0

// Package index maps the keys of a table's rows to their places, within a memory budget.
package index

import (
	"crypto/sha256"
	"encoding/binary"
	"iter"
	"math/bits"
	"math/rand/v2"
	"unsafe"
)

// Hash stands for a key. Among a billion keys, two have the same one with a probability below 1e-20.
type Hash [2]uint64

// HashOf returns the first half of a key's SHA-256.
func HashOf(key []byte) Hash {
	sum := sha256.Sum256(key)
	return Hash{binary.LittleEndian.Uint64(sum[:]), binary.LittleEndian.Uint64(sum[8:])}
}

// Entry says where the row of a key is.
type Entry struct {
	Hash Hash
	// File is a number that the caller has given to a data file. It is never 0, which marks a free place.
	File, Row uint32
	// Partition is that of the topic from which the row came.
	Partition int32
	// Checksum is the row's share of the table's checksum.
	Checksum uint32
}

const entryBytes = int(unsafe.Sizeof(Entry{}))

// Memory is a budget.
type Memory interface {
	Reserve(n int) bool
	Release(n int)
}

// A shard is rebuilt when it is maxLoad percent full, and is then newLoad percent full. So a key takes 38 to 46 bytes.
const (
	maxLoad = 85
	newLoad = 70
)

// Index is a hash table with linear probing. Its shards grow one at a time, so growth needs little more memory than the result.
type Index struct {
	shards [64]shard
	memory Memory
	isLive func(*Entry) bool
	bytes  int
	// factor is odd and secret, so that nobody can choose keys that collide.
	factor uint64
}

type shard struct {
	entries []Entry
	used    int
}

// New returns an empty index. Entries are never removed one by one: those for which isLive is false are dropped when
// their room is needed, and until then Get returns them.
func New(memory Memory, isLive func(*Entry) bool) *Index {
	return &Index{memory: memory, isLive: isLive, factor: rand.Uint64() | 1}
}

func (x *Index) shard(h Hash) *shard { return &x.shards[h[0]%uint64(len(x.shards))] }

// place returns the entry with a hash, or the free place where it belongs.
func (x *Index) place(entries []Entry, h Hash) *Entry {
	i, _ := bits.Mul64(h[1]*x.factor, uint64(len(entries)))
	for entries[i].File != 0 && entries[i].Hash != h {
		i++
		if i == uint64(len(entries)) {
			i = 0
		}
	}
	return &entries[i]
}

// Get returns the entry of a key.
func (x *Index) Get(h Hash) (Entry, bool) {
	s := x.shard(h)
	if s.used == 0 {
		return Entry{}, false
	}

	e := x.place(s.entries, h)
	return *e, e.File != 0
}

// MakeRoom prepares for Put, and returns false if the budget does not allow that.
func (x *Index) MakeRoom(h Hash) bool {
	s := x.shard(h)
	if (s.used+1)*100 <= len(s.entries)*maxLoad {
		return true
	}
	if _, exists := x.Get(h); exists {
		return true
	}

	live := 0
	for i := range s.entries {
		if s.entries[i].File != 0 && x.isLive(&s.entries[i]) {
			live++
		}
	}
	size := live*100/newLoad + 4
	if !x.memory.Reserve(size * entryBytes) {
		return false
	}

	entries := make([]Entry, size)
	for i := range s.entries {
		if e := &s.entries[i]; e.File != 0 && x.isLive(e) {
			*x.place(entries, e.Hash) = *e
		}
	}
	x.memory.Release(len(s.entries) * entryBytes)
	x.bytes += (size - len(s.entries)) * entryBytes
	s.entries, s.used = entries, live
	return true
}

// Put adds or replaces the entry of a key, for which MakeRoom has just returned true.
func (x *Index) Put(e Entry) {
	s := x.shard(e.Hash)
	at := x.place(s.entries, e.Hash)
	if at.File == 0 {
		s.used++
	}
	*at = e
}

// All yields the entries in no particular order.
func (x *Index) All() iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		for i := range x.shards {
			for _, e := range x.shards[i].entries {
				if e.File != 0 && !yield(e) {
					return
				}
			}
		}
	}
}

// Bytes is the memory that the index has reserved.
func (x *Index) Bytes() int { return x.bytes }

// Clear removes all entries, and releases their memory.
func (x *Index) Clear() {
	x.memory.Release(x.bytes)
	clear(x.shards[:])
	x.bytes = 0
}
