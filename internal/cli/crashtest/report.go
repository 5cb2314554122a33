// SPDX-License-Identifier: Apache-2.0

package crashtest

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/schollz/progressbar/v3"

	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/cli/crashtest/verdict"
)

// document is the output of --json.
type document struct {
	Inputs        []inputFile `json:"inputs"`
	InputRecords  int         `json:"input_records"`
	OutputRecords int         `json:"output_records"`
	Groups        []string    `json:"groups"`
	Topics        []string    `json:"topics"`
	Notes         []string    `json:"notes"`
	Scenarios     []result    `json:"scenarios"`
	Summary       string      `json:"summary"`
}

// notes says what limits the comparison or the speed.
func (h *habits) notes() []string {
	notes := append([]string{}, h.reference.Notes()...)
	if h.runsAlone {
		notes = append(notes, "A second copy of the application failed, so the scenarios ran one at a time. It may have a fixed port or folder.")
	}
	return notes
}

func (t *test) print(results []result, summary string) error {
	h := t.habits
	if t.json {
		return command.PrintJSON(t.env.Out, document{
			InputRecords: h.inputRecords, OutputRecords: len(h.output), Groups: h.groups, Topics: append([]string{}, h.topics...),
			Inputs: t.inputFiles, Notes: h.notes(), Scenarios: results, Summary: summary,
		})
	}

	var text strings.Builder
	var outputs []string
	inTopics := len(slices.DeleteFunc(slices.Clone(h.output), verdict.Record.IsLine))
	if inTopics > 0 {
		outputs = append(outputs, plural.Count(inTopics, "record")+" in "+strings.Join(h.topics, ", "))
	}
	if t.result != "" {
		outputs = append(outputs, plural.Count(len(h.output)-inTopics, "line")+" of --result")
	}
	output := strings.Join(outputs, " and ")
	fmt.Fprintf(&text, "Without faults, %d records in %s gave %s.\n", h.inputRecords, strings.Join(t.inputTopics(), ", "), output)
	for _, note := range h.notes() {
		fmt.Fprintln(&text, note)
	}

	fmt.Fprintln(&text)
	for _, r := range results {
		fmt.Fprintf(&text, "%-22s%s\n", r.Scenario, r.headline())
	}
	for _, r := range results {
		r.printFinding(&text)
	}
	fmt.Fprintf(&text, "\n%s\n", summary)
	_, err := io.WriteString(t.env.Out, text.String())
	return err
}

func (r result) headline() string {
	text := string(r.Kind)
	switch {
	case r.Kind == verdict.Lost || r.Kind == verdict.Changed || r.Kind == verdict.Repeated:
		text += " " + r.Detail
	case r.Detail != "":
		text += ": " + r.Detail
	}
	if r.Kind != verdict.Repeated && r.Repeated > 0 {
		text += fmt.Sprintf(", and repeated %d", r.Repeated)
	}
	if r.Exits > 0 {
		text += fmt.Sprintf(" (restarted after %s)", plural.Count(r.Exits, "exit"))
	}
	return text
}

// printFinding prints nothing for a result that needs no attention.
func (r result) printFinding(w io.Writer) {
	if r.Log == "" {
		return
	}
	fmt.Fprintf(w, "\n%s: %s\n", r.Scenario, r.headline())
	for i, step := range r.Story {
		fmt.Fprintf(w, "  %d. %s\n", i+1, step)
	}
	for _, field := range []pair{
		{"First missing:", r.FirstMissing}, {"Expected:", r.Expected}, {"Actual:", r.Actual},
		{"Usual remedy:", r.Remedy}, {"Log:", r.Log}, {"Repeat:", r.Repeat},
	} {
		if field.value != "" {
			fmt.Fprintf(w, "  %-15s%s\n", field.name, field.value)
		}
	}
}

// startProgress returns a line that says what the command is doing, and for how long it has run. Only a terminal shows it.
func startProgress(e *command.Env) *progressbar.ProgressBar {
	return progressbar.NewOptions(-1, progressbar.OptionSetVisibility(e.Terminal), progressbar.OptionSetWriter(command.Unescaped(e.Out)),
		progressbar.OptionSetSpinnerChangeInterval(250*time.Millisecond), progressbar.OptionClearOnFinish())
}
