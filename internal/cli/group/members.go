// SPDX-License-Identifier: Apache-2.0

package group

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/client/admin"
)

const forceHelp = "first remove the group's members, for consumers that have stopped or hang without leaving it"

func groupRemoveMember(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "remove-member GROUP MEMBER...", Short: "remove stuck members from a group, so that others get their partitions",
		Args: cobra.MinimumNArgs(2), ValidArgsFunction: c.CompleteGroups,
		Long: "Remove members without waiting for their sessions to expire. MEMBER is a member id, as gregor group show\n" +
			"prints it, or the group.instance.id of a static member. The offsets do not change. A consumer that still runs\n" +
			"joins the group again, so stop it first.",
		Example: "  gregor group remove-member billing billing-2",
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.WithRequests(cmd.Context(), func(ctx context.Context, cl *kgo.Client) error {
				groups, err := admin.DescribeGroups(ctx, cl, args[:1])
				if err != nil {
					return err
				}
				if len(groups) == 0 {
					return fmt.Errorf("there is no group %s (see gregor group list)", args[0])
				}
				g := groups[0]
				if g.Err != nil {
					return g.Err
				}

				members, err := namedMembers(g, args[1:])
				if err != nil {
					return err
				}
				if err := removeMembers(ctx, c, cl, g, members); err != nil {
					return err
				}

				var ids []string
				for _, m := range members {
					ids = append(ids, m.ID)
				}
				result := map[string]any{"group": g.ID, "removed": ids}
				return c.PrintResult(result, "removed %s from %s", plural.Count(len(ids), "member"), g.ID)
			})
		},
	}
}

// namedMembers fails unless each name is the id or the instance id of a member.
func namedMembers(g *admin.Group, names []string) ([]admin.Member, error) {
	isNamed := func(m admin.Member, name string) bool {
		return m.ID == name || (m.InstanceID != nil && *m.InstanceID == name)
	}
	for _, name := range names {
		if slices.ContainsFunc(g.Members, func(m admin.Member) bool { return isNamed(m, name) }) {
			continue
		}

		lines := []string{fmt.Sprintf("%s has no member %s, so nothing was changed; it has %s",
			g.ID, command.EscapeControls(name), plural.Count(len(g.Members), "member"))}
		for _, m := range g.Members {
			lines = append(lines, "  "+memberText(m))
		}
		return nil, errors.New(strings.Join(lines, "\n"))
	}

	return slices.DeleteFunc(slices.Clone(g.Members), func(m admin.Member) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return isNamed(m, name) })
	}), nil
}

func memberText(m admin.Member) string {
	instance := ""
	if m.InstanceID != nil {
		instance = "instance " + *m.InstanceID + ", "
	}
	return command.EscapeControls(fmt.Sprintf("%s (%sclient %s at %s)", m.ID, instance, m.Client, strings.TrimPrefix(m.Host, "/")))
}

// removeMembers names each member as it is removed, so that the output is complete even if a later step fails.
func removeMembers(ctx context.Context, c *command.Connection, cl *kgo.Client, g *admin.Group, members []admin.Member) error {
	for _, m := range members {
		if err := admin.RemoveMember(ctx, cl, g, m); err != nil {
			return fmt.Errorf("cannot remove the member %s: %w", memberText(m), err)
		}
		fmt.Fprintln(c.Env.Err, "removed the member", memberText(m))
	}
	return nil
}
