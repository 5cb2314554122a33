// SPDX-License-Identifier: Apache-2.0

package epoch

import "slices"

// Insert notes that the offsets from start on, which the list attributes to an older epoch, belong
// to epoch: their batches were missing when the list was made. It returns false, and changes
// nothing, if that contradicts the neighbouring entries.
func (c *Cache) Insert(epoch int32, start int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := 0 // the first entry after start
	for i < len(c.entries) && c.entries[i].Start <= start {
		i++
	}
	switch {
	case i > 0 && c.entries[i-1].Epoch >= epoch:
		return c.entries[i-1].Epoch == epoch
	case i < len(c.entries) && c.entries[i].Epoch < epoch:
		return false
	}
	entries := slices.Clone(c.entries)
	switch {
	case i < len(entries) && entries[i].Epoch == epoch:
		entries[i].Start = start
	default:
		entries = slices.Insert(entries, i, Entry{epoch, start})
	}
	if i > 0 && entries[i-1].Start == start { // the older entry has no offsets left
		entries = slices.Delete(entries, i-1, i)
	}
	c.entries = entries
	return true
}

// Lower notes that the batch of the offsets [first, next), with which an entry begins, has an older epoch. It returns
// false, and changes nothing, if that contradicts the entry before.
func (c *Cache) Lower(epoch int32, first, next int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := len(Between(c.entries, -1, first)) - 1
	if i < 0 || c.entries[i].Epoch <= epoch || (i > 0 && c.entries[i-1].Epoch > epoch) {
		return false
	}

	var parts []Entry
	if i == 0 || c.entries[i-1].Epoch < epoch {
		parts = append(parts, Entry{epoch, c.entries[i].Start})
	}
	if i+1 == len(c.entries) || next < c.entries[i+1].Start {
		parts = append(parts, Entry{c.entries[i].Epoch, next})
	}
	c.entries = slices.Concat(c.entries[:i], parts, c.entries[i+1:])
	return true
}
