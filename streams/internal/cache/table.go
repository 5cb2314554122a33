// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"bytes"
	"hash/maphash"
	"iter"
)

// table is a hash table whose chains and short keys lie in the entries. A lookup reads two
// places in memory, and one in a Go map four; these reads are most of an aggregation's time.
type table struct {
	buckets []*Entry // a power of two, and at least twice count
	count   int
	cursor  int
}

var tableSeed = maphash.MakeSeed()

func newTable() table { return table{buckets: make([]*Entry, 8)} }

func (t *table) bucket(key []byte) **Entry {
	return &t.buckets[maphash.Bytes(tableSeed, key)&uint64(len(t.buckets)-1)]
}

// link returns the pointer to the entry of a key, or the end of its chain.
func (t *table) link(key []byte) **Entry {
	at := t.bucket(key)
	for *at != nil && !bytes.Equal((*at).key, key) {
		at = &(*at).next
	}
	return at
}

func (t *table) get(key []byte) *Entry { return *t.link(key) }

// add adds an entry with a new key.
func (t *table) add(e *Entry) {
	if 2*t.count >= len(t.buckets) {
		larger := table{buckets: make([]*Entry, 4*len(t.buckets))}
		for old := range t.all() {
			larger.add(old)
		}
		*t = larger
	}
	first := t.bucket(e.key)
	e.next, *first = *first, e
	t.count++
}

func (t *table) remove(e *Entry) {
	if at := t.link(e.key); *at == e {
		*at, e.next = e.next, nil
		t.count--
	}
}

// all visits the entries, beginning where the last visit stopped. The visited entry may be removed.
func (t *table) all() iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) {
		for range t.buckets {
			t.cursor = (t.cursor + 1) & (len(t.buckets) - 1)
			for e := t.buckets[t.cursor]; e != nil; {
				next := e.next
				if !yield(e) {
					return
				}
				e = next
			}
		}
	}
}
