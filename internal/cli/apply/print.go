// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"bufio"
	"fmt"
	"io"
	"slices"

	"gregor/internal/base/plural"
	"gregor/internal/cli/apply/plan"
	"gregor/internal/cli/command"
)

func (a *applier) printPlan(p plan.Plan) error {
	for _, line := range slices.Concat(p.Unmet.Lines(a.file.Sources), p.Warnings.Lines(a.file.Sources)) {
		fmt.Fprintln(a.Env.Err, "warning:", line)
	}
	a.warnOfUnreadConnectors(p)
	if a.JSON {
		return nil
	}

	out := bufio.NewWriter(a.Env.Out)
	for _, c := range p.Changes {
		printChange(out, c)
	}
	for _, k := range a.kept {
		fmt.Fprintln(out, command.EscapeControls(fmt.Sprintf("keep %s %s: %s", k.Kind, k.Name, k.Reason)))
	}
	return out.Flush()
}

func printChange(out io.Writer, c plan.Change) {
	mark := ""
	if c.LosesData {
		mark = " (LOSS OF DATA)"
	}

	fmt.Fprintf(out, "%s %s %s%s\n", c.Action, c.Kind, command.EscapeControls(c.Name), mark)
	for _, detail := range c.Details {
		fmt.Fprintf(out, "  %s\n", command.EscapeControls(detail))
	}
	for _, reason := range c.Irreversible {
		fmt.Fprintf(out, "  ! cannot be undone: %s\n", reason)
	}
}

// outcome is what --json prints.
type outcome struct {
	Applied bool            `json:"applied"`
	Changes []locatedChange `json:"changes"`
	Kept    []plan.Kept     `json:"kept,omitempty"`
	Unmet   []string        `json:"not_in_effect,omitempty"`
}

// locatedChange has the line within its file. One that --prune has added has no file, and the line 0.
type locatedChange struct {
	plan.Change
	File string `json:"file,omitempty"`
}

func (a *applier) printOutcome(p plan.Plan, applied bool) error {
	result := outcome{Applied: applied, Changes: []locatedChange{}, Kept: a.kept, Unmet: p.Unmet.Lines(a.file.Sources)}
	for _, c := range p.Changes {
		located := locatedChange{Change: c}
		located.File, located.Line = a.file.Sources.Locate(c.Line)
		result.Changes = append(result.Changes, located)
	}
	if err := a.PrintResult(result, "%s", result); err != nil {
		return err
	}

	if err := a.incompletePruning(); err != nil {
		return err
	}
	if a.check && len(p.Changes)+len(p.Unmet) > 0 {
		return command.ExitStatus(1)
	}
	return nil
}

func (o outcome) String() string {
	unmet := ""
	if len(o.Unmet) > 0 {
		unmet = " " + plural.Phrase(len(o.Unmet), "declaration is", "declarations are") + " not in effect; see the warnings."
	}
	if n := countUndecided(o.Kept); n > 0 {
		unmet += " " + plural.Count(n, "topic") + " could not be pruned."
	}

	switch {
	case len(o.Changes) == 0:
		return "Nothing to change." + unmet
	case o.Applied:
		return "Applied " + o.countChanges() + "." + unmet
	}
	return "Planned " + o.countChanges() + ". Nothing was changed." + unmet
}

func (o outcome) countChanges() string {
	losses, irreversible := 0, 0
	for _, c := range o.Changes {
		if c.LosesData {
			losses++
		}
		if len(c.Irreversible) > 0 {
			irreversible++
		}
	}

	text := plural.Count(len(o.Changes), "change")
	if losses > 0 {
		text += fmt.Sprintf(", %d with a loss of data", losses)
	}
	if irreversible > losses {
		text += fmt.Sprintf("; %d cannot be undone", irreversible)
	}
	return text
}
