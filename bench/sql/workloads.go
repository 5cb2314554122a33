// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"strings"
)

const narrowColumns, wideColumns = 9, 900

// column is a column of the table t, beside the key id. The first one is an integer.
type column struct {
	name, sqlType, schemaType string
	value                     func(n int) any
}

func orders() []column {
	return []column{
		{"customer", "BIGINT", "int64", func(n int) any { return n * 7 % 5000 }},
		{"email", "TEXT", "string", func(n int) any { return fmt.Sprintf("u%d@example.com", n) }},
		{"status", "TEXT", "string", func(int) any { return "paid" }},
		{"total", "DOUBLE PRECISION", "double", func(n int) any { return float64(n%500) + 0.5 }},
		{"quantity", "INT", "int32", func(n int) any { return n % 9 }},
		{"city", "TEXT", "string", func(n int) any { return fmt.Sprint("c", n%200) }},
		{"created", "BIGINT", "int64", func(n int) any { return 1790000000000 + n }},
	}
}

// numbers returns the columns of a table that has so many with its key.
func numbers(count int) (columns []column) {
	for i := range count - 1 {
		columns = append(columns, column{name: fmt.Sprintf("field_%03d", i), sqlType: "INT", schemaType: "int32",
			value: func(n int) any { return (n*31 + i) % 100_000 }})
	}
	return columns
}

// workload changes the rows with the ids 1 to rows, each once. The row 0 serves to get a connector running.
type workload struct {
	columns []column
	// kind is insert, upsert, update or delete, or "update+delete" or "upsert+delete", which delete some of the rows.
	kind string
	rows int
}

// change returns what happens to a row.
func (w workload) change(id int) string {
	if first, isMixed := strings.CutSuffix(w.kind, "+delete"); isMixed {
		if id*id/7%4 == 0 { // The deletes come at irregular distances.
			return "delete"
		}
		return first
	}
	return w.kind
}

// existingRows is the number of rows in the table beforehand. Half of the upserts find a row.
func (w workload) existingRows() int {
	switch w.kind {
	case "insert", "source":
		return 0
	case "upsert":
		return w.rows / 2
	}
	return w.rows
}

// row returns the values of the columns and then the id. Each version has other values.
func (w workload) row(id, version int) []any {
	values := make([]any, 0, len(w.columns)+1)
	for _, c := range w.columns {
		values = append(values, c.value(id+version))
	}
	return append(values, id)
}

// each joins a text for each column beside the key. The format takes the name, SQL type, schema type and position.
func (w workload) each(format string) string {
	items := make([]string, len(w.columns))
	for i, c := range w.columns {
		items[i] = fmt.Sprintf(format, c.name, c.sqlType, c.schemaType, i+1)
	}
	return strings.Join(items, ", ")
}

func (w workload) names() string { return w.each("%[1]s") + ", id" }

// appendJSON appends the values of the columns as an object.
func (w workload) appendJSON(b []byte, values []any) []byte {
	separator := '{'
	for i, c := range w.columns {
		b = fmt.Appendf(b, `%c"%s":%#v`, separator, c.name, values[i])
		separator = ','
	}
	return append(b, '}')
}
