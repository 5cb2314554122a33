// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/aclname"
)

func newACL(e *Env) *cobra.Command {
	c := &command.Connection{Env: e}
	cmd := c.AddFlags(command.Parent("acl", "list, add and remove access control lists: who may do what"))
	cmd.AddCommand(aclList(c), aclAdd(c), aclRemove(c), aclWhy(c), aclWho(c), aclRights(c))
	return cmd
}

var errNoResource = command.Usagef("expected --topic, --group, --connector, --transactional-id or --cluster")

// aclResources are the flags that name resources. A name that ends with * stands for all names that
// begin so.
type aclResources struct {
	topics, groups, txns, connectors []string
	cluster                          bool
}

func (r *aclResources) addFlags(c *command.Connection, cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringArrayVarP(&r.topics, "topic", "t", nil, "topic, or 'orders*' for all whose names begin with orders; may be repeated")
	f.StringArrayVarP(&r.groups, "group", "g", nil, "consumer group, or 'billing*'; may be repeated")
	f.StringArrayVar(&r.txns, "transactional-id", nil, "transactional id, or 'billing*'; may be repeated")
	f.StringArrayVar(&r.connectors, "connector", nil, "connector, or 'billing-*'; may be repeated")
	f.BoolVar(&r.cluster, "cluster", false, "the cluster itself")
	_ = cmd.RegisterFlagCompletionFunc("topic", c.CompleteTopics)
	_ = cmd.RegisterFlagCompletionFunc("group", c.CompleteGroups)
}

func (r *aclResources) list() (out []client.ACLResource) {
	for _, kind := range []struct {
		t     kmsg.ACLResourceType
		names []string
	}{{kmsg.ACLResourceTypeTopic, r.topics}, {kmsg.ACLResourceTypeGroup, r.groups}, {kmsg.ACLResourceTypeTransactionalId, r.txns}} {
		for _, name := range kind.names {
			out = append(out, aclname.Resource(kind.t, name))
		}
	}
	for _, name := range r.connectors {
		out = append(out, aclname.Connector(name))
	}
	if r.cluster {
		out = append(out, aclname.Cluster())
	}
	return out
}

// aclOperations reads operations; all: none means all of them.
func aclOperations(words []string, all bool) (out []kmsg.ACLOperation, err error) {
	for _, w := range words {
		o, err := aclname.Operation(w)
		if err != nil {
			return nil, command.Usage(err)
		}
		out = append(out, o)
	}
	if len(out) == 0 && all {
		out = append(out, kmsg.ACLOperationAny)
	}
	return out, nil
}

type aclRow struct {
	Principal  string `json:"principal"`
	Permission string `json:"permission"`
	Operation  string `json:"operation"`
	Resource   string `json:"resource"`
	Name       string `json:"name"`
	Pattern    string `json:"pattern"`
	Host       string `json:"host"`
}

// printACLs prints entries as a table.
func printACLs(c *command.Connection, acls []client.ACL) error {
	slices.SortFunc(acls, func(a, b client.ACL) int {
		if a.Principal != b.Principal {
			return strings.Compare(a.Principal, b.Principal)
		}
		return client.CompareACLs(a, b)
	})
	list := []aclRow{}
	rows := [][]any{}
	for _, a := range acls {
		r := aclRow{
			Principal: a.Principal, Permission: command.ACLWord(a.Permission.String()),
			Operation: command.ACLWord(client.ACLOperationName(a.Operation)), Resource: command.ACLWord(a.Type.String()), Name: a.Name,
			Pattern: command.ACLWord(a.Pattern.String()), Host: a.Host,
		}
		list = append(list, r)
		name := r.Name
		if a.Pattern == kmsg.ACLResourcePatternTypePrefixed {
			name += "*"
		}
		rows = append(rows, []any{r.Principal, r.Permission, r.Operation, r.Resource, name, r.Host})
	}
	return c.PrintTable(list, []string{"principal", "permission", "operation", "resource", "name", "host"}, rows)
}

func aclList(c *command.Connection) *cobra.Command {
	var resources aclResources
	cmd := &cobra.Command{
		Use: "list [USER]", Aliases: []string{"ls"}, Short: "list all ACLs, or those that apply to the resource of --topic, --group and so on",
		Args: cobra.MaximumNArgs(1), ValidArgsFunction: c.CompleteUsers,
		Example: "  gregor acl list\n  gregor acl list alice\n  gregor acl list --topic orders",
		RunE: func(cmd *cobra.Command, args []string) error {
			filters := []client.ACLFilter{{}}
			if named := resources.list(); len(named) > 0 {
				filters = nil
				for _, r := range named {
					filters = append(filters, client.ACLFilter{Type: r.Type, Name: &r.Name, Pattern: kmsg.ACLResourcePatternTypeMatch})
				}
			}
			return c.WithRequests(cmd.Context(), func(ctx context.Context, cl *kgo.Client) error {
				var all []client.ACL
				for _, f := range filters {
					if len(args) > 0 {
						f.Principal = new(aclname.Principal(args[0]))
					}
					found, err := client.DescribeACLs(ctx, cl, f)
					if err != nil {
						return err
					}
					all = append(all, found...)
				}
				slices.SortFunc(all, client.CompareACLs)
				return printACLs(c, slices.Compact(all))
			})
		},
	}
	resources.addFlags(c, cmd)
	return cmd
}

func aclAdd(c *command.Connection) *cobra.Command {
	var resources aclResources
	var hosts []string
	var deny bool
	cmd := &cobra.Command{
		Use: "add USER OPERATION...", Short: "allow a user operations on topics, groups and so on, or deny them",
		Args: cobra.MinimumNArgs(2),
		Long: "Allow a user operations on resources, or deny them. Reading, writing, deleting and altering\ninclude describing. '*' as the user means everybody.",
		Example: "  gregor acl add alice read --topic 'orders*' --group billing\n  gregor acl add alice write --topic orders --host 10.1.0.0/16\n" +
			"  gregor acl add '*' all --topic secrets --deny",
		RunE: func(cmd *cobra.Command, args []string) error {
			operations, err := aclOperations(args[1:], false)
			if err != nil {
				return err
			}
			permission := kmsg.ACLPermissionTypeAllow
			if deny {
				permission = kmsg.ACLPermissionTypeDeny
			}
			var acls []client.ACL
			for _, r := range resources.list() {
				for _, o := range operations {
					if err := aclname.CheckOperation(r, o); err != nil {
						return command.Usage(err)
					}
					for _, host := range hosts {
						acls = append(acls, client.ACL{
							ACLResource: r, Principal: aclname.Principal(args[0]), Host: host, Operation: o, Permission: permission,
						})
					}
				}
			}
			if len(acls) == 0 {
				return errNoResource
			}

			warnOfMistake(c, aclname.CheckPrincipal(aclname.Principal(args[0])))
			for _, r := range resources.list() {
				warnOfMistake(c, aclname.CheckResource(r))
			}
			for _, host := range hosts {
				warnOfMistake(c, aclname.CheckHost(host))
			}
			return c.WithRequests(cmd.Context(), func(ctx context.Context, cl *kgo.Client) error {
				if err := client.CreateACLs(ctx, cl, acls); err != nil {
					return err
				}
				if deny {
					warnOfSuperUser(ctx, c, cl, acls[0].Principal)
				}
				return printACLs(c, acls)
			})
		},
	}
	resources.addFlags(c, cmd)
	cmd.Flags().BoolVar(&deny, "deny", false, "deny the operations; this wins over all that allow them, but does not bind super users")
	cmd.Flags().StringArrayVar(&hosts, "host", []string{"*"}, "address, or a range of them, from which the entry applies; may be repeated")
	return cmd
}

// warnOfMistake tells of a name that no client or resource may have. The command goes on, as Kafka's tools do.
func warnOfMistake(c *command.Connection, m aclname.Mistake) {
	if m.Text != "" {
		fmt.Fprintln(c.Env.Err, "warning: this may have no effect:", command.EscapeControls(m.Text))
	}
}

// warnOfSuperUser tells if a principal cannot lose a permission.
func warnOfSuperUser(ctx context.Context, c *command.Connection, cl *kgo.Client, principal string) {
	_, policy, _ := aclname.Describe(ctx, cl, client.ACLFilter{Principal: &principal}) // After an error the super users are not known.
	if m := aclname.CheckRestriction(principal, policy); m.Certain {
		fmt.Fprintln(c.Env.Err, "warning: this has no effect:", command.EscapeControls(m.Text))
	}
}

func aclRemove(c *command.Connection) *cobra.Command {
	var resources aclResources
	cmd := &cobra.Command{
		Use: "remove USER [OPERATION...]", Aliases: []string{"rm"}, Short: "remove a user's ACLs for topics, groups and so on",
		Args: cobra.MinimumNArgs(1), ValidArgsFunction: c.CompleteUsers,
		Long:    "Remove the ACLs of a user for exactly the named resources; if you name no operation, remove all of them.\nThe removed entries are printed.",
		Example: "  gregor acl remove alice write --topic 'orders*'\n  gregor acl remove alice --topic orders --group billing",
		RunE: func(cmd *cobra.Command, args []string) error {
			operations, err := aclOperations(args[1:], true)
			if err != nil {
				return err
			}
			var filters []client.ACLFilter
			for _, r := range resources.list() {
				for _, o := range operations {
					filters = append(filters, client.ACLFilter{
						Type: r.Type, Name: &r.Name, Pattern: r.Pattern, Principal: new(aclname.Principal(args[0])), Operation: o,
					})
				}
			}
			if len(filters) == 0 {
				return errNoResource
			}
			return removeACLs(cmd.Context(), c, filters, errors.New("there are no such ACLs (see gregor acl list)"))
		},
	}
	resources.addFlags(c, cmd)
	return cmd
}

// removeACLs removes and prints the entries that filters select, and returns ifNone if there are none.
func removeACLs(ctx context.Context, c *command.Connection, filters []client.ACLFilter, ifNone error) error {
	return c.WithRequests(ctx, func(ctx context.Context, cl *kgo.Client) error {
		gone, err := client.DeleteACLs(ctx, cl, filters)
		if err != nil {
			return err
		}
		if len(gone) == 0 {
			return ifNone
		}
		if i := slices.IndexFunc(gone, func(a client.ACL) bool { return a.Permission == kmsg.ACLPermissionTypeAllow }); i >= 0 {
			warnOfSuperUser(ctx, c, cl, gone[i].Principal)
		}
		return printACLs(c, gone)
	})
}
