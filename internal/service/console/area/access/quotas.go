// SPDX-License-Identifier: Apache-2.0

package access

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/client/admin"
	"gregor/internal/client/units"
	"gregor/internal/diagnose"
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
	if in.Value == "" {
		return &route.Plan{
			Summary: fmt.Sprintf("Removes %s for %s.", in.Quota, in.Entity),
			Command: in.Entity.command("remove", in.Quota),
			Done:    "Removed the quota.",
			Apply:   func() error { return admin.AlterQuotas(c.Ctx, c.Client(), in.Entity.parts(), nil, []string{in.Quota}) },
		}, nil
	}
	text := strings.TrimSpace(in.Value)
	value, err := units.Quota(in.Quota, text)
	if err != nil || value <= 0 {
		return nil, route.Invalid("The limit must be a number above 0. A rate of bytes may have a unit, such as 10MiB.")
	}
	set := []admin.QuotaValue{{Key: in.Quota, Value: value}}
	return &route.Plan{
		Summary: fmt.Sprintf("Sets %s to %s for %s, on each broker.", in.Quota, in.Value, in.Entity),
		Command: in.Entity.command("set", in.Quota+"="+text),
		Done:    "Set the quota.",
		Apply:   func() error { return admin.AlterQuotas(c.Ctx, c.Client(), in.Entity.parts(), set, nil) },
	}, nil
}
