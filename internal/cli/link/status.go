// SPDX-License-Identifier: Apache-2.0

package link

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/linkstatus"
)

func linkStatus(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "status [NAME]", Aliases: []string{"list", "ls"}, Args: cobra.MaximumNArgs(1),
		Short:   "show the lag of mirrors, and whether producers and groups can move now",
		Example: "  gregor link status\n  gregor link status old --json",
		RunE: func(cmd *cobra.Command, args []string) error {
			return withLink(cmd, c, strings.Join(args, ""), func(ctx context.Context, l *linkClient) error {
				resp, err := l.ask(ctx, linkstatus.Request{Action: linkstatus.Status})
				if err != nil {
					return err
				}
				if len(resp.Links) == 0 {
					return c.PrintResult([]linkstatus.Link{}, "there are no links (see gregor link create)")
				}
				return printLinks(c, resp.Links)
			})
		},
	}
}

func printLinks(c *command.Connection, links []linkstatus.Link) error {
	if c.JSON {
		return command.PrintJSON(c.Env.Out, links)
	}
	for i := range links {
		l := &links[i]
		if i > 0 {
			fmt.Fprintln(c.Env.Out)
		}
		printLines(c, linkHeadline(l))
		if err := printMirrors(c, l.Mirrors); err != nil {
			return err
		}
		if len(l.Groups) > 0 {
			fmt.Fprintln(c.Env.Out)
			if err := printLinkGroups(c, l.Groups); err != nil {
				return err
			}
		}
		if notes := linkNotes(l); len(notes) > 0 {
			fmt.Fprintln(c.Env.Out)
			printLines(c, notes)
		}
	}
	return nil
}

// printLines prints sentences that may contain names from another cluster.
func printLines(c *command.Connection, lines []string) {
	for _, line := range lines {
		fmt.Fprintln(c.Env.Out, command.EscapeControls(line))
	}
}

func linkHeadline(l *linkstatus.Link) []string {
	lines := []string{fmt.Sprintf("Link %s copies from cluster %s.", l.Name, l.SourceCluster)}
	if len(l.ExcludedTopics)+len(l.ExcludedGroups) > 0 {
		lines = append(lines, selectionText(l))
	}
	age := func(t time.Time) string { return diagnose.Duration(max(time.Since(t), 0)) }
	switch {
	case l.Paused:
		lines = append(lines, "It is paused.")
	case l.Unreachable != "" && l.LastContact.IsZero():
		lines = append(lines, "It cannot reach its source: "+l.Unreachable+".")
	case l.Unreachable != "":
		lines = append(lines, "It has not reached its source for "+age(l.LastContact)+": "+l.Unreachable+".")
	case l.OffsetsWait != "":
		lines = append(lines, "Newer offsets of groups wait. "+l.OffsetsWait)
	}
	if !l.OffsetsCopied.IsZero() {
		lines = append(lines, "The offsets of groups are those of "+age(l.OffsetsCopied)+" ago.")
	}
	if len(l.Mirrors) == 0 {
		lines = append(lines, "It has no mirrors. It copies the topics that match "+strings.Join(l.TopicPatterns, " or ")+
			" and that its user may describe in the source.")
	}
	return lines
}

func printMirrors(c *command.Connection, mirrors []linkstatus.Mirror) error {
	if len(mirrors) == 0 {
		return nil
	}
	var rows [][]any
	for _, m := range mirrors {
		records, seconds := "-", "-"
		if m.CurrentLag() >= 0 {
			records = fmt.Sprint(m.Lag)
		}
		if m.LagSeconds >= 0 {
			seconds = fmt.Sprintf("%.1f", m.LagSeconds)
		}
		rows = append(rows, []any{m.Topic, m.State.Words(), m.Partitions, records, seconds, verdictText(m.Safe, m.Advice)})
	}
	fmt.Fprintln(c.Env.Out)
	return c.PrintTable(mirrors, []string{"topic", "state", "partitions", "lag", "seconds", "can producers move?"}, rows)
}

func printLinkGroups(c *command.Connection, groups []linkstatus.Group) error {
	var rows [][]any
	for _, g := range groups {
		verdict := verdictText(g.Safe, g.Advice)
		if g.State == linkstatus.GroupMoved {
			verdict = "It has. " + g.Advice
		}
		rows = append(rows, []any{command.EscapeControls(g.ID), strings.ReplaceAll(string(g.State), "_", " "), verdict})
	}
	return c.PrintTable(groups, []string{"group", "offsets", "can it move?"}, rows)
}

func verdictText(safe bool, advice string) string {
	if safe {
		return "Yes. " + command.EscapeControls(advice)
	}
	return "Not now. " + command.EscapeControls(advice)
}

func linkNotes(l *linkstatus.Link) (notes []string) {
	for _, m := range l.Mirrors {
		if m.LagOutdated {
			notes = append(notes, m.Topic+": its lag is unknown. It was "+plural.Count(m.Lag, "record")+
				" when the source last answered.")
		}
		if m.Evidence != "" {
			notes = append(notes, m.Topic+": "+m.Evidence)
		}
		if len(m.Missed) > 0 {
			notes = append(notes, m.Topic+": the source deleted records before they were copied, within "+linkstatus.RangesText(m.Missed)+".")
		}
		if len(m.UnknownSettings) > 0 {
			notes = append(notes, m.Topic+": these settings are not copied, because this cluster does not accept them: "+
				strings.Join(m.UnknownSettings, ", ")+".")
		}
		for _, t := range m.Aborted {
			notes = append(notes, fmt.Sprintf("%s: the transaction of producer %d from offset %d of partition %d was open, and is aborted.",
				m.Topic, t.Producer, t.First, t.Partition))
		}
	}
	for _, s := range l.Skipped {
		notes = append(notes, "Not copied: "+s.Name+". "+s.Reason)
	}
	return notes
}
