// SPDX-License-Identifier: Apache-2.0

package rows

import (
	"slices"

	"gregor/connect"
	"gregor/connect/iceberg/internal/schema"
)

// fillFirstTombstone maps an appended tombstone that creates its table, which needs the column for partitions from the start.
func (m *Mapper) fillFirstTombstone(c *Change, records []connect.Record) {
	c.Layout = &Layout{Fields: m.options.ownFields()}
	expected := m.expectedColumns(records)
	if i := indexOf(expected, m.options.TimeField); i >= 0 {
		c.Layout.Fields = slices.Insert(c.Layout.Fields, 0, expected[i])
	}

	c.Row = m.take(len(c.Layout.Fields))
	m.fillOwn(c, &records[0])
}

// expectedColumns returns the columns of the batch's first value, or else those that the settings give to documents.
func (m *Mapper) expectedColumns(records []connect.Record) []schema.Field {
	if i := slices.IndexFunc(records, func(r connect.Record) bool { return r.Value.Value != nil }); i >= 0 {
		if next, err := NewMapper(m.options).Map(records[i:i+1], func() []schema.Field { return nil }); err == nil {
			return next.Layout.Fields
		}
	}
	return m.options.proposeColumns(nil, nil, nil)
}
