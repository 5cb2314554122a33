// SPDX-License-Identifier: Apache-2.0

package rows

import (
	"slices"
	"strings"

	"gregor/connect"
	"gregor/connect/iceberg/internal/schema"
)

// These top-level columns are the sink's own, as KafkaColumn is. Some engines cannot use a nested
// field as the identifier or for partitions, so layout 2 has copies of two fields.
const (
	// RowKeyColumn is a copy of KeyColumn in a table with upserts.
	RowKeyColumn = "_kafka_row_key"
	// RecordTimeColumn is a copy of TimeColumn in a table that is partitioned by it.
	RecordTimeColumn = "_kafka_record_time"
	// OverflowColumn has a JSON object with the values of a document that no other column holds.
	OverflowColumn = "_kafka_overflow"
)

var ownNames = []string{KafkaColumn, RowKeyColumn, RecordTimeColumn, OverflowColumn}

// metadataNames are those of the columns that Iceberg's readers add to each table.
var metadataNames = []string{"_file", "_pos", "_deleted", "_spec_id", "_partition", "_row_id", "_last_updated_sequence_number"}

// isReserved tells whether a top-level field of a document must not become a column.
func isReserved(name string) bool {
	first, _, _ := strings.Cut(strings.ToLower(name), ".")
	return slices.Contains(ownNames, first) || slices.Contains(metadataNames, first)
}

// ownFields returns the columns with which every row ends.
func (o *Options) ownFields() (fields []schema.Field) {
	if o.CopiesKey {
		fields = append(fields, schema.Field{Name: RowKeyColumn, Type: schema.Of(schema.String)})
	}
	if o.CopiesTime {
		fields = append(fields, schema.Field{Name: RecordTimeColumn, Type: schema.Of(schema.TimestampTZ)})
	}
	return append(fields, kafkaField)
}

// fillOwn sets the values of ownFields.
func (m *Mapper) fillOwn(c *Change, r *connect.Record) {
	kafka, i := m.kafkaValue(r, c.Key), len(c.Row)-1
	c.Row[i] = kafka
	if m.options.CopiesTime {
		i--
		c.Row[i] = kafka.Items()[timestampPosition]
	}
	if m.options.CopiesKey {
		c.Row[i-1] = c.Key
	}
}
