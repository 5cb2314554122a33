// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"cmp"
	"fmt"
	"strings"

	"gregor/connect/sql/internal/cdc/event"
)

// This file writes the queries of unique_keys.go. It is pure.

// published returns the clause FROM with the start of WHERE, for the rows that the log has.
func (t table) published() string {
	return " FROM " + t.only() + " WHERE (" + cmp.Or(t.filter, "true") + ") AND "
}

// nullQuery returns a row if the table has NULL in one of the columns.
func nullQuery(t table, columns []string) string {
	var nulls []string
	for _, name := range columns {
		nulls = append(nulls, event.Quote(name)+" IS NULL")
	}
	return "SELECT true AS found" + t.published() + "(" + strings.Join(nulls, " OR ") + ") LIMIT 1"
}

// equalKeysQuery returns a row if several rows have one key. It compares texts, as a copy does. Within one
// table, only the keys with NULL can be equal.
func equalKeysQuery(tables []table, columns []string) string {
	var texts, nulls, parts []string
	for _, name := range columns {
		texts, nulls = append(texts, event.Quote(name)+`::text COLLATE "C"`), append(nulls, event.Quote(name)+" IS NULL")
	}
	condition := "true"
	if len(tables) == 1 {
		condition = "(" + strings.Join(nulls, " OR ") + ")"
	}
	for _, t := range tables {
		parts = append(parts, "SELECT ARRAY ["+strings.Join(texts, ", ")+"] AS key"+t.published()+condition)
	}
	return "SELECT true AS found FROM (" + strings.Join(parts, " UNION ALL ") + ") keys GROUP BY key HAVING count(*) > 1 LIMIT 1"
}

// countsQuery counts up to two rows of a table for each of n keys. Its parameters are the values that
// are not NULL, and its first row only gives those their types.
func countsQuery(t table, batch countBatch, n int) string {
	types, names, conditions := []string{"-1"}, []string{"place"}, []string{}
	for i, column := range splitKey(batch.columns) {
		if batch.nulls[i] == 'n' {
			conditions = append(conditions, event.Quote(column)+" IS NULL")
			continue
		}
		name := fmt.Sprint("gregor_key", i)
		types, names = append(types, fmt.Sprintf("(NULL::%s).%s", t.quoted(), event.Quote(column))), append(names, name)
		conditions = append(conditions, event.Quote(column)+" = "+name)
	}

	width := len(types) - 1
	rows := []string{"(" + strings.Join(types, ", ") + ")"}
	for place := range n {
		cells := []string{fmt.Sprint(place)}
		for i := range width {
			cells = append(cells, fmt.Sprint("$", place*width+i+1))
		}
		rows = append(rows, "("+strings.Join(cells, ", ")+")")
	}
	return fmt.Sprintf("SELECT place, (SELECT count(*) FROM (SELECT%s%s LIMIT 2) found) AS rows FROM (VALUES %s) noted (%s) WHERE place >= 0",
		t.published(), strings.Join(conditions, " AND "), strings.Join(rows, ", "), strings.Join(names, ", "))
}
