// SPDX-License-Identifier: Apache-2.0

package sink

import (
	"strings"

	"gregor/connect/sql/internal/database"
)

// Records choose the names of their fields, so a layout remembers only so many names of so many bytes.
const (
	maxRememberedNames  = 4 * maxFields
	maxRememberedLength = 256
)

// layout is the columns of a table. It is nil for a table that does not exist.
type layout struct {
	columns []database.Column
	// positions has the results of database.Find, which takes too long to repeat for each value of a wide table.
	positions map[string]int
}

func newLayout(columns []database.Column) *layout {
	if columns == nil {
		return nil
	}
	return &layout{columns, map[string]int{}}
}

// find returns the index of a field's column, or -1.
func (l *layout) find(name string) int {
	if l == nil {
		return -1
	}
	if i, ok := l.positions[name]; ok {
		return i
	}

	if len(l.positions) >= maxRememberedNames {
		clear(l.positions)
	}
	i := database.Find(l.columns, name)
	if len(name) <= maxRememberedLength {
		l.positions[strings.Clone(name)] = i // The name may be a part of a large record.
	}
	return i
}

// column returns a field's column, or the zero value.
func (l *layout) column(name string) database.Column {
	if i := l.find(name); i >= 0 {
		return l.columns[i]
	}
	return database.Column{}
}
