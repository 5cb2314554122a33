// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"runtime"

	"gregor/streams/internal/task"
)

// A large cache spends most of its time waiting for memory. The functions of this file
// read ahead in loops whose reads overlap. They change no result.

const (
	prefetchFrom  = 2048 // entries; fewer fit in the processor's cache
	prefetchCount = 32
)

// prefetch loads the entries that records are likely to use: those of their keys, in the window of the last update.
func (c *Cache) prefetch(records []task.Record) {
	if c.entries.count < prefetchFrom {
		return
	}
	var window []byte
	if len(c.dirty) > 0 {
		last := c.dirty[len(c.dirty)-1].key
		window = last[len(c.State.Spec.Layout.PlainKey(last)):]
	}
	var (
		key     [64]byte
		buckets [prefetchCount]**Entry
		entries [prefetchCount]*Entry
	)
	n := min(len(records), prefetchCount)
	for i := range n {
		buckets[i] = c.entries.bucket(append(append(key[:0], records[i].Key...), window...))
	}
	for i := range n {
		entries[i] = *buckets[i]
	}
	prefetchEntries(entries[:n])
}

// prefetchEntries loads entries, of which some may be nil, and then what they point to.
func prefetchEntries(entries []*Entry) {
	var sum int64
	for _, e := range entries {
		if e != nil {
			sum += int64(len(e.key)) + e.Time + e.cause.Time + e.offset + e.flushedTime
		}
	}
	for _, e := range entries {
		if e != nil && len(e.encoded) > 0 {
			sum += int64(e.encoded[0])
		}
		if e != nil && e.next != nil {
			sum += int64(len(e.next.key)) + e.next.Time
		}
	}
	runtime.KeepAlive(sum)
}
