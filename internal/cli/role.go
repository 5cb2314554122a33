// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/aclname"
	"gregor/internal/security/acl"
)

func newRole(e *Env) *cobra.Command {
	c := &command.Connection{Env: e}
	cmd := c.AddFlags(command.Parent("role", "define roles, which are named sets of ACLs, and assign them to users and groups"))
	cmd.AddCommand(roleList(c),
		onRole(aclAdd(c), "grant ROLE OPERATION...", "allow a role operations; the first grant creates the role", "grant billing read --topic 'orders*' --group billing"),
		onRole(aclRemove(c), "revoke ROLE [OPERATION...]", "remove a role's grants for the named resources", "revoke billing --group billing"),
		onRole(roleAssign(c), "assign ROLE USER...", "give a role to users, or to groups of OAuth tokens as Group:NAME", "assign billing alice Group:finance"),
		onRole(roleUnassign(c), "unassign ROLE USER...", "take a role from users or groups", "unassign billing alice"),
		onRole(roleShow(c), "show ROLE", "list the grants and assignments of a role", "show billing"),
		onRole(roleDelete(c), "delete ROLE", "remove the grants and assignments of a role", "delete billing"))
	return cmd
}

// onRole names a command whose first argument is a role, which it gets as a principal.
func onRole(cmd *cobra.Command, use, short, example string) *cobra.Command {
	cmd.Use, cmd.Short, cmd.Example = use, short, "  gregor role "+example
	cmd.Long, cmd.Aliases, cmd.ValidArgsFunction = "", nil, cobra.NoFileCompletions
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		name := strings.TrimPrefix(args[0], acl.RolePrefix)
		if name == "" || strings.Contains(name, "*") {
			return command.Usagef("role %q: expected a name without *", name)
		}
		return run(cmd, append([]string{acl.RolePrefix + name}, args[1:]...))
	}
	return cmd
}

// roleFilters select the grants and the bindings of a role.
func roleFilters(role string) []client.ACLFilter {
	return []client.ACLFilter{{Principal: &role},
		{Type: kmsg.ACLResourceTypeUser, Name: &role, Pattern: kmsg.ACLResourcePatternTypeLiteral, Operation: kmsg.ACLOperationAll}}
}

func noRole(role string) error {
	return fmt.Errorf("there is no role %s (see gregor role list)", strings.TrimPrefix(role, acl.RolePrefix))
}

// roleEntries returns the grants and bindings of a role, or an error if it has none.
func roleEntries(ctx context.Context, cl *kgo.Client, role string) (all []client.ACL, err error) {
	for _, f := range roleFilters(role) {
		found, err := client.DescribeACLs(ctx, cl, f)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	if len(all) == 0 {
		return nil, noRole(role)
	}
	return all, nil
}

type roleRow struct {
	Role       string   `json:"role"`
	Grants     int      `json:"grants"`
	AssignedTo []string `json:"assigned_to"`
}

func roleList(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "list roles and who has them", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.WithRequests(cmd.Context(), func(ctx context.Context, cl *kgo.Client) error {
				all, err := client.DescribeACLs(ctx, cl, client.ACLFilter{})
				if err != nil {
					return err
				}
				roles := map[string]*roleRow{}
				row := func(role string) *roleRow {
					if roles[role] == nil {
						roles[role] = &roleRow{Role: strings.TrimPrefix(role, acl.RolePrefix), AssignedTo: []string{}}
					}
					return roles[role]
				}
				for _, a := range all {
					if strings.HasPrefix(a.Principal, acl.RolePrefix) {
						row(a.Principal).Grants++
					} else if e := aclname.Entry(a); e.IsBinding() && e.Permission == acl.Allow {
						row(a.Name).AssignedTo = append(row(a.Name).AssignedTo, a.Principal)
					}
				}
				list := []*roleRow{}
				rows := [][]any{}
				for _, role := range slices.Sorted(maps.Keys(roles)) {
					r := roles[role]
					slices.Sort(r.AssignedTo)
					r.AssignedTo = slices.Compact(r.AssignedTo)
					list = append(list, r)
					rows = append(rows, []any{r.Role, r.Grants, listOr(r.AssignedTo, "-")})
				}
				return c.PrintTable(list, []string{"role", "grants", "assigned to"}, rows)
			})
		},
	}
}

func roleShow(c *command.Connection) *cobra.Command {
	return &cobra.Command{Args: cobra.ExactArgs(1), RunE: func(cmd *cobra.Command, args []string) error {
		return c.WithRequests(cmd.Context(), func(ctx context.Context, cl *kgo.Client) error {
			all, err := roleEntries(ctx, cl, args[0])
			if err != nil {
				return err
			}
			return printACLs(c, all)
		})
	}}
}

func roleAssign(c *command.Connection) *cobra.Command {
	return &cobra.Command{Args: cobra.MinimumNArgs(2), RunE: func(cmd *cobra.Command, args []string) error {
		var bindings []client.ACL
		for _, user := range args[1:] {
			if user == "" || strings.HasPrefix(user, acl.RolePrefix) {
				return command.Usagef("%q: expected a user or Group:NAME", user)
			}
			warnOfMistake(c, aclname.CheckPrincipal(aclname.Principal(user)))
			bindings = append(bindings, aclname.Binding(args[0], aclname.Principal(user)))
		}
		return c.WithRequests(cmd.Context(), func(ctx context.Context, cl *kgo.Client) error {
			if _, err := roleEntries(ctx, cl, args[0]); err != nil {
				return err
			}
			if err := client.CreateACLs(ctx, cl, bindings); err != nil {
				return err
			}
			return printACLs(c, bindings)
		})
	}}
}

func roleUnassign(c *command.Connection) *cobra.Command {
	return &cobra.Command{Args: cobra.MinimumNArgs(2), RunE: func(cmd *cobra.Command, args []string) error {
		var filters []client.ACLFilter
		for _, user := range args[1:] {
			f := aclname.Binding(args[0], aclname.Principal(user)).Filter()
			f.Host = nil
			filters = append(filters, f)
		}
		return removeACLs(cmd.Context(), c, filters, fmt.Errorf("the role is not assigned to %s (see gregor role list)", strings.Join(args[1:], " or ")))
	}}
}

func roleDelete(c *command.Connection) *cobra.Command {
	return &cobra.Command{Args: cobra.ExactArgs(1), RunE: func(cmd *cobra.Command, args []string) error {
		return removeACLs(cmd.Context(), c, roleFilters(args[0]), noRole(args[0]))
	}}
}
