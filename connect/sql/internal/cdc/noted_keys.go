// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"maps"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/event"
	"gregor/connect/sql/internal/cdc/offset"
)

// This file keeps the changed keys that wait for their count, in memory and in the offset. The steps are those of unique_keys.go.

// maxStoredKeyBytes limits the noted keys in an offset. The task counts rows early when they reach half of it.
const maxStoredKeyBytes = 32 << 10

// keyID identifies a key in a destination, with the tag that transforms add.
// Its columns are sorted, and each column and each value follows a keySeparator.
type keyID struct{ destination, tag, columns, values string }

// nullText stands for NULL among the values of a key. Any other value begins with an equals sign.
const nullText = "null"

// notedKey is the last change of a key.
type notedKey struct {
	table     string
	isRemoved bool
	txID      uint32 // It is 0 for a change of an earlier run.
	// lostAt is the position for step 4, or 0 before the count.
	lostAt offset.LSN
}

// keyCheck belongs to the capture's goroutine.
type keyCheck struct {
	noted map[keyID]notedKey
	// bytes grows with each change since the last count, and countAt is the size that causes an early count.
	bytes, countAt int
	// failedSearches has the digests of step 1 that this run does not try again.
	failedSearches map[string]bool
}

func splitKey(text string) []string { return strings.Split(text, keySeparator)[1:] }

func sizeOf(k keyID) int { return len(k.columns) + len(k.values) + keyOverhead }

// restoreNotedKeys follows the start of a task. It returns the positions to store.
func (c *capture) restoreNotedKeys() (positions []connect.Record) {
	c.keys = keyCheck{noted: map[keyID]notedKey{}, failedSearches: map[string]bool{}}
	for _, k := range c.backlog.Keys {
		if d := c.states.of(k.Table).stored; d != nil && c.ExactCopy {
			g := c.states.groupOf(c.topicOf(k.Table, *d))
			id := keyID{destination: g.destination, tag: g.tags[k.Table], columns: k.Columns, values: k.Values}
			c.keys.noted[id] = notedKey{table: k.Table, isRemoved: k.IsRemoved}
		}
	}
	positions = c.states.doubtKeys(c.backlog.LostKeys)
	c.storeNotedKeys()
	return positions
}

// doubtKeys takes the tables whose noted keys are lost, and whether those include a removed key.
func (x *tableStates) doubtKeys(tables map[string]bool) (positions []connect.Record) {
	for id, hasRemoved := range tables {
		positions = append(positions, x.update(id, x.of(id).afterLosingKeys(hasRemoved, newToken()))...)
	}
	return positions
}

// forgetKeys precedes a TRUNCATE event, after which the earlier keys of a destination do not matter.
// It returns the positions to store.
func (c *capture) forgetKeys(g *tableGroup) (positions []connect.Record) {
	for _, id := range g.tables {
		positions = append(positions, c.states.update(id, c.states.of(id).withoutKeyDoubt())...)
	}

	// A created key is counted all the same, because its duplicate may be in a table that is read again.
	maps.DeleteFunc(c.keys.noted, func(id keyID, k notedKey) bool { return id.destination == g.destination && k.isRemoved })
	c.storeNotedKeys()
	return positions
}

// storeNotedKeys replaces the keys in the offset with those that are noted now.
func (c *capture) storeNotedKeys() {
	state := *c.backlog
	state.Keys, state.LostKeys = nil, nil
	c.backlog, c.keys.bytes = &state, 0
	for id, k := range c.keys.noted {
		c.appendToOffset(id, k)
	}
	c.keys.countAt = 2*c.keys.bytes + maxStoredKeyBytes/2
}

// appendToOffset only extends the list, so that earlier offsets can share it.
func (c *capture) appendToOffset(id keyID, k notedKey) {
	c.keys.bytes += sizeOf(id)
	hasRemoved, isLost := c.backlog.LostKeys[k.table]
	state := *c.backlog
	switch {
	case c.keys.bytes <= maxStoredKeyBytes:
		state.Keys = append(state.Keys, offset.NotedKey{Table: k.table, Columns: id.columns, Values: id.values, IsRemoved: k.isRemoved})
	case isLost && (hasRemoved || !k.isRemoved):
		return
	default:
		// The list is in order, so without this change it would show an outdated state of the key.
		state.LostKeys = map[string]bool{k.table: k.isRemoved}
		for _, listed := range state.Keys {
			state.LostKeys[listed.Table] = state.LostKeys[listed.Table] || listed.IsRemoved
		}
		for table, removed := range c.backlog.LostKeys {
			state.LostKeys[table] = state.LostKeys[table] || removed
		}
		state.Keys = nil
	}
	c.backlog = &state
}

// noteKeys is step 2.
func (i *incremental) noteKeys(c event.Change) error {
	g := i.states.groupOf(c.Topic())
	isMerged := i.states.isMerged(g)
	if !isMerged && !c.HasNullInKey(c.Old) && !c.HasNullInKey(c.New) {
		return nil
	}
	d := i.states.definition(c.TableID)
	if d.SharedKey != "" || d.KeyProof == unproved || (d.KeyProof == provedWithNull && !isMerged) {
		return nil
	}

	// The count precedes the change, which a crash in between would repeat.
	if i.keys.bytes >= i.keys.countAt {
		if err := i.countNotedKeys(); err != nil {
			return err
		}
	}

	note := func(id keyID, row event.Row, isRemoved bool) {
		if len(row) > 0 && (isMerged || c.HasNullInKey(row)) {
			i.keys.noted[id] = notedKey{table: c.TableID, isRemoved: isRemoved, txID: i.txID}
			i.appendToOffset(id, i.keys.noted[id])
		}
	}
	old, now := keyIDOf(g, c.Table, c.Old), keyIDOf(g, c.Table, c.New)
	if old != now {
		note(old, c.Old, !c.HasConflict) // After a conflict, a snapshot restores the row that still has the key.
	}
	if old != now || i.keys.noted[now].isRemoved {
		note(now, c.New, false)
	}
	return nil
}

func keyIDOf(g *tableGroup, t *event.Table, row event.Row) keyID {
	id := keyID{destination: g.destination, tag: g.tags[t.ID()]}
	if len(row) == 0 {
		return id
	}

	indexes := t.KeyIndexes()
	slices.SortFunc(indexes, func(a, b int) int { return strings.Compare(t.Columns[a].Name, t.Columns[b].Name) })
	for _, n := range indexes {
		id.columns += keySeparator + t.Columns[n].Name
		if row[n].Kind == event.Null {
			id.values += keySeparator + nullText
		} else {
			id.values += keySeparator + "=" + row[n].Text
		}
	}
	return id
}
