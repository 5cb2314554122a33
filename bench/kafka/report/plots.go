// SPDX-License-Identifier: Apache-2.0

package report

import (
	"fmt"
	"slices"
	"strings"
)

// Plots returns SVG images by their file names.
func (r Results) Plots() map[string]string {
	plots := map[string]string{}
	for _, setup := range r.setups() {
		for _, c := range r.charts(setup) {
			plots[c.file] = c.svg()
		}
	}
	return plots
}

// charts returns the charts that have something to show.
func (r Results) charts(setup Setup) []chart {
	named := func(name, title string, groups []group) chart {
		file := fmt.Sprintf("%s-%s.svg", name, strings.ReplaceAll(setup.Suffix(), ":", "-"))
		return chart{file: file, title: setup.title() + ": " + title, groups: groups}
	}
	cpu := named("cpu", "Gregor's CPU time divided by Kafka's (lower is better)", cpuRatios(r.rowsOf(setup, Throughput, Latency)))
	cpu.reference = 1
	charts := []chart{
		cpu,
		named("throughput", "MB/s (higher is better)", bySide(r.rowsOf(setup, Throughput), megabytesPerSecond)),
		named("latency", "end-to-end latency in ms (lower is better)", bySide(r.rowsOf(setup, Latency), p50, p99)),
		named("appends", "durable appends a second (higher is better)", bySide(r.rowsOf(setup, Appends), recordsPerSecond)),
	}
	return slices.DeleteFunc(charts, func(c chart) bool { return len(c.groups) == 0 })
}

func cpuRatios(rows []Row) []group {
	var groups []group
	for _, row := range rows {
		servers, ok := row.ratio(headline, serverPerGB)
		if !ok {
			continue
		}
		g := group{label: row.Title, bars: []bar{{"servers' processes", servers}}}
		if machine, ok := row.ratio(headline, machinePerGB); ok {
			g.bars = append(g.bars, bar{"machine less the client", machine})
		}
		groups = append(groups, g)
	}
	return groups
}

func bySide(rows []Row, metrics ...metric) []group {
	var groups []group
	for _, row := range rows {
		for _, m := range metrics {
			g := group{label: row.Title}
			if len(metrics) > 1 {
				g.label += ": " + m.title
			}
			for _, side := range row.Sides {
				if s, ok := row.figure(side.Name, m); ok {
					g.bars = append(g.bars, bar{side.Name, s})
				}
			}
			if len(g.bars) > 0 {
				groups = append(groups, g)
			}
		}
	}
	return groups
}
