// SPDX-License-Identifier: Apache-2.0

package access

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/client/aclname"
	"gregor/internal/client/admin"
	"gregor/internal/client/units"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/route"
)

// quotaEntity has a name for each type, such as "user"; nil stands for the default.
type quotaEntity map[string]*string

func (e quotaEntity) String() string {
	var parts []string
	for _, kind := range slices.Backward(slices.Sorted(maps.Keys(e))) {
		if e[kind] == nil {
			parts = append(parts, "each "+kind)
		} else {
			parts = append(parts, kind+" "+*e[kind])
		}
	}
	return strings.Join(parts, ", ")
}

// command returns one of gregor quota for the entity, or "" if its flags cannot name it.
func (e quotaEntity) command(verb, quota string) string {
	pattern, args := "quota "+verb, []any{}
	for _, kind := range slices.Backward(slices.Sorted(maps.Keys(e))) {
		flag := " --" + strings.TrimSuffix(kind, "-id")
		switch name := e[kind]; {
		case kind != admin.QuotaUser && kind != admin.QuotaClient && kind != admin.QuotaIP, name != nil && *name == "":
			return ""
		case name == nil:
			pattern += flag + "-defaults"
		default:
			pattern += flag + " {}"
			args = append(args, *name)
		}
	}
	return diagnose.Command(pattern, append(args, quota)...)
}

func (e quotaEntity) parts() (parts []admin.EntityPart) {
	for kind, name := range e {
		parts = append(parts, admin.EntityPart{Type: kind, Name: name})
	}
	return parts
}

type quotaRow struct {
	Key, Who, Quota string
	Value           float64
	Entity          quotaEntity
}

func listQuotas(c *route.Call, _ route.None) (rows []quotaRow, err error) {
	quotas, err := admin.DescribeQuotas(c.Ctx, c.Client(), nil)
	if err != nil {
		return nil, err
	}
	for _, q := range quotas {
		entity := quotaEntity{}
		for _, part := range q.Entity {
			entity[part.Type] = part.Name
		}
		who := entity.String()
		for _, v := range q.Values {
			rows = append(rows, quotaRow{Key: who + " " + v.Key, Who: who, Quota: v.Key, Value: v.Value, Entity: entity})
		}
	}
	return rows, nil
}

func listThrottled(c *route.Call, _ route.None) (names []string, err error) {
	s, err := c.ClusterSnapshot()
	if err != nil {
		return nil, err
	}
	for _, b := range s.Brokers {
		names = append(names, b.Throttled...)
	}
	return admin.SortedSet(names), nil
}

// setQuota removes the quota if the value is empty.
func setQuota(c *route.Call, in struct {
	Entity       quotaEntity
	Quota, Value string
}) (*route.Plan, error) {
	if err := c.Need(acl.Cluster, acl.AlterConfigs, acl.ClusterName); err != nil {
		return nil, err
	}
	rows, err := listQuotas(c, route.None{})
	if err != nil {
		return nil, err
	}
	old := ""
	if i := slices.IndexFunc(rows, func(r quotaRow) bool { return r.Quota == in.Quota && r.Entity.equal(in.Entity) }); i >= 0 {
		old = strconv.FormatFloat(rows[i].Value, 'f', -1, 64)
	}
	if in.Value == "" {
		return removeQuota(c, in.Entity, in.Quota, old), nil
	}

	text := strings.TrimSpace(in.Value)
	value, err := units.Quota(in.Quota, text)
	if err != nil || value <= 0 {
		return nil, route.Invalid("The limit must be a number above 0. A rate of bytes may have a unit, such as 10MiB.")
	}
	warning, err := in.Entity.check(c)
	if err != nil {
		return nil, err
	}
	set := []admin.QuotaValue{{Key: in.Quota, Value: value}}
	if err := admin.AlterQuotas(c.Ctx, c.Validator(), in.Entity.parts(), set, nil); err != nil {
		return nil, err
	}

	what := fmt.Sprintf("%s to %s for %s, on each broker.", in.Quota, text, in.Entity)
	p := &route.Plan{
		Summary: "Sets " + what,
		Warning: strings.TrimSpace(warning),
		Command: in.Entity.command("set", in.Quota+"="+text),
		Done:    "Set " + what,
		Apply:   func() error { return admin.AlterQuotas(c.Ctx, c.Client(), in.Entity.parts(), set, nil) },
	}
	if old != "" {
		p.Summary += " The limit is now " + old + "."
	}
	return p, nil
}

// removeQuota takes the present limit, which is empty if there is none.
func removeQuota(c *route.Call, of quotaEntity, quota, limit string) *route.Plan {
	p := &route.Plan{Summary: fmt.Sprintf("There is no %s for %s.", quota, of), Command: of.command("remove", quota)}
	if limit != "" {
		what := fmt.Sprintf("the %s of %s for %s.", quota, limit, of)
		p.Summary, p.Done = "Removes "+what, "Removed "+what
		p.Apply = func() error { return admin.AlterQuotas(c.Ctx, c.Client(), of.parts(), nil, []string{quota}) }
	}
	return p
}

func (e quotaEntity) equal(other quotaEntity) bool {
	return maps.EqualFunc(e, other, func(a, b *string) bool { return a == b || (a != nil && b != nil && *a == *b) })
}

// check applies judge to the names of the entity.
func (e quotaEntity) check(c *route.Call) (warning string, _ error) {
	name := func(kind string) string { return *cmp.Or(e[kind], new("")) }
	mistake := aclname.CheckQuota(name(admin.QuotaUser), name(admin.QuotaClient), "*")
	var policy *acl.Policy
	if mistake.Certain && c.Visible().Cluster {
		_, policy, _ = accessPolicy(c) // Without the policy, the mistake is a warning.
	}
	return judge(policy, mistake)
}
