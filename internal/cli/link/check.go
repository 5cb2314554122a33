// SPDX-License-Identifier: Apache-2.0

package link

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"gregor/internal/base/bytesize"
	"gregor/internal/cli/command"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/linkstatus"
)

func linkCheck(c *command.Connection) *cobra.Command {
	r := linkstatus.Request{Action: linkstatus.Check}
	var excluded exclusions
	cmd := &cobra.Command{
		Use: "check NAME", Short: "show what a new link would copy, and what it would not; it changes nothing", Args: cobra.ExactArgs(1),
		Long: "Show what gregor link create would do with the same flags: the topics with their sizes, the groups,\n" +
			"what is left out and why, the settings that would differ, and missing permissions.\n" +
			"It fails if something that the patterns cover cannot be copied.",
		Example: "  gregor link check old\n  gregor link check old --topics 'orders.*' --schemas --json",
		RunE: func(cmd *cobra.Command, args []string) error {
			return withLink(cmd, c, args[0], func(ctx context.Context, l *linkClient) error { return l.check(ctx, excluded.addTo(r)) })
		},
	}
	addSelectionFlags(cmd, &r, &excluded)
	return cmd
}

func (l *linkClient) check(ctx context.Context, r linkstatus.Request) error {
	resp, err := l.ask(ctx, r)
	if err != nil {
		return err
	}
	if resp.Preview == nil {
		return errors.New("the broker has not checked the link")
	}

	if err := printPreview(l.Connection, resp.Preview); err != nil {
		return err
	}
	if n := len(resp.Preview.Problems); n > 0 {
		return fmt.Errorf("the check has found %s", diagnose.Count(n, "problem"))
	}
	return nil
}

func printPreview(c *command.Connection, p *linkstatus.Preview) error {
	if c.JSON {
		return command.PrintJSON(c.Env.Out, p)
	}
	printLines(c, []string{fmt.Sprintf("Broker %d reaches cluster %s. Every other broker needs the same file.", p.Broker, p.SourceCluster),
		fmt.Sprintf("The link would copy %s and %s. Size of one replica: %s.",
			diagnose.Count(len(p.Topics), "topic"), diagnose.Count(len(p.Groups), "group"), totalSize(p.Topics))})

	var topics, groups, settings [][]any
	for _, t := range p.Topics {
		topics = append(topics, []any{command.EscapeControls(t.Name), t.Partitions, t.Offsets, totalSize([]linkstatus.PreviewTopic{t})})
	}
	for _, id := range p.Groups {
		groups = append(groups, []any{command.EscapeControls(id)})
	}
	for _, d := range p.Settings {
		here := "no such setting"
		if d.Here != nil {
			here = *d.Here
		}
		settings = append(settings, []any{
			command.EscapeControls(d.Key), command.EscapeControls(d.Source), here, command.EscapeControls(diagnose.List(d.Topics)),
		})
	}
	for _, table := range []struct {
		header []string
		rows   [][]any
	}{
		{[]string{"topic", "partitions", "offsets", "size"}, topics},
		{[]string{"group"}, groups},
		{[]string{"setting that differs", "source", "here", "topics"}, settings},
	} {
		if len(table.rows) == 0 {
			continue
		}
		fmt.Fprintln(c.Env.Out)
		if err := c.PrintTable(p, table.header, table.rows); err != nil {
			return err
		}
	}

	lines := []string{""}
	for _, f := range p.LeftOut {
		lines = append(lines, "Left out: "+f.Subject+". "+f.Reason)
	}
	lines = append(lines, p.Notes...)
	for _, f := range p.Problems {
		lines = append(lines, "Problem: "+f.Subject+". "+f.Reason)
	}
	printLines(c, lines)
	return nil
}

func totalSize(topics []linkstatus.PreviewTopic) string {
	var bytes int64
	unknown := 0
	for _, t := range topics {
		bytes += max(t.Bytes, 0)
		if t.Bytes < 0 {
			unknown++
		}
	}

	switch unknown {
	case 0:
		return bytesize.Text(bytes)
	case len(topics):
		return "unknown"
	}
	return bytesize.Text(bytes) + ", and " + diagnose.Count(unknown, "topic") + " of unknown size"
}
