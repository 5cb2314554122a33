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
