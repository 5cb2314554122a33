// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"gregor/connect/sql/internal/cdc/event"
	"gregor/internal/base/lazyregexp"
)

// This file decides what a migration of columns means for an exact copy. It is pure.
//
// PostgreSQL changes stored values only by writing the table to a new file. Without a new file, the
// values that SELECT shows change only if a column gets another name, if an added column has a
// default, or if a type prints differently. So SET DEFAULT, SET NOT NULL and a new column without
// a default need no snapshot.

// columnDefinition is the stored description of a column.
type columnDefinition struct {
	// Type is the same for all integers, and for varchar and text.
	Type   string `json:"type"`
	Number int    `json:"number"`
	// Version changes with every ALTER of the column.
	Version   string `json:"version"`
	Generated string `json:"generated,omitempty"`
	// Parts has the labels of enums and the fields of composite types.
	Parts map[uint32]string `json:"parts,omitempty"`
	// IsFilled is set if ADD COLUMN has given the existing rows a default without rewriting them.
	IsFilled bool `json:"filled,omitempty"`
}

// printsDifferently reports whether existing values have got another text, as when a label of an
// enum is renamed. A new label changes no existing value.
func (c columnDefinition) printsDifferently(now columnDefinition) bool {
	for id, part := range c.Parts {
		if now.Parts[id] != part {
			return true
		}
	}
	return false
}

// namesByNumber takes a definition from the catalog, which has no dropped columns.
func (d definition) namesByNumber() []string {
	return slices.SortedFunc(maps.Keys(d.Columns), func(a, b string) int {
		return cmp.Or(cmp.Compare(d.Columns[a].Number, d.Columns[b].Number), cmp.Compare(a, b))
	})
}

// isRewritten reports whether the table has a new file, as after ALTER TYPE or VACUUM FULL.
func (d definition) isRewritten(now definition) bool { return d.Files[d.OID] != now.Files[d.OID] }

// hasOutdatedValues reports whether SELECT may show values that the log has not sent.
func (d definition) hasOutdatedValues(now definition) bool {
	added := 0
	for name, c := range now.Columns {
		old, existed := d.Columns[name]
		isSameColumn := existed && old.Number == c.Number
		switch {
		case old.printsDifferently(c):
			return true
		case isSameColumn && old.Version == c.Version:
		case d.lacksColumnCount() || d.isRewritten(now):
			return true
		case isSameColumn:
		case existed || c.Number <= d.ColumnCount || c.IsFilled:
			return true
		default:
			added++
		}
	}

	// A column that was added and dropped meanwhile may have left its values under a new column's name.
	hasUnseenColumn := added > 0 && added != now.ColumnCount-d.ColumnCount
	return hasUnseenColumn || mayBeRenamed(d.ColumnNames, now.ColumnNames)
}

// mayBeRenamed reports whether one list of columns cannot become the other by only adding or only
// dropping columns.
func mayBeRenamed(a, b []string) bool {
	if len(a) > len(b) {
		a, b = b, a
	}
	for _, name := range b {
		if len(a) > 0 && a[0] == name {
			a = a[1:]
		}
	}
	return len(a) > 0
}

// rewrittenKeyColumn returns a column of the key whose records may have got other keys, or "".
//
// A wider type counts too. The catalog does not show whether ALTER TYPE had a USING clause, and the
// bytes of a key depend on its type, so compaction would keep a row under both keys.
func (d definition) rewrittenKeyColumn(now definition) string {
	if d.Columns == nil {
		return ""
	}
	for _, name := range now.Key {
		old, c := d.Columns[name], now.Columns[name]
		mayHaveNewValues := old.Number != c.Number || (d.isRewritten(now) && old.Version != c.Version)
		if mayHaveNewValues || old.Type != c.Type || old.printsDifferently(c) {
			return name
		}
	}
	return ""
}

// columnObstacle returns why a copy cannot follow the changes of the columns, or "".
func (d definition) columnObstacle(now definition, followsTruncate bool) string {
	for _, name := range slices.Sorted(maps.Keys(now.Columns)) {
		old, existed := d.Columns[name]
		if c := now.Columns[name]; existed && !canWiden(old.Type, c.Type, followsTruncate) {
			return fmt.Sprintf("the type of the column %s has changed from %s to %s", name, old.Type, c.Type)
		}
	}

	if name := d.rewrittenKeyColumn(now); name != "" && !followsTruncate {
		return "the values of its key column " + name + " may have been rewritten. If the copy is written by iceberg-sink from a " +
			"topic with one partition, set " + event.TruncateProperty + "=follow"
	}
	return ""
}

// sizedType matches the result of format_type, such as numeric(10,2) or time(3) with time zone.
var sizedType = lazyregexp.New(`^(numeric|timestamp|time)(?:\((\d+)(?:,(-?\d+))?\))?(.*)$`)

// canWiden reports whether a copy can follow a column from one type to another.
//
// A database rounds a value that has more decimal places than its column, without an error. So the
// places may grow only if the copy is written by iceberg-sink, which widens its column or refuses
// the value.
func canWiden(from, to string, isForIceberg bool) bool {
	if from == to || (isForIceberg && from == "real" && to == "double precision") {
		return true
	}
	old, now := sizedType().FindStringSubmatch(from), sizedType().FindStringSubmatch(to)
	if old == nil || now == nil || old[1] != now[1] || old[4] != now[4] {
		return false
	}

	number := func(digits string) int {
		n, _ := strconv.Atoi(digits) // The pattern allows only digits.
		return n
	}
	if old[1] != "numeric" {
		const mostPlaces = "6"
		return isForIceberg && number(cmp.Or(now[2], mostPlaces)) >= number(cmp.Or(old[2], mostPlaces))
	}
	if old[2] == "" || now[2] == "" { // Records have a numeric without a precision as text.
		return false
	}
	moreDigits, morePlaces := number(now[2])-number(old[2]), number(now[3])-number(old[3])
	return moreDigits >= morePlaces && (morePlaces == 0 || (morePlaces > 0 && isForIceberg))
}
