// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/client/admin"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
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
		switch flag, name := " --"+strings.TrimSuffix(kind, "-id"), e[kind]; {
		case kind != "user" && kind != "client-id" && kind != "ip", name != nil && *name == "":
			return ""
		case name == nil:
			pattern += flag + "-defaults"
		default:
			pattern, args = pattern+flag+" {}", append(args, *name)
		}
	}
	return diagnose.Command(pattern, append(args, quota)...)
}

type quotaRow struct {
	Key, Who, Quota string
	Value           float64
	Entity          quotaEntity
}

func listQuotas(c *call, _ none) (rows []quotaRow, err error) {
	described, err := c.admin().DescribeClientQuotas(c.ctx, false, nil)
	for _, q := range described {
		entity := quotaEntity{}
		for _, part := range q.Entity {
			entity[part.Type] = part.Name
		}
		for _, v := range q.Values {
			rows = append(rows, quotaRow{entity.String() + " " + v.Key, entity.String(), v.Key, v.Value, entity})
		}
	}
	return rows, err
}

func listThrottled(c *call, _ none) (names []string, err error) {
	s, err := c.snapshotWith(acl.Cluster, acl.Describe, acl.ClusterName)
	if err != nil {
		return nil, err
	}
	for _, b := range s.Brokers {
		names = append(names, b.Throttled...)
	}
	return admin.SortedSet(names), nil
}

// setQuota removes the quota if the value is empty.
func setQuota(c *call, in struct {
	Entity       quotaEntity
	Quota, Value string
}) (*plan, error) {
	value, err := strconv.ParseFloat(strings.TrimSpace(in.Value), 64)
	p := &plan{Summary: fmt.Sprintf("Sets %s to %s for %s, on each broker.", in.Quota, in.Value, in.Entity), Done: "Set the quota."}
	p.Command = in.Entity.command("set", in.Quota+"="+strings.TrimSpace(in.Value))
	if in.Value == "" {
		p = &plan{Summary: fmt.Sprintf("Removes %s for %s.", in.Quota, in.Entity), Command: in.Entity.command("remove", in.Quota), Done: "Removed the quota."}
	} else if err != nil || value <= 0 || math.IsNaN(value) || math.IsInf(value, 0) {
		return nil, invalid("The limit must be a number above 0, without a unit.")
	}
	entry := kadm.AlterClientQuotaEntry{Ops: []kadm.AlterClientQuotaOp{{Key: in.Quota, Value: value, Remove: in.Value == ""}}}
	for kind, name := range in.Entity {
		entry.Entity = append(entry.Entity, kadm.ClientQuotaEntityComponent{Type: kind, Name: name})
	}
	p.apply = func() error {
		altered, err := c.admin().AlterClientQuotas(c.ctx, []kadm.AlterClientQuotaEntry{entry})
		for _, a := range altered {
			err = cmp.Or(err, withMessage(a.Err, a.ErrMessage))
		}
		return err
	}
	return p, nil
}
