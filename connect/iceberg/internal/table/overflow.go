// SPDX-License-Identifier: Apache-2.0

package table

import (
	"encoding/json"
	"maps"
	"slices"

	"gregor/connect/iceberg/internal/metadata"
)

// overflowProperty has an Overflow. It is committed with the rows, so each value counts exactly once.
const overflowProperty = "gregor.overflow"

const (
	// maxOverflowFields bounds the property, since records choose the names.
	maxOverflowFields = 100
	// OtherFields is the name under which further fields are counted.
	OtherFields = "(other fields)"
)

// Overflow counts the values that were written without a column of their own.
type Overflow struct {
	Fields map[string]int64 `json:"fields"`
	// LastMillis is the time of the last commit with such a value.
	LastMillis int64 `json:"last-ms"`
}

func overflowOf(m *metadata.Metadata) (o Overflow) {
	_ = json.Unmarshal([]byte(m.Properties[overflowProperty]), &o) // Without the property, counting begins at 0.
	return o
}

// Overflow returns the counts of the table as it was last read. The caller must not change them.
func (w *Writer) Overflow() Overflow { return w.overflow }

// CountOverflow follows the Write of a row in which a field's value has no column.
func (w *Writer) CountOverflow(field string) { countField(w.currentBatch().overflow, field, 1) }

func countField(counts map[string]int64, field string, n int64) {
	named := len(counts) - int(min(counts[OtherFields], 1))
	if counts[field] == 0 && named >= maxOverflowFields {
		field = OtherFields
	}
	counts[field] += n
}

// addOverflow adds the property to a commit if the batch changes it.
func (w *Writer) addOverflow(properties map[string]string) {
	added := w.batch.overflow
	if len(added) == 0 {
		return
	}

	next := Overflow{Fields: map[string]int64{}, LastMillis: w.now().UnixMilli()}
	maps.Copy(next.Fields, w.overflow.Fields)
	for _, field := range slices.Sorted(maps.Keys(added)) {
		countField(next.Fields, field, added[field])
	}
	text, _ := json.Marshal(next) // The type always has a JSON form.
	properties[overflowProperty] = string(text)
}
