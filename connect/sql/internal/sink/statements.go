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
	// fillsNotNull gives a NOT NULL column the default of a field that is null.
	fillsNotNull bool
	statements   []database.Statement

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
	shape, args, key, err := b.bind(c, columns)
	if err != nil {
		return fmt.Errorf("table %s: %w", c.table, err)
	}
	if c.op == opUpdate && len(shape.Values) == 0 {
		return nil
	}
	if !b.canJoin(c.op, shape, key) || len(b.args)+len(args) > database.MaxArgs {
		b.finish()
		b.op = c.op
		b.shape = shape
		b.instants = slices.ContainsFunc(columns, func(c database.Column) bool {
			return c.IsInstant() && (slices.Contains(shape.Values, c.Name) || slices.Contains(shape.Keys, c.Name))
		})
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

// bind returns the columns and the arguments of a change, and for an upsert the text of its key.
func (b *statementBuilder) bind(c *change, columns []database.Column) (shape database.Shape, args []any, key string, _ error) {
	shape = database.Shape{Table: c.table, Values: make([]string, 0, len(c.values))}
	args = make([]any, 0, len(c.values)+len(c.keys))
	var keyArgs []any
	used := make([]bool, len(columns))
	for n, f := range slices.Concat(c.values, c.keys) {
		i := database.Find(columns, f.name)
		if i < 0 && f.isUntyped() {
			continue
		}
		if i < 0 || used[i] {
			return shape, nil, "", fmt.Errorf("field %.80q has no column of its own", f.name)
		}
		used[i] = true

		column, isKey := columns[i], n >= len(c.values)
		if !isKey && isLeftToDatabase(c.op, f, column) {
			continue
		}
		if column.NotNull && b.fillsNotNull {
			f.Data = f.orDefault()
		}
		arg, err := b.argument(f.Data, column)
		if err != nil {
			return shape, nil, "", fmt.Errorf("field %q: %w", f.name, err)
		}

		if isKey {
			shape.Keys, keyArgs = append(shape.Keys, column.Name), append(keyArgs, arg)
		} else {
			shape.Values = append(shape.Values, column.Name)
		}
		switch isInserted := c.op == opInsert || c.op == opUpsert; {
		case isInserted && column.Computed:
			shape.Computed = append(shape.Computed, column.Name)
			continue
		case isInserted && column.AlwaysIdentity:
			shape.Identities = append(shape.Identities, column.Name)
		}
		args = append(args, arg)
	}

	if len(args) == 0 {
		return shape, nil, "", errors.New("the record has only null fields without a column, and fields whose columns the database generates")
	}
	if c.op == opUpsert {
		key = fmt.Sprint(keyArgs)
	}
	return shape, args, key, nil
}

// isLeftToDatabase reports whether the database would refuse a field outside the key, because it generates the column.
func isLeftToDatabase(op string, f field, column database.Column) bool {
	return column.Computed || (column.AlwaysIdentity && (op == opUpdate || f.Value == nil))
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
