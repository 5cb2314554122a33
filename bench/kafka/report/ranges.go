// SPDX-License-Identifier: Apache-2.0

package report

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

const rangesMethod = `A cell has the lowest and the highest of the runs' medians. A pair has Gregor's figure and Kafka's.
A ratio is Gregor divided by Kafka, or by the side that the column names. **With the kernel** is the ratio of machine CPU.
**If Kafka syncs** is the ratio of throughput to ` + "`kafka-flush`" + `. **Floor** is the CPU time of ` + "`floor`" + ` divided by Kafka's.
`

// Ranges renders separate runs as one table for each setup, with a line for each workload. The runs may have different rows and
// sides, but they must be from the same machine and programs.
func Ranges(runs []Results) (string, error) {
	if err := checkAlike(runs); err != nil {
		return "", err
	}

	var all Results
	var b strings.Builder
	b.WriteString("## Method\n\n" + runs[0].Machine + ".\n\n```sh\n")
	for _, run := range runs {
		all.Rows = append(all.Rows, run.Rows...)
		b.WriteString(run.Command + "\n")
	}
	b.WriteString("```\n\n" + rangesMethod)

	for _, setup := range all.setups() {
		fmt.Fprintf(&b, "\n## %s\n", setup.title())
		for _, section := range sections {
			if rows := all.rowsOf(setup, section.kind); len(rows) > 0 {
				fmt.Fprintf(&b, "\n### %s\n\n%s", section.title, rangeTable(rows))
			}
		}
	}
	return b.String(), nil
}

func checkAlike(runs []Results) error {
	if len(runs) == 0 {
		return errors.New("there is no run")
	}

	versions := map[string]string{}
	for _, run := range runs {
		if run.Machine != runs[0].Machine {
			return fmt.Errorf("the runs are from different machines: %s, and %s", runs[0].Machine, run.Machine)
		}
		for _, version := range run.Versions {
			program := version[:max(0, strings.LastIndexByte(version, ' '))] // A product's version is its last word.
			if side, _, isSide := strings.Cut(version, "` is "); isSide {
				program = side
			}
			if earlier, ok := versions[program]; ok && earlier != version {
				return fmt.Errorf("the runs are from different programs: %s, and %s", earlier, version)
			}
			versions[program] = version
		}
	}
	return nil
}

// column makes a cell from the runs of one workload.
type column struct {
	title string
	cell  func(runs []Row) string
}

func rangeColumns(rows []Row) []column {
	kind := rows[0].Kind
	if kind == Start {
		var columns []column
		for _, m := range kind.metrics() {
			columns = append(columns, pairColumn(m))
		}
		return columns
	}

	rate := recordsPerSecond
	if kind == Throughput {
		rate = megabytesPerSecond
	}
	columns := []column{
		ratioColumn("CPU", headline, serverPerGB),
		ratioColumn("With the kernel", headline, machinePerGB),
		ratioColumn("Floor", Comparison{Side: "floor", Against: "kafka"}, serverPerGB),
		ratioColumn("Throughput", headline, recordsPerSecond),
		ratioColumn("If Kafka syncs", Comparison{Side: "gregor", Against: "kafka-flush"}, recordsPerSecond),
		pairColumn(rate), pairColumn(p50), pairColumn(p99), pairColumn(writtenPerByte), pairColumn(operationsPerSecond), pairColumn(memory),
	}

	shown := []string{"kafka", "kafka-flush", "floor"}
	for _, row := range rows {
		for _, c := range row.Comparisons {
			if c.Side != headline.Side || slices.Contains(shown, c.Against) {
				continue
			}
			shown = append(shown, c.Against)
			columns = append(columns,
				ratioColumn("Throughput / "+c.Against, c, recordsPerSecond), ratioColumn("CPU / "+c.Against, c, serverPerGB),
				ratioColumn("p50 / "+c.Against, c, p50), ratioColumn("p99 / "+c.Against, c, p99))
		}
	}
	return columns
}

func ratioColumn(title string, c Comparison, m metric) column {
	return column{title, func(runs []Row) string {
		return rangeOf(runs, func(r Row) (Spread, bool) { return r.ratio(c, m) })
	}}
}

func pairColumn(m metric) column {
	return column{m.title, func(runs []Row) string {
		ours := rangeOf(runs, func(r Row) (Spread, bool) { return r.figure(headline.Side, m) })
		theirs := rangeOf(runs, func(r Row) (Spread, bool) { return r.figure(headline.Against, m) })
		if ours == missing && theirs == missing {
			return missing
		}
		return ours + " / " + theirs
	}}
}

// rangeOf says so if not all runs have the figure.
func rangeOf(runs []Row, figure func(Row) (Spread, bool)) string {
	var medians []float64
	for _, run := range runs {
		if s, ok := figure(run); ok {
			medians = append(medians, s.Median)
		}
	}
	if len(medians) == 0 {
		return missing
	}

	text := number(slices.Min(medians), 2)
	if high := number(slices.Max(medians), 2); high != text {
		text += "–" + high
	}
	if len(medians) < len(runs) {
		text += fmt.Sprintf(" (%d of %d)", len(medians), len(runs))
	}
	return text
}

// rangeTable leaves out the columns that no workload has. What was skipped or has failed is listed below the table.
func rangeTable(rows []Row) string {
	if own := ownTables[rows[0].Kind]; own != nil {
		return own(rows)
	}
	var titles []string
	var notes strings.Builder
	runs := map[string][]Row{}
	for _, row := range rows {
		notes.WriteString(row.notes())
		if row.Skipped != "" {
			continue
		}
		if runs[row.Title] == nil {
			titles = append(titles, row.Title)
		}
		runs[row.Title] = append(runs[row.Title], row)
	}
	if len(titles) == 0 {
		return notes.String()
	}

	lines := [][]string{{"Workload", "Runs"}}
	for _, title := range titles {
		lines = append(lines, []string{title, fmt.Sprint(len(runs[title]))})
	}
	for _, c := range rangeColumns(rows) {
		cells := []string{c.title}
		for _, title := range titles {
			cells = append(cells, c.cell(runs[title]))
		}
		if !slices.ContainsFunc(cells[1:], func(cell string) bool { return cell != missing }) {
			continue
		}
		for i, cell := range cells {
			lines[i] = append(lines[i], cell)
		}
	}
	return table(lines, 1) + notes.String()
}
