// SPDX-License-Identifier: Apache-2.0

package link

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/aclname"
	"gregor/internal/client/admin"
	"gregor/internal/diagnose/linkstatus"
)

func linkCopyAccess(c *command.Connection) *cobra.Command {
	var apply bool
	cmd := &cobra.Command{
		Use: "copy-access NAME", Short: "show the ACLs, roles, quotas and users that only the source has, and add them", Args: cobra.ExactArgs(1),
		Long: "Show what the source has and this cluster lacks. With --apply, add the ACLs (roles are ACLs) and\n" +
			"quotas in your name. Nothing is removed, and a quota that differs stays.\n\n" +
			"ACLs on the cluster are never added, and passwords cannot be read: set those yourself.\n" +
			"ACLs that keep moved clients out of the source are listed, and not added either.",
		Example: "  gregor link copy-access old\n  gregor link copy-access old --apply",
		RunE: func(cmd *cobra.Command, args []string) error {
			return withLink(cmd, c, args[0], func(ctx context.Context, l *linkClient) error { return l.copyAccess(ctx, apply) })
		},
	}
	cmd.Flags().BoolVar(&apply, "apply", false, "add the ACLs and quotas")
	return cmd
}

// accessDifference is what the source of a link has and this cluster lacks.
type accessDifference struct {
	ACLs        []linkstatus.ACL   `json:"acls"`
	Quotas      []linkstatus.Quota `json:"quotas"`
	ClusterACLs []linkstatus.ACL   `json:"cluster_acls"`     // never added
	Fences      []linkstatus.ACL   `json:"fences"`           // never added
	OtherQuotas []linkstatus.Quota `json:"different_quotas"` // have another value here
	Users       []string           `json:"users"`
	Unread      []string           `json:"unread"`
	Applied     bool               `json:"applied"`
}

func compareAccess(source, own *linkstatus.Access, links []linkstatus.Link) *accessDifference {
	d := &accessDifference{}
	for _, what := range source.Unread {
		d.Unread = append(d.Unread, "the source's "+what)
	}
	for _, what := range own.Unread {
		d.Unread = append(d.Unread, "this cluster's "+what)
	}

	have := map[linkstatus.ACL]bool{}
	for _, a := range own.ACLs {
		have[a] = true
	}
	for _, a := range source.ACLs {
		switch {
		case have[a]:
		case kmsg.ACLResourceType(a.Type) == kmsg.ACLResourceTypeCluster:
			d.ClusterACLs = append(d.ClusterACLs, a)
		case isAdvisedFence(a, source.ACLs), shutsOutMovedClients(a, own.ACLs, links):
			d.Fences = append(d.Fences, a)
		default:
			d.ACLs = append(d.ACLs, a)
		}
	}

	limits := map[string]map[string]float64{}
	for _, q := range own.Quotas {
		limits[entityText(q)] = q.Values
	}
	for _, q := range source.Quotas {
		for _, key := range slices.Sorted(maps.Keys(q.Values)) {
			one := linkstatus.Quota{Entity: q.Entity, Values: map[string]float64{key: q.Values[key]}}
			switch value, ok := limits[entityText(q)][key]; {
			case !ok:
				d.Quotas = append(d.Quotas, one)
			case value != q.Values[key]:
				d.OtherQuotas = append(d.OtherQuotas, one)
			}
		}
	}

	d.Users = slices.DeleteFunc(slices.Sorted(slices.Values(source.Users)), func(u string) bool { return slices.Contains(own.Users, u) })
	return d
}

func entityText(q linkstatus.Quota) string {
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(q.Entity)) {
		if name := q.Entity[kind]; name != nil {
			parts = append(parts, fmt.Sprintf("%s %q", kind, *name))
		} else {
			parts = append(parts, "default "+kind)
		}
	}
	return strings.Join(parts, ", ")
}

func clientACL(a linkstatus.ACL) client.ACL {
	return client.ACL{
		ACLResource: client.ACLResource{Type: kmsg.ACLResourceType(a.Type), Name: a.Name, Pattern: kmsg.ACLResourcePatternType(a.Pattern)},
		Principal:   a.Principal, Host: a.Host, Operation: kmsg.ACLOperation(a.Operation), Permission: kmsg.ACLPermissionType(a.Permission),
	}
}

func (l *linkClient) copyAccess(ctx context.Context, apply bool) error {
	resp, err := l.ask(ctx, linkstatus.Request{Action: linkstatus.ReadAccess})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, l.Deadline())
	defer cancel()
	own, err := admin.ReadAccess(ctx, l.client)
	if err != nil {
		return err
	}
	all, err := admin.AskLinks(ctx, l.client, linkstatus.Request{Action: linkstatus.Status})
	if err != nil {
		return err
	}

	d := compareAccess(resp.Access, own, all.Links)
	if apply {
		if err := d.add(ctx, l.client); err != nil {
			return fmt.Errorf("some may have been added, and another run adds the rest: %w", err)
		}
		d.Applied = true
	}
	if l.JSON {
		return command.PrintJSON(l.Env.Out, d)
	}
	printLines(l.Connection, d.lines())
	return nil
}

// add gives permissions last, so that a run that is interrupted leaves nobody without a quota or a denial that the source has.
// The assignments of roles precede them, because a role may have denials.
func (d *accessDifference) add(ctx context.Context, to kmsg.Requestor) error {
	for _, q := range d.Quotas {
		var entity []admin.EntityPart
		for kind, name := range q.Entity {
			entity = append(entity, admin.EntityPart{Type: kind, Name: name})
		}
		for key, value := range q.Values {
			if err := admin.AlterQuotas(ctx, to, entity, []admin.QuotaValue{{Key: key, Value: value}}, nil); err != nil {
				return err
			}
		}
	}

	var denials, assignments, grants []client.ACL
	for _, a := range d.ACLs {
		switch entry := clientACL(a); {
		case entry.Permission == kmsg.ACLPermissionTypeDeny:
			denials = append(denials, entry)
		case aclname.Entry(entry).IsBinding():
			assignments = append(assignments, entry)
		default:
			grants = append(grants, entry)
		}
	}
	const atOnce = 1000
	for some := range slices.Chunk(slices.Concat(denials, assignments, grants), atOnce) {
		if err := client.CreateACLs(ctx, to, some); err != nil {
			return err
		}
	}
	return nil
}

func (d *accessDifference) lines() (lines []string) {
	section := func(title string, items []string) {
		if len(items) == 0 {
			return
		}
		lines = append(lines, title)
		for _, item := range items {
			lines = append(lines, "  "+item)
		}
	}
	title := "Missing here; --apply adds them:"
	if d.Applied {
		title = "Added:"
	}
	section(title, append(aclLines(d.ACLs), quotaLines(d.Quotas)...))
	section("ACLs on the source's cluster, which are never copied; add those that you want with gregor acl:", aclLines(d.ClusterACLs))
	section("ACLs that keep moved clients out of the source, which are not copied; add those that you want with gregor acl:",
		aclLines(d.Fences))
	section("Quotas that have another value here, which stays:", quotaLines(d.OtherQuotas))
	section("Users without a password here; create them with gregor user:", d.Users)
	section("Not compared:", d.Unread)
	if len(lines) == 0 {
		return []string{"This cluster has all ACLs, quotas and users of the source."}
	}
	return lines
}

func aclLines(acls []linkstatus.ACL) (lines []string) {
	for _, entry := range acls {
		a := clientACL(entry)
		lines = append(lines, fmt.Sprintf("%s %s to %s %s %s (%s) from host %s", command.ACLWord(a.Permission.String()), a.Principal,
			command.ACLWord(client.ACLOperationName(a.Operation)), command.ACLWord(a.Type.String()), a.Name,
			command.ACLWord(a.Pattern.String()), a.Host))
	}
	slices.Sort(lines)
	return lines
}

func quotaLines(quotas []linkstatus.Quota) (lines []string) {
	for _, q := range quotas {
		for key, value := range q.Values {
			lines = append(lines, fmt.Sprintf("quota %s=%.10g for %s", key, value, entityText(q)))
		}
	}
	slices.Sort(lines)
	return lines
}
