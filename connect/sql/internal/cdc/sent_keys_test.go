// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"testing"

	"gregor/connect/sql/internal/cdc/column"
	"gregor/connect/sql/internal/cdc/event"
	"gregor/internal/testing/assert"
)

// changeOf returns a change of a table whose only column is its key. The id "" stands for no row.
func changeOf(oldID, newID string) event.Change {
	row := func(id string) event.Row {
		if id == "" {
			return nil
		}
		return event.Row{{Kind: event.Text, Text: id}}
	}
	table := &event.Table{Relation: event.Relation{Key: []string{"id"}, Columns: []column.Column{{Name: "id"}}}}
	return event.Change{Table: table, Old: row(oldID), New: row(newID)}
}

func TestWhichKeysAreRemembered(t *testing.T) {
	const one, two = keySeparator + "1", keySeparator + "2"
	first := sentRow{txID: 7, firstOf: partitionOID, lostAt: 50}
	for name, c := range map[string]struct {
		change    event.Change
		hasRoom   bool
		want      map[string]sentRow
		isPartial bool
	}{
		"an insert":               {changeOf("", "2"), true, map[string]sentRow{one: first, two: {txID: 8}}, false},
		"an insert without room":  {changeOf("", "2"), false, map[string]sentRow{one: first}, true},
		"an update of an old row": {changeOf("2", "2"), true, map[string]sentRow{one: first, two: {txID: 8}}, false},
		"a delete":                {changeOf("1", ""), false, map[string]sentRow{}, false},
		"another key":             {changeOf("1", "2"), false, map[string]sentRow{two: {txID: 8, firstOf: partitionOID}}, false},
		"the same key again":      {changeOf("", "1"), false, map[string]sentRow{one: {txID: 8}}, false},
	} {
		var s sentKeys
		s.follow(changeOf("", "1"), 7, partitionOID, false)
		s.rows[one] = first

		s.follow(c.change, 8, 0, c.hasRoom)
		assert.Equal(t, name, s.rows, c.want)
		assert.Equal(t, name+" leaves out a key", s.isPartial, c.isPartial)
		assert.Equal(t, name+", in bytes", s.bytes, len(c.want)*(len(one)+keyOverhead))

		isLost := c.want[one] == first
		reported := []bool{s.takeLostRows(49), s.takeLostRows(50), s.takeLostRows(50)}
		assert.Equal(t, name+", lost rows", reported, []bool{false, isLost, false})
	}
}
