// SPDX-License-Identifier: Apache-2.0

package view

import (
	"slices"

	"gregor/internal/diagnose"
)

// Health is the state of a row, which embeds it.
type Health struct {
	State    string `find:""`
	Severity diagnose.Severity
	Urgency  int // to order by
}

// Idle is the severity of a state that is neither good nor bad. That of a good state is empty.
const Idle diagnose.Severity = "idle"

// HealthOf returns a state with the urgency of its severity.
func HealthOf(severity diagnose.Severity, state string) Health {
	byUrgency := []diagnose.Severity{Idle, "", diagnose.Warning, diagnose.Problem}
	return Health{State: state, Severity: severity, Urgency: slices.Index(byUrgency, severity)}
}

// ListFilter is a button above a list. Pinned names are kept by the browser.
type ListFilter struct {
	Show   string
	Pinned []string
}

// IsPinned returns a test that is fast enough for every row of a long list.
func (f ListFilter) IsPinned() func(name string) bool {
	names := slices.Sorted(slices.Values(f.Pinned))
	return func(name string) bool {
		_, found := slices.BinarySearch(names, name)
		return found
	}
}

// CountOf returns the number of rows that count.
func CountOf[Row any](rows []Row, counts func(Row) bool) (n int) {
	for _, row := range rows {
		if counts(row) {
			n++
		}
	}
	return n
}
