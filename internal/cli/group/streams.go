// SPDX-License-Identifier: Apache-2.0

package group

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/bytesize"
	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/streamsapp"
)

func Streams(e *command.Env) *cobra.Command {
	c := &command.Connection{Env: e}
	cmd := c.AddFlags(command.Parent("streams", "list, describe and reset Kafka Streams applications, in Go or Java"))
	cmd.AddCommand(streamsList(c), streamsDescribe(c), streamsReset(c))
	return cmd
}

func streamsList(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "list applications with their lag and the size of their state", Args: cobra.NoArgs,
		Long:    "List streams groups, and the classic groups that have changelog or repartition topics.",
		Example: "  gregor streams list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.WithRequests(cmd.Context(), func(ctx context.Context, cl *kgo.Client) error {
				apps, hidden, err := listApplications(ctx, cl)
				if err != nil {
					return err
				}
				c.NoteMissingCoordinators(ctx, kadm.NewClient(cl), command.OffsetsTopic)
				if hidden > 0 {
					fmt.Fprintf(c.Env.Err, "the list may be incomplete: %s hidden from this user\n", plural.Phrase(hidden, "group is", "groups are"))
				}
				var rows [][]any
				for _, a := range apps {
					if a.Err != nil {
						fmt.Fprintf(c.Env.Err, "%s is shown incompletely: %s\n", command.EscapeControls(a.ID), client.ErrorText(a.Err))
					}
					a.warnOfOffsets(c)
					rows = append(rows, []any{
						command.EscapeControls(a.ID), a.Type, a.State, len(a.Members), notesOf(a.Group).cell(a.Lag),
						knownSize(a.StateBytes),
					})
				}
				return c.PrintTable(apps, []string{"application", "type", "state", "members", "lag", "changelogs"}, rows)
			})
		},
	}
}

func streamsDescribe(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "describe APPLICATION", Aliases: []string{"show"}, Short: "show topology, state sizes, lag and tasks",
		Args: cobra.ExactArgs(1), ValidArgsFunction: c.CompleteGroups,
		Long:    "Show the topics of each subtopology with their lag and size, and the tasks of each member.\nThe size of a store is that of its changelog, for one replica.\nFor a Go application, also show late records, tasks that wait for an upstream task,\nand whether it is safe to go back to Java.",
		Example: "  gregor streams describe word-count",
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.WithRequests(cmd.Context(), func(ctx context.Context, cl *kgo.Client) error {
				a, err := findApplication(ctx, cl, args[0])
				if err != nil {
					return err
				}
				progress, err := streamsapp.ReadProgress(ctx, cl, a.ID, len(a.Members))
				if err != nil {
					return err
				}
				a.Progress = &progress
				if err := printApplication(c, a); err != nil || c.JSON {
					return err
				}
				return printProgress(c, a)
			})
		},
	}
}

func (a *application) warnOfOffsets(c *command.Connection) {
	if a.BeyondEnd > 0 {
		fmt.Fprintf(c.Env.Err, "%s: %s\n", command.EscapeControls(a.ID), beyondEndNote(a.BeyondEnd))
	}
}

func printApplication(c *command.Connection, a *application) error {
	err := c.PrintResult(a, "%s: %s, %s, lag %s, changelogs %s\n",
		command.EscapeControls(a.ID), a.State, plural.Count(len(a.Members), "member"),
		notesOf(a.Group).cell(a.Lag), knownSize(a.StateBytes))
	if err != nil || c.JSON {
		return err
	}
	a.warnOfOffsets(c)
	if a.Inferred {
		fmt.Fprintln(c.Env.Err, inferredNote)
	}
	var topics, members [][]any
	for _, t := range a.Topics {
		row := []any{
			cmp.Or(command.EscapeControls(t.Subtopology), "-"), t.Role, command.EscapeControls(t.Name),
			t.Partitions, t.Lag, knownSize(t.Bytes),
		}
		if t.Partitions == 0 {
			row[3] = "missing"
		}
		if t.Lag < 0 {
			row[4] = "-"
		}
		topics = append(topics, row)
	}
	header := []string{"subtopology", "role", "topic", "partitions", "lag", "size"}
	if err := c.PrintTable(nil, header, topics); err != nil || len(a.Members) == 0 {
		return err
	}
	cell := func(words ...string) string { return cmp.Or(command.EscapeControls(strings.Join(words, " ")), "-") }
	for _, m := range a.Members {
		members = append(members, []any{cell(m.ID), m.Host, cell(m.Endpoint), cell(m.Active...), cell(m.Standby...)})
	}
	fmt.Fprintln(c.Env.Out)
	return c.PrintTable(nil, []string{"member", "host", "endpoint", "active tasks", "standby tasks"}, members)
}

func printProgress(c *command.Connection, a *application) error {
	late := fmt.Sprint(a.LateRecords)
	if a.LateRecords < 0 {
		late = "unknown (only Go applications report them)"
	} else if !a.Complete {
		late = "at least " + late + " (not all tasks have reported)"
	}
	fmt.Fprintf(c.Env.Out, "\nlate records: %s\n", late)
	if answer := a.ExplainGoingBack(len(a.Members)); answer != "" {
		fmt.Fprintf(c.Env.Out, "going back to Java: %s\n", answer)
	}
	if a.GoingBack == streamsapp.Safe && len(a.existing(changelogTopic)) > 0 {
		fmt.Fprintln(c.Env.Out, "  afterwards, subtract 10^15 from any changelog's retention.ms that is above it, or expired windows are never deleted")
	}

	var rows [][]any
	for _, t := range a.Notable() {
		waiting := "-"
		if t.WaitsFor != "" {
			waiting = (time.Duration(t.WaitingMs) * time.Millisecond).Round(time.Second).String()
		}
		rows = append(rows, []any{t.Task, t.LateRecords, cmp.Or(t.WaitsFor, "-"), waiting})
	}
	if rows == nil {
		return nil
	}
	fmt.Fprintln(c.Env.Out)
	return c.PrintTable(nil, []string{"task", "late records", "waits for task", "waiting"}, rows)
}

func knownSize(bytes int64) string {
	if bytes < 0 {
		return "-"
	}
	return bytesize.Text(bytes)
}
