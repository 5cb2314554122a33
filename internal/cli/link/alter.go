// SPDX-License-Identifier: Apache-2.0

package link

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gregor/internal/cli/command"
	"gregor/internal/diagnose/linkstatus"
)

// exclusions are the patterns for what a link leaves out.
type exclusions struct{ topics, groups []string }

func (e *exclusions) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&e.topics, "exclude", nil, "a pattern for topics to leave out; may be repeated")
	cmd.Flags().StringArrayVar(&e.groups, "exclude-groups", nil, "a pattern for groups to leave out; may be repeated")
}

func (e *exclusions) addTo(r linkstatus.Request) linkstatus.Request {
	r.Topics = linkstatus.JoinPatterns(r.Topics, e.topics)
	r.Groups = linkstatus.JoinPatterns(r.Groups, e.groups)
	return r
}

// alteration is a change of what a link copies. Fields that are nil change nothing.
type alteration struct {
	topics, groups []string
	added, removed exclusions
	schemas        *bool
}

func linkAlter(c *command.Connection) *cobra.Command {
	var a alteration
	var schemas bool
	cmd := &cobra.Command{
		Use: "alter NAME", Short: "change which topics and groups a link copies", Args: cobra.ExactArgs(1),
		Long: "--topics and --groups replace the link's patterns. --exclude and --exclude-groups add to its\n" +
			"exclusions. A mirror that no longer matches is copied until you promote or delete it.",
		Example: "  gregor link alter old --exclude 'tmp-.*'\n  gregor link alter old --topics 'orders.*' --topics payments --schemas",
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("schemas") {
				a.schemas = &schemas
			}
			patterns := slices.Concat(a.topics, a.groups, a.added.topics, a.added.groups, a.removed.topics, a.removed.groups)
			if len(patterns) == 0 && a.schemas == nil {
				return errors.New("name a change, such as --topics or --exclude")
			}
			return withLink(cmd, c, args[0], func(ctx context.Context, l *linkClient) error { return l.alter(ctx, &a) })
		},
	}
	cmd.Flags().StringArrayVar(&a.topics, "topics", nil, "a pattern for the topics to copy; may be repeated")
	cmd.Flags().StringArrayVar(&a.groups, "groups", nil, "a pattern for the groups to copy; may be repeated")
	a.added.addFlags(cmd)
	cmd.Flags().StringArrayVar(&a.removed.topics, "remove-exclude", nil, "a pattern of --exclude to remove; may be repeated")
	cmd.Flags().StringArrayVar(&a.removed.groups, "remove-exclude-groups", nil, "a pattern of --exclude-groups to remove; may be repeated")
	cmd.Flags().BoolVar(&schemas, "schemas", false, "also copy the schema registry's topic")
	return cmd
}

func (l *linkClient) alter(ctx context.Context, a *alteration) error {
	before, err := l.askOne(ctx, linkstatus.Request{Action: linkstatus.Mirrors})
	if err != nil {
		return err
	}
	r, err := a.request(before)
	if err != nil {
		return err
	}

	after, err := l.askOne(ctx, r)
	if err != nil {
		return err
	}
	return l.PrintResult(after, "altered link %s. %s Its present mirrors stay until you promote or delete them.",
		l.name, command.EscapeControls(selectionText(after)))
}

func (a *alteration) request(l *linkstatus.Link) (r linkstatus.Request, err error) {
	r = linkstatus.Request{Action: linkstatus.Alter, Topics: l.TopicPatterns, Groups: l.GroupPatterns, Schemas: l.Schemas}
	if a.topics != nil {
		r.Topics = a.topics
	}
	if a.groups != nil {
		r.Groups = a.groups
	}
	if a.schemas != nil {
		r.Schemas = *a.schemas
	}

	var excluded exclusions
	excluded.topics, err = changeExclusions(l.ExcludedTopics, a.added.topics, a.removed.topics)
	if err != nil {
		return r, err
	}
	excluded.groups, err = changeExclusions(l.ExcludedGroups, a.added.groups, a.removed.groups)
	return excluded.addTo(r), err
}

func changeExclusions(present, added, removed []string) ([]string, error) {
	for _, pattern := range removed {
		if !slices.Contains(present, pattern) {
			return nil, fmt.Errorf("%q is not among the link's exclusions %q", pattern, present)
		}
	}

	all := slices.DeleteFunc(slices.Concat(present, added), func(pattern string) bool { return slices.Contains(removed, pattern) })
	slices.Sort(all)
	return slices.Compact(all), nil
}

func selectionText(l *linkstatus.Link) string {
	text := func(included, excluded []string) string {
		if len(excluded) == 0 {
			return strings.Join(included, " or ")
		}
		return strings.Join(included, " or ") + " except " + strings.Join(excluded, " or ")
	}
	return "It covers topics (" + text(l.TopicPatterns, l.ExcludedTopics) + ") and groups (" + text(l.GroupPatterns, l.ExcludedGroups) + ")."
}
