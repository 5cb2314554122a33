// SPDX-License-Identifier: Apache-2.0

package report

import (
	"fmt"
	"slices"
	"strings"
)

const method = `The sides take turns, and the client runs on the same machine. A figure is the median of the rounds.
A ratio is the median of the rounds' ratios, followed by the lowest and the highest of them.

- **MB/s** and **s/GB** count the values of the records once, before compression and replication. A GB has 10⁹ bytes.
- **p50, p99, p99.9** are times until the acknowledgement, unless the workload says otherwise. At full speed they are mostly
  time in the producer's buffer. Kafka's tool measures them in whole milliseconds.
- **Server CPU** is the time of the servers' processes on all nodes, up to the end of a ` + "`sync`" + ` after the load.
- **Machine CPU** adds the kernel's threads, which write the page cache to the disk, and all other programs except the client
  and the servers of the other sides.
- **JIT** is the time of the JVM's compiler threads. It is left out of both CPU figures, because it ends in a long-running server.
- **Memory** is the peak resident memory during a round, summed over the nodes. It does not include the page cache.
- On an emulated volume a round lasts at least as long as the volume needs, at its limits, for all that the round writes.
  So **MB/s** are a rate that can be kept up, although the latencies of a server that syncs nothing are those of the page cache.
  **Written** and **read** are the bytes of a node's device for each byte produced, and **operations/s** are those of one device.
  The emulator and the proxies count as the client.
`

// Markdown renders the results as a page, which shows the files of Plots from its own folder.
func (r Results) Markdown() string {
	var b strings.Builder
	fmt.Fprintf(&b, "## Method\n\n%s. %s.\n\n", r.Machine, strings.Join(r.Versions, "; "))
	fmt.Fprintf(&b, "```sh\n%s\n```\n\n", r.Command)
	fmt.Fprintf(&b, "Rounds for each side: %d, of about %g s (half as long for `kafka-flush`). ", r.Rounds, r.RoundSeconds)
	b.WriteString("A workload with a length of its own has a third of the rounds.\n" + method)
	b.WriteString("\n## Workloads\n\n" + r.workloads())
	for _, setup := range r.setups() {
		fmt.Fprintf(&b, "\n## %s\n", setup.title())
		for _, c := range r.charts(setup) {
			fmt.Fprintf(&b, "\n![%s](%s)\n", c.title, c.file)
		}
		b.WriteString(summary(r.rowsOf(setup, Throughput, Latency)))
		for _, section := range sections {
			if rows := r.rowsOf(setup, section.kind); len(rows) > 0 {
				fmt.Fprintf(&b, "\n### %s\n\n%s", section.title, Table(rows...))
			}
		}
	}
	return b.String()
}

var sections = []struct {
	kind  Kind
	title string
}{
	{Throughput, "Throughput"}, {Latency, "End-to-end latency"}, {Appends, "Durable appends"}, {Start, "Start"},
	{DiskWait, "Waiting for the disk"}, {Day, "A working day"},
}

// headline is the comparison of the summary and of the plot of CPU time.
var headline = Comparison{Side: "gregor", Against: "kafka"}

func (s Setup) title() string {
	title := fmt.Sprintf("%d nodes, replication factor %d", s.Nodes, s.Nodes)
	if s.Nodes == 1 {
		title = "One node"
	}
	if s.Zones {
		title += ", 1 ms apart"
	}
	if s.Volume != "" {
		title += ", " + s.Volume
	}
	return title
}

func (r Results) workloads() string {
	lines := [][]string{{"workload", "what it does"}}
	for _, row := range r.Rows {
		if !slices.ContainsFunc(lines, func(line []string) bool { return line[0] == row.Title }) {
			lines = append(lines, []string{row.Title, row.Description})
		}
	}
	return table(lines, 2)
}

func summary(rows []Row) string {
	lines := [][]string{{"workload", "throughput", "p50", "p99", "server CPU", "machine CPU", "memory"}}
	for _, row := range rows {
		if _, ok := row.ratio(headline, recordsPerSecond); ok {
			metrics := []metric{recordsPerSecond, p50, p99, serverPerGB, machinePerGB, memory}
			lines = append(lines, append([]string{row.Title}, ratioCells(row, headline, metrics)...))
		}
	}
	if len(lines) == 1 {
		return ""
	}
	return "\n### Gregor divided by Kafka\n\n" + table(lines, 1)
}

// ownTables renders the kinds whose figures are not the usual metrics. These tables also show separate runs.
var ownTables = map[Kind]func([]Row) string{DiskWait: diskWaitTable, Day: dayTables}

// Table renders rows of one kind. What was skipped or has failed is listed below the table.
func Table(rows ...Row) string {
	if own := ownTables[rows[0].Kind]; own != nil {
		return own(rows)
	}
	metrics := rows[0].Kind.metrics()
	if rows[0].Volume != "" && rows[0].Kind != Start {
		metrics = append(metrics, writtenPerByte, readPerByte, deviceMegabytesPerSecond, operationsPerSecond)
	}
	header := []string{"workload", "side"}
	for _, m := range metrics {
		header = append(header, m.title)
	}
	lines := [][]string{header}
	var notes strings.Builder
	for _, row := range rows {
		notes.WriteString(row.notes())
		title := row.Title
		for _, side := range row.Sides {
			lines = append(lines, append([]string{title, side.Name}, figureCells(row, side.Name, metrics)...))
			title = ""
		}
		for _, c := range row.Comparisons {
			lines = append(lines, append([]string{"", "*" + c.Side + " / " + c.Against + "*"}, ratioCells(row, c, metrics)...))
		}
	}
	if len(lines) == 1 {
		return notes.String()
	}
	return table(lines, 2) + notes.String()
}

// notes has a paragraph for what was skipped or has failed.
func (r Row) notes() string {
	var b strings.Builder
	if r.Skipped != "" {
		fmt.Fprintf(&b, "\n%s: not run, because %s.\n", r.Title, firstLine(r.Skipped))
	}
	for _, side := range r.Sides {
		if side.Failure != "" {
			fmt.Fprintf(&b, "\n%s: **%s has failed**: %s\n", r.Title, side.Name, firstLine(side.Failure))
		}
	}
	return b.String()
}

func notesOf(rows []Row) string {
	var b strings.Builder
	for _, row := range rows {
		b.WriteString(row.notes())
	}
	return b.String()
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return line
}

const missing = "–"

func figureCells(row Row, side string, metrics []metric) []string {
	cells := slices.Repeat([]string{missing}, len(metrics))
	for i, m := range metrics {
		if s, ok := row.figure(side, m); ok {
			cells[i] = number(s.Median, 3)
		}
	}
	return cells
}

func ratioCells(row Row, c Comparison, metrics []metric) []string {
	cells := slices.Repeat([]string{missing}, len(metrics))
	for i, m := range metrics {
		s, ok := row.ratio(c, m)
		if !ok || m.noRatio {
			continue
		}
		cells[i] = "**" + ratioText(s.Median) + "**"
		if low, high := ratioText(s.Low), ratioText(s.High); low != high {
			cells[i] += " (" + low + "–" + high + ")"
		}
	}
	return cells
}

// table aligns all but the first textColumns to the right. The first line is the header.
func table(lines [][]string, textColumns int) string {
	var b strings.Builder
	for i, line := range lines {
		for _, cell := range line {
			b.WriteString("| " + strings.ReplaceAll(cell, "|", `\|`) + " ")
		}
		b.WriteString("|\n")
		if i == 0 {
			b.WriteString(strings.Repeat("|---", textColumns) + strings.Repeat("|--:", len(line)-textColumns) + "|\n")
		}
	}
	return b.String()
}
