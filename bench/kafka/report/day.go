// SPDX-License-Identifier: Apache-2.0

package report

import (
	"slices"
	"strings"
)

// Event has the latencies of the records that were due during one event of a working day.
type Event struct {
	Title        string  `json:"title"`
	Seconds      float64 `json:"seconds"`
	Acknowledged Waits   `json:"acknowledged_ms"`
	Read         Waits   `json:"read_ms"`
}

// Waits are in milliseconds.
type Waits struct {
	P50 float64 `json:"p50"`
	P99 float64 `json:"p99"`
	Max float64 `json:"max"`
}

func (w Waits) values() []float64 { return []float64{w.P50, w.P99, w.Max} }

func (w Waits) String() string {
	return number(w.P50, 2) + " / " + number(w.P99, 2) + " / " + number(w.Max, 2)
}

// dayColumns are repeated for each side.
var dayColumns = []struct {
	title   string
	figures func(Event) []float64
}{
	{"acknowledged", func(e Event) []float64 { return e.Acknowledged.values() }},
	{"read", func(e Event) []float64 { return e.Read.values() }},
	{"seconds", func(e Event) []float64 { return []float64{e.Seconds} }},
}

// dayTables has a table for each workload, with a line for each event. Where rows have the same workload, they are separate runs,
// and a figure is the range of their medians.
func dayTables(rows []Row) string {
	var tables []string
	for _, runs := range byWorkload(rows) {
		text := ""
		if titles := eventTitles(runs); len(titles) > 0 {
			text = runs[0].Title + ": p50 / p99 / maximum, in ms.\n\n" + dayTable(runs, titles)
		}
		tables = append(tables, text+notesOf(runs))
	}
	return strings.Join(tables, "\n")
}

func eventTitles(runs []Row) (titles []string) {
	for _, run := range runs {
		for _, side := range run.Sides {
			if len(side.Rounds) == 0 {
				continue
			}
			for _, e := range side.Rounds[0].Events {
				if !slices.Contains(titles, e.Title) {
					titles = append(titles, e.Title)
				}
			}
		}
	}
	return titles
}

func dayTable(runs []Row, titles []string) string {
	lines := [][]string{{"event"}}
	for _, title := range titles {
		lines = append(lines, []string{title})
	}

	for _, c := range dayColumns {
		for _, side := range sideNames(runs) {
			lines[0] = append(lines[0], c.title+": "+side)
			for i, title := range titles {
				lines[i+1] = append(lines[i+1], dayCell(runs, side, title, c.figures))
			}
		}
	}
	return table(lines, 1)
}

func dayCell(runs []Row, side, title string, figures func(Event) []float64) string {
	var parts []string
	for i := range figures(Event{}) {
		m := metric{of: func(s Sample) (float64, bool) {
			at := slices.IndexFunc(s.Events, func(e Event) bool { return e.Title == title })
			if at < 0 {
				return 0, false
			}
			return figures(s.Events[at])[i], true
		}}
		parts = append(parts, rangeOf(runs, func(r Row) (Spread, bool) { return r.figure(side, m) }))
	}

	if parts[0] == missing {
		return missing
	}
	return strings.Join(parts, " / ")
}
