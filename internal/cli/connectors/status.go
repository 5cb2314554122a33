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

	"gregor/internal/cli/command"
	"gregor/internal/service/connect/rest"
	"gregor/internal/service/connect/store"
)

func connectStatus(c *workerConnection) *cobra.Command {
	return &cobra.Command{
		Use: "status [CONNECTOR...]", Aliases: []string{"list", "ls"}, ValidArgsFunction: c.completeConnectors,
		Short: "show the state of connectors and tasks, what they wait for and how old their positions are",
		Long: "Show every connector and task of a worker's group. POSITION AGE is the time since a task last\n" +
			"committed its offsets. Named connectors are shown with the full text of their failures.\n" +
			"The exit status is 1 if one of those shown has failed.",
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
	var failures []string
	for _, s := range all {
		for _, j := range append([]rest.JobStatus{s.Connector}, s.Tasks...) {
			row := connectorRow(s, j)
			rows = append(rows, row)
			if j.State == store.Failed {
				failures = append(failures, fmt.Sprintf("\n%s, %s:\n%s", row[0], row[1], command.WithoutControlCodes(j.Trace)))
			}
		}
	}
	header := []string{"connector", "part", "state", "worker", "records", "position age", "detail"}
	if err := c.PrintTable(all, header, rows); err != nil || len(failures) == 0 {
		return err
	}
	if len(names) > 0 && !c.JSON {
		fmt.Fprintln(c.Env.Out, strings.Join(failures, "\n"))
	}
	return command.ExitStatus(1)
}

func connectorRow(s rest.ConnectorStatus, j rest.JobStatus) []any {
	part, records, age := s.Type, "", ""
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
	return []any{command.WithoutControlCodes(s.Name), part, j.State, j.WorkerID, records, age, command.WithoutControlCodes(jobDetail(j))}
}

// jobDetail says in one line why a connector or a task makes no progress.
func jobDetail(j rest.JobStatus) string {
	var notes []string
	p := cmp.Or(j.Progress, &rest.Progress{})
	if cause, _, _ := strings.Cut(j.Trace, "\n"); cause != "" {
		notes = append(notes, fmt.Sprintf("%.200s", cause))
	}
	if p.Done {
		notes = append(notes, "finished")
	} else if p.Waiting != "" {
		notes = append(notes, "waiting: "+strings.TrimPrefix(strings.Join(strings.Fields(p.Waiting), " "), "waiting "))
	}
	if p.Restarts > 0 {
		notes = append(notes, command.Counted(p.Restarts, "restart", "restarts"))
	}
	return strings.Join(notes, "; ")
}
