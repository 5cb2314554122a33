// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gregor/internal/cli/command"
	"gregor/internal/service/connect/rest"
	"gregor/internal/service/connect/server"
	"gregor/internal/service/connect/store"
	"gregor/internal/service/httpd"
)

func newConnectStatus(e *Env) *cobra.Command {
	c := &command.Connection{Env: e}
	address := ""
	cmd := &cobra.Command{
		Use: "status [CONNECTOR...]", Short: "show the state of connectors and tasks, what they wait for and how old their positions are",
		Long: "Show every connector and task of a worker's group. POSITION AGE is the time since a task last\n" +
			"committed its offsets. Named connectors are shown with the full text of their failures.\n" +
			"The exit status is 1 if one of those shown has failed.",
		Example: "  gregor connect status\n  gregor connect status orders --json\n  gregor connect status --url https://worker1:8083 --profile prod",
		RunE: func(cmd *cobra.Command, names []string) error {
			all, err := connectorStatuses(cmd.Context(), c, cmp.Or(address, os.Getenv("KAFKA_CONNECT_URL"), server.DefaultURL))
			if err != nil {
				return err
			}
			return printConnectors(c, all, names)
		},
	}
	cmd.Flags().StringVar(&address, "url", "", "a worker's REST API; without it $KAFKA_CONNECT_URL or "+server.DefaultURL)
	cmd.Flags().StringVar(&c.File, "client-config", "", "file of Kafka client properties with the user, password and certificates")
	cmd.Flags().StringVar(&c.Profile, "profile", "", "profile that gregor login has saved; without it $KAFKA_PROFILE or the one in use")
	cmd.Flags().BoolVar(&c.JSON, "json", false, "print JSON, for programs")
	return cmd
}

func connectorStatuses(ctx context.Context, c *command.Connection, address string) ([]rest.ConnectorStatus, error) {
	address, client, err := c.ServiceClient(address)
	if err != nil {
		return nil, err
	}
	defer client.CloseIdleConnections()
	all, err := rest.FetchStatuses(ctx, client, address)
	if dial := command.DialError(err); dial != nil {
		return nil, fmt.Errorf("cannot connect to a Connect worker (%w). Is one running (gregor server --with connect), and is this its address (--url)?", dial)
	}
	if refused, ok := errors.AsType[*httpd.Error](err); ok && refused.Status == http.StatusUnauthorized {
		return nil, fmt.Errorf("%w. Name the login with --profile or --client-config", err)
	}
	return all, err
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
				failures = append(failures, fmt.Sprintf("\n%s, %s:\n%s", row[0], row[1], withoutControlCodes(j.Trace)))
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
	return []any{withoutControlCodes(s.Name), part, j.State, j.WorkerID, records, age, withoutControlCodes(jobDetail(j))}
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
		notes = append(notes, counted(p.Restarts, "restart", "restarts"))
	}
	return strings.Join(notes, "; ")
}
