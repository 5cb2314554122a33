// SPDX-License-Identifier: Apache-2.0

package source

import (
	"context"

	"gregor/connect"
	"gregor/connect/sql/internal/database"
)

// The setting, and the field of a query's offset, that say whether NOT NULL columns are required fields.
const (
	nullabilitySetting = "gregor.query.nullability"
	nullabilityField   = "gregor.nullability"

	nullsDeclared = "declared"
	nullsOptional = "optional"
)

// history is the part of the runtime that knows the schemas of what a topic has so far. They are nil if it does not.
type history interface {
	LastSchemas(ctx context.Context, topic string) (key, value *connect.Schema, err error)
}

// resumeNullability keeps what the earlier records of a query have, because the schema is part of a key's bytes. An offset
// need not say which form they have. Java's connector writes required fields.
func (t *table) resumeNullability(ctx context.Context) (err error) {
	t.nullability = settledNullability(t.task.config, t.offset)
	if t.nullability != "" {
		return nil
	}

	t.nullability, err = t.writtenNullability(ctx)
	if err != nil || t.nullability != "" {
		return err
	}

	t.nullability = nullsDeclared
	if len(t.offset) > 0 {
		t.task.warnOnce("the topic does not show whether NOT NULL columns were required fields; if its records have optional ones, set "+
			nullabilitySetting+"="+nullsOptional, "chosen", t.nullability)
	}
	return nil
}

// settledNullability returns "" if only the topic can tell.
func settledNullability(c connect.Config, offset map[string]any) string {
	recorded, _ := offset[nullabilityField].(string)
	switch {
	case c.Has(nullabilitySetting):
		return c.String(nullabilitySetting)
	case recorded == nullsDeclared, recorded == nullsOptional:
		return recorded
	case c.String("connector.class") == pluginName, offset["gregor.highest"] != nil:
		return nullsOptional
	}
	return ""
}

func (t *table) writtenNullability(ctx context.Context) (string, error) {
	h, ok := t.task.runtime.(history)
	if !ok {
		return "", nil
	}

	key, value, err := h.LastSchemas(ctx, t.topic)
	if err != nil || (key == nil && value == nil) {
		return "", err
	}

	columns, err := database.DescribeQuery(ctx, t.task.conn, t.queries.from)
	return nullabilityIn(key, value, columns), err
}

// nullabilityIn returns "" if the schemas have no trace of a NOT NULL column. One required field decides, since an outer
// join makes single fields optional.
func nullabilityIn(key, value *connect.Schema, columns []database.Column) (nullability string) {
	var traces []*connect.Schema
	for _, s := range []*connect.Schema{key, value} {
		for _, column := range columns {
			if s != nil && column.NotNull && s.Index(column.Name) >= 0 {
				traces = append(traces, s.Fields[s.Index(column.Name)].Schema)
			}
		}
	}
	if traces == nil && key != nil && key.Kind != connect.KindStruct { // A transform has made a column the whole key.
		traces = append(traces, key)
	}

	for _, s := range traces {
		if !s.Optional {
			return nullsDeclared
		}
		nullability = nullsOptional
	}
	return nullability
}
