// SPDX-License-Identifier: Apache-2.0

package tablesink

import (
	"fmt"
	"strings"
)

// Overflow counts the values of one field that fit no column of their table, and are kept as JSON.
type Overflow struct {
	Topic  string `json:"topic"`
	Field  string `json:"field"`
	Values int64  `json:"values"`
	// LastMillis is when the table last got such a value, in any field.
	LastMillis int64 `json:"last_ms"`
}

// Overflows has the most frequent field first.
type Overflows []Overflow

// Summary names the first few fields in one line. It is empty if there are none.
func (all Overflows) Summary() string {
	const named = 5
	var parts []string
	for _, o := range all[:min(len(all), named)] {
		parts = append(parts, fmt.Sprintf("%d of %q in %s", o.Values, o.Field, o.Topic))
	}
	if len(all) > named {
		parts = append(parts, "and those of other fields")
	}
	return strings.Join(parts, ", ")
}

// LastMillis returns the latest time of all fields, or 0.
func (all Overflows) LastMillis() (last int64) {
	for _, o := range all {
		last = max(last, o.LastMillis)
	}
	return last
}
