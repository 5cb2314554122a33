// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"bufio"
	"fmt"

	"gregor/internal/cli/apply/plan"
	"gregor/internal/cli/command"
)

func (a *applier) printPlan(p plan.Plan) error {
	if len(p.Warnings) > 0 {
		fmt.Fprintln(a.Env.Err, p.Warnings.In("warning: "+a.fileName()))
	}
	if a.JSON {
		return nil
	}

	out := bufio.NewWriter(a.Env.Out)
	for _, c := range p.Changes {
		mark := ""
		if c.LosesData {
			mark = " (LOSS OF DATA)"
		}

		fmt.Fprintf(out, "%s %s %s%s\n", c.Action, c.Kind, command.EscapeControls(c.Name), mark)
		for _, detail := range c.Details {
			fmt.Fprintf(out, "  %s\n", command.EscapeControls(detail))
		}
	}
	return out.Flush()
}

// outcome is what --json prints.
type outcome struct {
	Applied bool          `json:"applied"`
	Changes []plan.Change `json:"changes"`
}

func (a *applier) printOutcome(p plan.Plan, applied bool) error {
	result := outcome{applied, append([]plan.Change{}, p.Changes...)}
	if err := a.PrintResult(result, "%s", result); err != nil {
		return err
	}

	if a.check && len(p.Changes) > 0 {
		return command.ExitStatus(1)
	}
	return nil
}

func (o outcome) String() string {
	losses := 0
	for _, c := range o.Changes {
		if c.LosesData {
			losses++
		}
	}

	changes := command.Counted(len(o.Changes), "change", "changes")
	if losses > 0 {
		changes += fmt.Sprintf(", %d with a loss of data", losses)
	}

	switch {
	case len(o.Changes) == 0:
		return "Nothing to change."
	case o.Applied:
		return "Applied " + changes + "."
	}
	return "Planned " + changes + ". Nothing was changed."
}
