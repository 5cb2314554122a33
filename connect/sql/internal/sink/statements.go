// SPDX-License-Identifier: Apache-2.0

package sink

import (
	"errors"
	"fmt"
	"slices"

	"gregor/connect/sql/internal/database"
)

// statementBuilder keeps the order of changes, and joins neighbouring inserts and upserts into one statement.
type statementBuilder struct {
	encoder
	statements []database.Statement

	// The statement under construction.
	op       string
	instants bool // The shape has a column of instants.
	shape    database.Shape
	args     []any
	rows     int
	keys     map[string]bool // PostgreSQL cannot upsert a row twice in a statement
}

func (b *statementBuilder) add(c *change, columns []database.Column) error {
	if c.op == opDelete && columns == nil { // The table is yet to be created.
		return nil
	}
	names, args, err := b.bind(slices.Concat(c.values, c.keys), columns)
	if err != nil {
		return fmt.Errorf("table %s: %w", c.table, err)
	}
	values := len(names) - len(c.keys)
	if c.op == opUpdate && values == 0 {
		return nil
	}
	shape, key := database.Shape{Table: c.table, Values: names[:values], Keys: names[values:]}, ""
	if c.op == opUpsert {
		key = fmt.Sprint(args[values:])
	}
	if !b.canJoin(c.op, shape, key) || len(b.args)+len(args) > database.MaxArgs {
		b.finish()
		b.op = c.op
		b.shape = shape
		b.instants = slices.ContainsFunc(columns, func(c database.Column) bool { return c.IsInstant() && slices.Contains(names, c.Name) })
		b.keys = map[string]bool{}
	}
	b.args = append(b.args, args...)
	b.rows++
	b.keys[key] = true
	return nil
}

func (b *statementBuilder) canJoin(op string, s database.Shape, key string) bool {
	return op == b.op && (op == opInsert || (op == opUpsert && !b.keys[key])) &&
		s.Table == b.shape.Table && slices.Equal(s.Values, b.shape.Values) && slices.Equal(s.Keys, b.shape.Keys)
}

// bind returns the column and the argument of each field.
func (b *statementBuilder) bind(fields []field, columns []database.Column) ([]string, []any, error) {
	names := make([]string, 0, len(fields))
	args := make([]any, 0, len(fields))
	used := make([]bool, len(columns))
	for _, f := range fields {
		i := database.Find(columns, f.name)
		if i < 0 && f.isUntyped() {
			continue
		}
		if i < 0 || used[i] {
			return nil, nil, fmt.Errorf("field %.80q has no column of its own", f.name)
		}
		arg, err := b.argument(f.Data, columns[i])
		if err != nil {
			return nil, nil, fmt.Errorf("field %q: %w", f.name, err)
		}
		names = append(names, columns[i].Name)
		args = append(args, arg)
		used[i] = true
	}
	if len(names) == 0 {
		return nil, nil, errors.New("the record has only null fields, and none has a column")
	}
	return names, args, nil
}

func (b *statementBuilder) finish() {
	s := database.Statement{Args: b.args, Instants: b.instants}
	switch b.op {
	case "":
		return
	case opInsert:
		s.SQL = b.dialect.Insert(b.shape, b.rows)
	case opUpsert:
		s.SQL = b.dialect.Insert(b.shape, b.rows) + b.dialect.OnConflict(b.shape)
	case opUpdate:
		s.SQL = b.dialect.Update(b.shape)
	case opDelete:
		s.SQL = b.dialect.Delete(b.shape)
	}
	b.statements = append(b.statements, s)
	b.op = ""
	b.args = nil
	b.rows = 0
}
