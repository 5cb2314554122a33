// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/broker/meta"
	"gregor/internal/protocol/apierror"
)

// ClientQuotas serves DescribeClientQuotas (key 48) and AlterClientQuotas (49), in versions 0 and
// 1. Version 1 is flexible.
type ClientQuotas struct {
	Images     api.Images
	Controller api.Controller
}

// Routes returns the routes of the requests that this family serves.
func (f *ClientQuotas) Routes() []api.Route {
	return []api.Route{
		api.On(kmsg.DescribeClientQuotas, 0, 1, f.describe),
		api.On(kmsg.AlterClientQuotas, 0, 1, f.alter),
	}
}

func (f *ClientQuotas) describe(_ context.Context, _ *api.Call, req *kmsg.DescribeClientQuotasRequest) (kmsg.Response, error) {
	img := f.Images.Image()
	if err := checkQuotaFilter(req.Components); err != nil {
		return nil, err
	}
	resp := kmsg.NewPtrDescribeClientQuotasResponse()
	resp.ErrorMessage, resp.Entries = new(string), []kmsg.DescribeClientQuotasResponseEntry{} // Null entries would mean an error.
	for entity, quotas := range img.Quotas() {
		parts := map[string]*string{}
		for kind, name := range entity.Each() {
			parts[kind] = name
		}
		if !matchesQuota(req, parts) {
			continue
		}
		e := kmsg.NewDescribeClientQuotasResponseEntry()
		for kind, name := range entity.Each() {
			p := kmsg.NewDescribeClientQuotasResponseEntryEntity()
			p.Type, p.Name = kind, name
			e.Entity = append(e.Entity, p)
		}
		for _, key := range slices.Sorted(maps.Keys(quotas)) {
			v := kmsg.NewDescribeClientQuotasResponseEntryValue()
			v.Key, v.Value = key, quotas[key]
			e.Values = append(e.Values, v)
		}
		resp.Entries = append(resp.Entries, e)
	}
	return resp, nil
}

// matchesQuota reports whether an entity has all parts of the filter, and, if the filter is strict,
// no other parts.
func matchesQuota(req *kmsg.DescribeClientQuotasRequest, parts map[string]*string) bool {
	if req.Strict && len(parts) != len(req.Components) {
		return false
	}
	for _, c := range req.Components {
		name, ok := parts[c.EntityType]
		switch {
		case !ok:
			return false
		case c.MatchType == kmsg.QuotasMatchTypeExact && (name == nil || *name != *c.Match):
			return false
		case c.MatchType == kmsg.QuotasMatchTypeDefault && name != nil:
			return false
		}
	}
	return true
}

func checkQuotaFilter(components []kmsg.DescribeClientQuotasRequestComponent) error {
	refuse := func(format string, args ...any) error { return apierror.New(kerr.InvalidRequest, format, args...) }
	var e meta.QuotaEntity
	seen := map[string]bool{}
	for _, c := range components {
		switch {
		case c.EntityType == "":
			return refuse("Invalid empty entity type.")
		case seen[c.EntityType]:
			return refuse("Entity type %s cannot appear more than once in the filter.", c.EntityType)
		case !e.Set(c.EntityType, nil):
			return apierror.New(kerr.UnsupportedVersion, "Unsupported entity type %s", c.EntityType)
		}
		seen[c.EntityType] = true
		switch c.MatchType {
		case kmsg.QuotasMatchTypeExact:
			if c.Match == nil {
				return refuse("Request specified MATCH_TYPE_EXACT, but set match string to null.")
			}
		case kmsg.QuotasMatchTypeDefault:
			if c.Match != nil {
				return refuse("Request specified MATCH_TYPE_DEFAULT, but also specified a match string.")
			}
		case kmsg.QuotasMatchTypeAny:
			if c.Match != nil {
				return refuse("Request specified MATCH_TYPE_SPECIFIED, but also specified a match string.")
			}
		default:
			return refuse("Unknown match type %d", c.MatchType)
		}
	}
	if e.Parts&meta.QuotaDefaultIP != 0 && e.Parts != meta.QuotaDefaultIP {
		return refuse("Invalid entity filter component combination. IP filter component should not be used with user or clientId filter component.")
	}
	return nil
}

func (f *ClientQuotas) alter(ctx context.Context, _ *api.Call, req *kmsg.AlterClientQuotasRequest) (kmsg.Response, error) {
	resp, err := f.Controller.Do(ctx, req)
	if err == nil || ctx.Err() != nil {
		return resp, err
	}
	refused := kmsg.NewPtrAlterClientQuotasResponse()
	for _, entry := range req.Entries {
		r := kmsg.NewAlterClientQuotasResponseEntry()
		r.ErrorCode, r.ErrorMessage = apierror.Answer(err)
		for _, part := range entry.Entity {
			p := kmsg.NewAlterClientQuotasResponseEntryEntity()
			p.Type, p.Name = part.Type, part.Name
			r.Entity = append(r.Entity, p)
		}
		refused.Entries = append(refused.Entries, r)
	}
	return refused, nil
}
