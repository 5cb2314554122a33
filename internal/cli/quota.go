// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/command"
	"gregor/internal/client"
)

func newQuota(e *Env) *cobra.Command {
	c := &command.Connection{Env: e}
	cmd := c.AddFlags(command.Parent("quota", "list, set and remove quotas of users, clients and addresses"))
	cmd.AddCommand(quotaList(c), quotaSet(c), quotaRemove(c))
	return cmd
}

// quotaEntity are the flags that say whom a quota is for.
type quotaEntity struct {
	user, client, ip                      string
	userDefault, clientDefault, ipDefault bool
}

func (q *quotaEntity) addFlags(c *command.Connection, cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&q.user, "user", "", "a user")
	f.StringVar(&q.client, "client", "", "a client id; with --user, of that user only")
	f.StringVar(&q.ip, "ip", "", "an IP address")
	f.BoolVar(&q.userDefault, "user-defaults", false, "each user without a quota of its own")
	f.BoolVar(&q.clientDefault, "client-defaults", false, "each client id without a quota of its own")
	f.BoolVar(&q.ipDefault, "ip-defaults", false, "each IP address without a quota of its own")
	for _, kind := range []string{"user", "client", "ip"} {
		cmd.MarkFlagsMutuallyExclusive(kind, kind+"-defaults")
	}
	_ = cmd.RegisterFlagCompletionFunc("user", c.CompleteUsers)
}

// parts is the entity as the protocol has it.
func (q *quotaEntity) parts() (out []kmsg.AlterClientQuotasRequestEntryEntity, err error) {
	for _, p := range []struct {
		kind, name string
		byDefault  bool
	}{{"user", q.user, q.userDefault}, {"client-id", q.client, q.clientDefault}, {"ip", q.ip, q.ipDefault}} {
		part := kmsg.AlterClientQuotasRequestEntryEntity{Type: p.kind}
		switch {
		case p.name != "":
			part.Name = &p.name
		case !p.byDefault:
			continue
		}
		out = append(out, part)
	}
	if len(out) == 0 {
		return nil, command.Usagef("expected --user, --client, --ip, --user-defaults, --client-defaults or --ip-defaults")
	}
	return out, nil
}

type quotaRow struct {
	User   *string            `json:"user,omitempty"` // "" is the default
	Client *string            `json:"client,omitempty"`
	IP     *string            `json:"ip,omitempty"`
	Quotas map[string]float64 `json:"quotas"`
}

// quotas asks for the quotas of exactly the entity; nil: for all.
func quotas(ctx context.Context, cl *kgo.Client, entity []kmsg.AlterClientQuotasRequestEntryEntity) (out []quotaRow, err error) {
	req := kmsg.NewPtrDescribeClientQuotasRequest()
	req.Strict = len(entity) > 0
	for _, p := range entity {
		x := kmsg.NewDescribeClientQuotasRequestComponent()
		x.EntityType, x.Match = p.Type, p.Name
		if p.Name == nil {
			x.MatchType = kmsg.QuotasMatchTypeDefault
		}
		req.Components = append(req.Components, x)
	}
	resp, err := req.RequestWith(ctx, cl)
	if err == nil {
		err = client.CodeError(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return nil, err
	}
	for _, e := range resp.Entries {
		r := quotaRow{Quotas: map[string]float64{}}
		for _, p := range e.Entity {
			name := deref(p.Name)
			switch p.Type {
			case "user":
				r.User = &name
			case "client-id":
				r.Client = &name
			case "ip":
				r.IP = &name
			}
		}
		for _, v := range e.Values {
			r.Quotas[v.Key] = v.Value
		}
		out = append(out, r)
	}
	slices.SortFunc(out, func(a, b quotaRow) int { return strings.Compare(a.who(), b.who()) })
	return out, nil
}

func (r quotaRow) who() string {
	var words []string
	for _, p := range []struct {
		kind string
		name *string
	}{{"user", r.User}, {"client", r.Client}, {"ip", r.IP}} {
		switch {
		case p.name == nil:
		case *p.name == "":
			words = append(words, "default "+p.kind)
		default:
			words = append(words, p.kind+" "+*p.name)
		}
	}
	return strings.Join(words, ", ")
}

func printQuotas(c *command.Connection, all []quotaRow) error {
	rows := [][]any{}
	for _, r := range all {
		for _, key := range slices.Sorted(maps.Keys(r.Quotas)) {
			rows = append(rows, []any{r.who(), key, strconv.FormatFloat(r.Quotas[key], 'f', -1, 64)})
		}
	}
	return c.PrintTable(append([]quotaRow{}, all...), []string{"for", "quota", "value"}, rows)
}

func quotaList(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "list all quotas", Args: cobra.NoArgs,
		Example: "  gregor quota list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.WithRequests(cmd.Context(), func(ctx context.Context, cl *kgo.Client) error {
				all, err := quotas(ctx, cl, nil)
				if err != nil {
					return err
				}
				return printQuotas(c, all)
			})
		},
	}
}

func quotaSet(c *command.Connection) *cobra.Command {
	var entity quotaEntity
	cmd := &cobra.Command{
		Use: "set QUOTA=VALUE...", Short: "set quotas of a user, a client or an address", Args: cobra.MinimumNArgs(1),
		Long: `Set quotas. Users and clients have
  producer_byte_rate, consumer_byte_rate   bytes a second, on each broker
  request_percentage                       share of one request thread
  controller_mutation_rate                 partitions created or deleted a second
and IP addresses have
  connection_creation_rate                 new connections a second, on each broker`,
		Example: "  gregor quota set --user alice producer_byte_rate=1048576\n  gregor quota set --client-defaults consumer_byte_rate=2097152",
		RunE: func(cmd *cobra.Command, args []string) error {
			set, err := pairs(args)
			if err != nil {
				return err
			}
			var ops []kmsg.AlterClientQuotasRequestEntryOp
			for _, key := range slices.Sorted(maps.Keys(set)) {
				value, err := strconv.ParseFloat(*set[key], 64)
				if err != nil {
					return command.Usagef("%s=%s: expected a number", key, *set[key])
				}
				ops = append(ops, kmsg.AlterClientQuotasRequestEntryOp{Key: key, Value: value})
			}
			return changeQuotas(cmd.Context(), c, &entity, ops)
		},
	}
	entity.addFlags(c, cmd)
	return cmd
}

func quotaRemove(c *command.Connection) *cobra.Command {
	var entity quotaEntity
	cmd := &cobra.Command{
		Use: "remove [QUOTA...]", Aliases: []string{"rm"}, Short: "remove quotas of a user, a client or an address; without names all of them", Args: cobra.ArbitraryArgs,
		Example: "  gregor quota remove --user alice\n  gregor quota remove --user alice producer_byte_rate",
		RunE: func(cmd *cobra.Command, args []string) error {
			var ops []kmsg.AlterClientQuotasRequestEntryOp
			for _, key := range args {
				ops = append(ops, kmsg.AlterClientQuotasRequestEntryOp{Key: key, Remove: true})
			}
			return changeQuotas(cmd.Context(), c, &entity, ops)
		},
	}
	entity.addFlags(c, cmd)
	return cmd
}

// changeQuotas makes changes, and prints the quotas that the entity has afterwards. Without changes it
// removes them all.
func changeQuotas(ctx context.Context, c *command.Connection, entity *quotaEntity, ops []kmsg.AlterClientQuotasRequestEntryOp) error {
	parts, err := entity.parts()
	if err != nil {
		return err
	}
	return c.WithRequests(ctx, func(ctx context.Context, cl *kgo.Client) error {
		changes := slices.Clone(ops)
		if len(changes) == 0 {
			have, err := quotas(ctx, cl, parts)
			if err != nil {
				return err
			}
			for _, r := range have {
				for key := range r.Quotas {
					changes = append(changes, kmsg.AlterClientQuotasRequestEntryOp{Key: key, Remove: true})
				}
			}
			if len(changes) == 0 {
				return errors.New("there are no such quotas (see gregor quota list)")
			}
		}
		req := kmsg.NewPtrAlterClientQuotasRequest()
		req.Entries = []kmsg.AlterClientQuotasRequestEntry{{Entity: parts, Ops: changes}}
		resp, err := req.RequestWith(ctx, cl)
		if err != nil {
			return err
		}
		for _, e := range resp.Entries {
			if err := client.CodeError(e.ErrorCode, e.ErrorMessage); err != nil {
				return err
			}
		}
		left, err := quotas(ctx, cl, parts)
		if err != nil {
			return err
		}
		return printQuotas(c, left)
	})
}
