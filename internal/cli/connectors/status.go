// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/service/connect/rest"
	"gregor/internal/service/connect/tablesink"
)

// causeWidth is how many characters of a failure the table shows.
const causeWidth = 200

func connectStatus(c *workerConnection) *cobra.Command {
	return &cobra.Command{
		Use: "status [CONNECTOR...]", Aliases: []string{"list", "ls"}, ValidArgsFunction: c.completeConnectors,
		Short: "show the state of connectors and tasks, what they wait for and how old their positions are",
		Long: "Show every connector and task of a worker's group. POSITION AGE is the time since a task last\n" +
			"committed its offsets. Failures that the table cuts off follow it in full; Java's stack frames\n" +
			"are shown only for named connectors.\n" +
			"The exit status is 1 if one of those shown has failed, or its Java worker has.",
		Example: "  gregor connect status\n  gregor connect status orders --json\n  gregor connect status --url https://worker1:8083 --profile prod",
		RunE: func(cmd *cobra.Command, names []string) error {
			var all []rest.ConnectorStatus
			err := c.withWorker(func(address string, web *http.Client) (err error) {
				all, err = rest.FetchStatuses(cmd.Context(), web, address)
				return err
			})
			if err != nil {
				return err
			}
			return printConnectors(&c.Connection, all, names)
		},
	}
}

func printConnectors(c *command.Connection, all []rest.ConnectorStatus, names []string) error {
	for _, name := range names {
		if !slices.ContainsFunc(all, func(s rest.ConnectorStatus) bool { return s.Name == name }) {
			return fmt.Errorf("there is no connector %q (see gregor connect status)", name)
		}
	}
	all = slices.DeleteFunc(all, func(s rest.ConnectorStatus) bool { return len(names) > 0 && !slices.Contains(names, s.Name) })
	if len(all) == 0 {
		return c.PrintResult(all, "there are no connectors")
	}

	var rows [][]any
	var details strings.Builder
	failed := false
	for _, s := range all {
		for _, j := range append([]rest.JobStatus{s.Connector}, s.Tasks...) {
			row := connectorRow(s, j)
			rows = append(rows, row)
			failed = failed || j.HasFailed()
			if text := fullDetail(j, len(names) > 0); text != "" {
				fmt.Fprintf(&details, "\n%s, %s:\n%s\n", row[0], row[1], command.WithoutControlCodes(text))
			}
		}
	}

	header := []string{"connector", "part", "state", "worker", "records", "position age", "detail"}
	if err := c.PrintTable(all, header, rows); err != nil {
		return err
	}
	if !c.JSON {
		fmt.Fprint(c.Env.Out, details.String())
	}

	if failed {
		return command.ExitStatus(1)
	}
	return nil
}

// fullDetail returns the texts that do not fit into a row. They keep their lines, because they may have statements to run.
func fullDetail(j rest.JobStatus, named bool) string {
	lines := strings.Split(strings.TrimSpace(j.Trace), "\n")
	if !named {
		lines = slices.DeleteFunc(lines, isStackFrame)
	}
	if !named && len(lines) == 1 && len(lines[0]) <= causeWidth {
		lines = nil
	}

	if j.Progress != nil && strings.Contains(j.Progress.Waiting, "\n") {
		lines = append(lines, j.Progress.Waiting)
	}
	return strings.TrimSpace(strings.Join(lines, "\n"))
}

func isStackFrame(line string) bool {
	return strings.HasPrefix(line, "\tat ") || strings.HasPrefix(line, "\t... ")
}

func connectorRow(s rest.ConnectorStatus, j rest.JobStatus) []any {
	part, records, age := s.Type, "", ""
	if s.Runtime != "" {
		part += " (" + s.Runtime + ")"
	}
	if j.ID != nil {
		part = "task " + strconv.Itoa(*j.ID)
	}
	if p := j.Progress; p != nil {
		records = strconv.FormatInt(p.Records, 10)
		age = "-"
		if p.PositionAgeMs != nil {
			age = (time.Duration(*p.PositionAgeMs) * time.Millisecond).Round(time.Second).String()
		}
	}
	detail := jobDetail(j)
	if j.ID == nil && s.Owner != "" {
		detail = strings.TrimPrefix(detail+"; owner: "+s.Owner, "; ")
	}
	return []any{command.WithoutControlCodes(s.Name), part, j.State, j.WorkerID, records, age, command.WithoutControlCodes(detail)}
}

// jobDetail says in one line why a connector or a task makes no progress.
func jobDetail(j rest.JobStatus) string {
	var notes []string
	p := cmp.Or(j.Progress, &rest.Progress{})
	if cause, _, _ := strings.Cut(j.Trace, "\n"); cause != "" {
		notes = append(notes, fmt.Sprintf("%.*s", causeWidth, cause))
	}
	if j.Warning != "" {
		notes = append(notes, "warning: "+j.Warning)
	}
	if !p.StalledSince.IsZero() {
		notes = append(notes, "stalled since "+p.StalledSince.Local().Format(time.DateTime))
	}
	if p.HasGap {
		notes = append(notes, p.GapNote())
	}
	if p.WithoutSnapshot != "" {
		notes = append(notes, p.SnapshotNote())
	}
	if p.Skipped > 0 {
		notes = append(notes, plural.Count(p.Skipped, "bad record")+" skipped")
	}
	if p.HasSkipped {
		notes = append(notes, "a table lacks bad records that were skipped")
	}
	if p.HasTables {
		notes = append(notes, backlogNote(p))
	}
	if len(p.Overflow) > 0 {
		notes = append(notes, "values in _kafka_overflow: "+p.Overflow.Summary())
	}
	if note := p.PlainTextNote(); note != "" {
		notes = append(notes, note)
	}
	if p.Done {
		notes = append(notes, "finished")
	} else if p.Waiting != "" {
		notes = append(notes, "waiting: "+strings.TrimPrefix(strings.Join(strings.Fields(p.Waiting), " "), "waiting "))
	} else if p.Need != "" { // A paused task has no other reason to wait.
		notes = append(notes, "waiting: an administrator, because "+strings.Join(strings.Fields(p.Need), " "))
	}
	if p.Restarts > 0 {
		notes = append(notes, plural.Count(p.Restarts, "restart"))
	}
	return strings.Join(notes, "; ")
}

func backlogNote(p *rest.Progress) string {
	if p.PendingAgeMs == nil {
		return "oldest record not in the table: unknown"
	}
	if *p.PendingAgeMs == 0 && (p.HasGap || p.HasSkipped || p.WithoutSnapshot != "") {
		return "no record is waiting"
	}
	if *p.PendingAgeMs == 0 && p.IsUnconfirmed {
		return "the table has all records of its topic, but " + tablesink.UnconfirmedNote + "; " + tablesink.UncomparedNote
	}
	if *p.PendingAgeMs == 0 {
		return "the table has all records; " + tablesink.UncomparedNote
	}

	note := "oldest record not in the table: " + (time.Duration(*p.PendingAgeMs) * time.Millisecond).Round(time.Second).String()
	switch {
	case p.Expiring:
		return note + ", and retention will soon delete it"
	case p.Behind:
		return note + ", overdue"
	}
	return note
}
