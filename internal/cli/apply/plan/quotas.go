// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"maps"
	"slices"
	"strconv"

	"gregor/internal/cli/apply/manifest"
	"gregor/internal/client/aclname"
	"gregor/internal/client/admin"
)

// Limits changes the quota of an entity.
type Limits struct {
	Line   int
	Entity manifest.Entity
	Set    []admin.QuotaValue
	Remove []string
}

func (p *planner) quotas(declared []manifest.Quota) {
	existing := map[manifest.Entity]manifest.Quota{}
	for _, q := range p.state.Quotas {
		existing[q.Entity.Canonical()] = q
	}

	for _, want := range declared {
		have, exists := existing[want.Entity.Canonical()]
		if exists {
			want.Entity = have.Entity // Kafka stores each spelling of an address apart.
		}
		if want.Absent {
			want.Limits = nil
		}

		details := p.limits(want, have.Limits)
		if !want.Absent {
			p.reportMistake(want.Line, quotaMistake(want.Entity), len(details) > 0)
		}
		p.record(want.Entry, exists, Change{Kind: "quota", Name: want.Entity.String(), Details: details})
	}
}

func quotaMistake(e manifest.Entity) aclname.Mistake {
	if e.User == manifest.Default {
		e.User = ""
	}
	return aclname.CheckQuota(e.User, e.Client, manifest.Default)
}

func (p *planner) limits(want manifest.Quota, have map[string]float64) (details []string) {
	number := func(value float64) string { return strconv.FormatFloat(value, 'f', -1, 64) }
	step := Limits{Line: want.Line, Entity: want.Entity}
	for _, name := range slices.Sorted(maps.Keys(want.Limits)) {
		value := want.Limits[name]
		switch old, isSet := have[name]; {
		case !isSet:
			details = append(details, "+ "+name+": "+number(value))
		case old != value:
			details = append(details, "~ "+name+": "+number(old)+" -> "+number(value))
		default:
			continue
		}
		step.Set = append(step.Set, admin.QuotaValue{Key: name, Value: value})
	}

	for _, name := range slices.Sorted(maps.Keys(have)) {
		if _, wanted := want.Limits[name]; !wanted {
			step.Remove = append(step.Remove, name)
			details = append(details, "- "+name+": "+number(have[name]))
		}
	}

	if len(details) > 0 {
		p.Quotas = append(p.Quotas, step)
	}
	return details
}
