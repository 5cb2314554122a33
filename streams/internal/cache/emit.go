// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"bytes"

	"gregor/streams/internal/store"
	"gregor/streams/internal/task"
)

// update is one that was written, as bytes.
type update struct {
	encoded []byte
	// replaced is what the entry had before.
	replaced store.Entry
	outdated bool
	stamp    Stamp
}

// emission is an update of a key that some of the table's consumers have not received yet.
type emission struct {
	key []byte
	update
	// later has the updates of the key that its consumers have caused meanwhile by feeding records back. They wait,
	// or the remaining consumers would get them first, and end with the older value.
	later []update
}

// emissionOf returns nil unless Emit is running for a key. The result is valid until the next call of emit.
func (c *Cache) emissionOf(key []byte) *emission {
	for i := range c.emissions {
		if bytes.Equal(c.emissions[i].key, key) {
			return &c.emissions[i]
		}
	}
	return nil
}

// emit passes on an update of e, whose values change has in decoded form.
func (c *Cache) emit(e *Entry, u update, change Change) {
	if outer := c.emissionOf(e.key); outer != nil {
		outer.later = append(outer.later, u)
		return
	}

	own := len(c.emissions)
	c.emissions = append(c.emissions, emission{key: e.key, update: u})
	defer func() { c.emissions = c.emissions[:own] }()
	c.Emit(e.key, change, u.stamp)

	for round := 0; len(c.emissions[own].later) > 0; round++ {
		task.CheckFeedback(round, len(c.emissions[own].later))
		later := c.emissions[own].later
		c.emissions[own].later = nil
		for _, u := range later {
			c.emissions[own].update = u
			c.emitEncoded(e, u)
		}
	}
}

func (c *Cache) emitEncoded(e *Entry, u update) {
	old := u.replaced.Value
	change := Change{New: c.newValue, Old: c.oldValue, HasNew: u.encoded != nil, HasOld: old != nil, Outdated: u.outdated}
	if c.decode(e, u.encoded, change.New) && (!c.DecodeOld || c.decode(e, old, change.Old)) {
		c.Emit(e.key, change, u.stamp)
	}
}
