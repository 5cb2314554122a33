// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"net/netip"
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

func operationWord(op acl.Operation) string {
	return command.ACLWord(client.ACLOperationName(kmsg.ACLOperation(op)))
}

// withRules calls f with the rules by which a broker decides, and with its entries.
func withRules(ctx context.Context, c *command.Connection, f func(*acl.Rules, []client.ACL) error) error {
	return c.WithRequests(ctx, func(ctx context.Context, cl *kgo.Client) error {
		all, policy, err := aclname.Describe(ctx, cl, client.ACLFilter{})
		if err != nil {
			return err
		}
		if policy == nil {
			policy = &acl.Policy{}
			fmt.Fprintln(c.Env.Err, "note: super.users and allow.everyone.if.no.acl.found are left out; only Gregor's brokers report these settings, and only to users who may alter the cluster")
		}
		if policy.Custom {
			fmt.Fprintln(c.Env.Err, "note: the broker has a custom authorizer, which may decide otherwise")
		}
		var entries []acl.Entry
		for _, a := range all {
			entries = append(entries, aclname.Entry(a))
		}
		return f(acl.NewRules(slices.Values(entries), acl.Options{SuperUsers: policy.SuperUsers, AllowIfNoACL: policy.AllowIfNoACL}), all)
	})
}

// aclClient are the flags that describe a user's connection.
type aclClient struct {
	host   string
	groups []string
}

func (a *aclClient) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&a.host, "host", "", "IP address from which the user connects")
	cmd.Flags().StringArrayVar(&a.groups, "member-of", nil, "group in the user's OAuth token; may be repeated")
}

// withRights calls f with the rights of a user, and with all entries.
func (a *aclClient) withRights(ctx context.Context, c *command.Connection, user string, f func(*acl.Rights, []client.ACL) error) error {
	if _, err := netip.ParseAddr(a.host); a.host != "" && err != nil {
		return command.Usagef("--host %s: expected an IP address", a.host)
	}
	if mistake := aclname.CheckPrincipal(aclname.Principal(user)); mistake.OfType {
		fmt.Fprintln(c.Env.Err, "note:", command.EscapeControls(mistake.Text))
	}

	return withRules(ctx, c, func(rules *acl.Rules, all []client.ACL) error {
		if a.host == "" && slices.ContainsFunc(all, func(e client.ACL) bool { return e.Host != "*" }) {
			fmt.Fprintln(c.Env.Err, "note: entries for particular hosts count only with --host")
		}
		return f(rules.Of(aclname.Principal(user), a.host, a.groups...), all)
	})
}

// question returns the resources and the operation that a question is about.
func (r *aclResources) question(operation string) ([]client.ACLResource, acl.Operation, error) {
	ops, err := aclOperations([]string{operation}, false)
	if err != nil {
		return nil, 0, err
	}
	list := r.list()
	if len(list) == 0 {
		return nil, 0, errNoResource
	}
	for _, x := range list {
		if x.Pattern != kmsg.ACLResourcePatternTypeLiteral || x.Name == "*" || x.Name == "" {
			return nil, 0, command.Usagef("expected the name of one %s, without *", acl.ResourceType(x.Type))
		}
		if err := aclname.CheckOperation(x, ops[0]); err != nil {
			return nil, 0, command.Usage(err)
		}
	}
	return list, acl.Operation(ops[0]), nil
}

// addQuestionFlags is addFlags for commands that take no prefixes.
func (r *aclResources) addQuestionFlags(c *command.Connection, cmd *cobra.Command) {
	r.addFlags(c, cmd)
	for _, name := range []string{"topic", "group", "transactional-id", "connector"} {
		f := cmd.Flags().Lookup(name)
		what, _, _ := strings.Cut(f.Usage, ",")
		f.Usage = what + "; may be repeated"
	}
}

type aclDecision struct {
	Resource string `json:"resource"`
	Name     string `json:"name"`
	Allowed  bool   `json:"allowed"`
	Reason   string `json:"reason"`
	Remedy   string `json:"remedy,omitempty"` // a command that allows it
}

func aclWhy(c *command.Connection) *cobra.Command {
	var resources aclResources
	var from aclClient
	cmd := &cobra.Command{
		Use: "why USER OPERATION", Short: "tell whether a user may do something, and which entry decides", Args: cobra.ExactArgs(2),
		Example: "  gregor acl why alice read --topic orders --group billing\n  gregor acl why alice write --topic orders --host 10.1.2.3 --member-of finance",
		RunE: func(cmd *cobra.Command, args []string) error {
			list, op, err := resources.question(args[1])
			if err != nil {
				return err
			}
			if op == acl.All {
				return command.Usagef("expected one operation; gregor acl rights %s lists all", command.ShellArgument(args[0]))
			}

			return from.withRights(cmd.Context(), c, args[0], func(rights *acl.Rights, _ []client.ACL) error {
				var decisions []aclDecision
				var lines []string
				for _, r := range list {
					why := rights.Why(acl.ResourceType(r.Type), op, r.Name)
					d := aclDecision{Resource: command.ACLWord(r.Type.String()), Name: r.Name, Allowed: why.Allowed, Reason: why.String()}
					if name, ok := aclname.ConnectorOf(r); ok {
						d.Resource, d.Name = "connector", name
					}
					lines = append(lines, fmt.Sprintf("%s %s: %s", d.Resource, d.Name, d.Reason))
					if !why.Allowed && why.Entry == nil {
						d.Remedy = fmt.Sprintf("gregor acl add %s %s --%s", command.ShellArgument(args[0]), operationWord(op), d.Resource)
						if r.Type != kmsg.ACLResourceTypeCluster {
							d.Remedy += " " + command.ShellArgument(d.Name)
						}
						lines = append(lines, "  to allow it: "+d.Remedy)
					}
					decisions = append(decisions, d)
				}
				return c.PrintResult(decisions, "%s", strings.Join(lines, "\n"))
			})
		},
	}

	resources.addQuestionFlags(c, cmd)
	from.addFlags(cmd)
	return cmd
}

type aclHolder struct {
	Resource   string   `json:"resource"`
	Name       string   `json:"name"`
	Principal  string   `json:"principal"`
	Host       string   `json:"host"`
	Operations []string `json:"operations"`
	Through    []string `json:"through"`
}

func aclWho(c *command.Connection) *cobra.Command {
	var resources aclResources
	cmd := &cobra.Command{
		Use: "who [OPERATION]", Short: "list who may do what with a topic, a group and so on", Args: cobra.MaximumNArgs(1),
		Long: "List who may do what with a resource, after roles, wildcards and entries that deny. User:* stands\n" +
			"for all who are not listed. The members of groups are known only to the issuer of their tokens.",
		Example: "  gregor acl who --topic orders\n  gregor acl who alter --cluster",
		RunE: func(cmd *cobra.Command, args []string) error {
			list, only, err := resources.question(append(args, "all")[0])
			if err != nil {
				return err
			}
			return withRules(cmd.Context(), c, func(rules *acl.Rules, _ []client.ACL) error {
				holders := []aclHolder{}
				rows := [][]any{}
				for _, r := range list {
					for _, h := range rules.Who(acl.ResourceType(r.Type), r.Name, only) {
						x := aclHolder{
							Resource: command.ACLWord(r.Type.String()), Name: r.Name, Principal: h.Principal, Host: h.Host,
							Operations: []string{}, Through: append([]string{}, h.Through...),
						}
						for _, op := range h.Operations {
							x.Operations = append(x.Operations, operationWord(op))
						}
						holders = append(holders, x)
						rows = append(rows, []any{
							x.Resource, x.Name, x.Principal, x.Host, listOr(x.Operations, "none"), listOr(x.Through, "-"),
						})
					}
				}
				return c.PrintTable(holders, []string{"resource", "name", "principal", "host", "operations", "through"}, rows)
			})
		},
	}
	resources.addQuestionFlags(c, cmd)
	return cmd
}

func listOr(words []string, none string) string {
	if len(words) == 0 {
		return none
	}
	return strings.Join(words, ",")
}

func aclRights(c *command.Connection) *cobra.Command {
	var from aclClient
	cmd := &cobra.Command{
		Use: "rights USER", Short: "list the ACLs that apply to a user, with those of roles, groups and everybody",
		Args: cobra.ExactArgs(1), ValidArgsFunction: c.CompleteUsers,
		RunE: func(cmd *cobra.Command, args []string) error {
			return from.withRights(cmd.Context(), c, args[0], func(rights *acl.Rights, all []client.ACL) error {
				if rights.Super() {
					fmt.Fprintln(c.Env.Err, "note: the user is in super.users and may do everything")
				}
				applies := map[acl.Entry]bool{}
				for _, e := range rights.Entries() {
					applies[e] = true
				}
				return printACLs(c, slices.DeleteFunc(all, func(a client.ACL) bool { return !applies[aclname.Entry(a)] }))
			})
		},
	}
	from.addFlags(cmd)
	return cmd
}
