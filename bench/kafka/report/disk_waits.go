// SPDX-License-Identifier: Apache-2.0

package report

import "slices"

var writesPerMegabyte = ofDevice("writes/MB", func(d *Device) (float64, float64) { return d.Writes, d.BytesAppended / 1e6 })

// ownMetrics returns the metrics of a row of the kind DiskWait: the figures that its load reports, or else its throughput and
// what that costs the volume.
func (r Row) ownMetrics() []metric {
	var metrics []metric
	for _, side := range r.Sides {
		if len(side.Rounds) == 0 {
			continue
		}
		for _, f := range side.Rounds[0].Figures {
			metrics = append(metrics, figureTitled(f.Title))
		}
		break
	}
	if len(metrics) == 0 {
		return []metric{writesPerMegabyte, megabytesPerSecond, writtenPerByte, p99}
	}
	return metrics
}

func figureTitled(title string) metric {
	return metric{title: title, of: func(s Sample) (float64, bool) {
		i := slices.IndexFunc(s.Figures, func(f Figure) bool { return f.Title == title })
		if i < 0 {
			return 0, false
		}
		return s.Figures[i].Value, true
	}}
}

// diskWaitTable has a line for each figure of each workload, and a column for each side. Where rows have the same workload,
// they are separate runs, and a cell has the range of their medians.
func diskWaitTable(rows []Row) string {
	sides, notes := sideNames(rows), notesOf(rows)
	if len(sides) == 0 {
		return notes
	}

	lines := [][]string{append([]string{"workload", "figure"}, sides...)}
	for _, runs := range byWorkload(rows) {
		title := runs[0].Title
		for _, m := range runs[0].ownMetrics() {
			line := []string{title, m.title}
			for _, side := range sides {
				line = append(line, rangeOf(runs, func(r Row) (Spread, bool) { return r.figure(side, m) }))
			}
			lines, title = append(lines, line), ""
		}
	}
	return table(lines, 2) + notes
}
