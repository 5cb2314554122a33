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

	"gregor/internal/cli/command"
	"gregor/internal/client/aclname"
	"gregor/internal/client/admin"
	"gregor/internal/client/units"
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
func (q *quotaEntity) parts() (out []admin.EntityPart, err error) {
	for _, p := range []struct {
		kind, name string
		byDefault  bool
	}{{admin.QuotaUser, q.user, q.userDefault}, {admin.QuotaClient, q.client, q.clientDefault}, {admin.QuotaIP, q.ip, q.ipDefault}} {
		part := admin.EntityPart{Type: p.kind}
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

func newQuotaRow(q admin.Quota) quotaRow {
	r := quotaRow{Quotas: map[string]float64{}}
	for _, part := range q.Entity {
		name := command.Deref(part.Name)
		switch part.Type {
		case admin.QuotaUser:
			r.User = &name
		case admin.QuotaClient:
			r.Client = &name
		case admin.QuotaIP:
			r.IP = &name
		}
	}
	for _, v := range q.Values {
		r.Quotas[v.Key] = v.Value
	}
	return r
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

// printQuotas prints the quotas of exactly one entity, or with nil those of all.
func printQuotas(ctx context.Context, c *command.Connection, cl *kgo.Client, entity []admin.EntityPart) error {
	quotas, err := admin.DescribeQuotas(ctx, cl, entity)
	if err != nil {
		return err
	}
	all := []quotaRow{}
	for _, q := range quotas {
		all = append(all, newQuotaRow(q))
	}
	slices.SortFunc(all, func(a, b quotaRow) int { return strings.Compare(a.who(), b.who()) })
	var rows [][]any
	for _, r := range all {
		for _, key := range slices.Sorted(maps.Keys(r.Quotas)) {
			rows = append(rows, []any{r.who(), key, strconv.FormatFloat(r.Quotas[key], 'f', -1, 64)})
		}
	}
	return c.PrintTable(all, []string{"for", "quota", "value"}, rows)
}

func quotaList(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "list all quotas", Args: cobra.NoArgs,
		Example: "  gregor quota list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.WithRequests(cmd.Context(), func(ctx context.Context, cl *kgo.Client) error {
				return printQuotas(ctx, c, cl, nil)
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
		Example: "  gregor quota set --user alice producer_byte_rate=1MiB\n  gregor quota set --client-defaults consumer_byte_rate=2097152",
		RunE: func(cmd *cobra.Command, args []string) error {
			set, err := command.ParsePairs(args)
			if err != nil {
				return err
			}
			var values []admin.QuotaValue
			for _, key := range slices.Sorted(maps.Keys(set)) {
				value, err := units.Quota(key, *set[key])
				if err != nil {
					return command.Usage(err)
				}
				values = append(values, admin.QuotaValue{Key: key, Value: value})
			}

			warnOfMistake(c, aclname.CheckQuota(entity.user, entity.client, "--user-defaults"))
			return changeQuotas(cmd.Context(), c, &entity, values, nil)
		},
	}
	entity.addFlags(c, cmd)
	return cmd
}

func quotaRemove(c *command.Connection) *cobra.Command {
	var entity quotaEntity
	cmd := &cobra.Command{
		Use: "remove [QUOTA...]", Aliases: []string{"rm"}, Short: "remove quotas of a user, a client or an address; if you name no quota, remove all of them",
		Args:    cobra.ArbitraryArgs,
		Example: "  gregor quota remove --user alice\n  gregor quota remove --user alice producer_byte_rate",
		RunE: func(cmd *cobra.Command, args []string) error {
			return changeQuotas(cmd.Context(), c, &entity, nil, args)
		},
	}
	entity.addFlags(c, cmd)
	return cmd
}

// changeQuotas makes changes, and prints the quotas that the entity has afterwards. Without changes it
// removes them all.
func changeQuotas(ctx context.Context, c *command.Connection, entity *quotaEntity, set []admin.QuotaValue, remove []string) error {
	parts, err := entity.parts()
	if err != nil {
		return err
	}
	return c.WithRequests(ctx, func(ctx context.Context, cl *kgo.Client) error {
		if len(set) == 0 && len(remove) == 0 {
			have, err := admin.DescribeQuotas(ctx, cl, parts)
			if err != nil {
				return err
			}
			remove = admin.QuotaKeys(have)
			if len(remove) == 0 {
				return errors.New("there are no such quotas (see gregor quota list)")
			}
		}
		if err := admin.AlterQuotas(ctx, cl, parts, set, remove); err != nil {
			return err
		}
		return printQuotas(ctx, c, cl, parts)
	})
}
