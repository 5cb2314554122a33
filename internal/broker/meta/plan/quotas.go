// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"math"
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
)

// quotaLimit is the range of the values of a quota.
type quotaLimit struct {
	max   float64 // 0: none
	whole string  // the type in Kafka's message, for whole numbers
}

var (
	clientQuotas = map[string]quotaLimit{
		"producer_byte_rate":       {math.MaxInt64, "a LONG"},
		"consumer_byte_rate":       {math.MaxInt64, "a LONG"},
		"request_percentage":       {},
		"controller_mutation_rate": {},
	}
	ipQuotas = map[string]quotaLimit{"connection_creation_rate": {math.MaxInt32, "an INT"}}
)

// AlterClientQuotas decides on an AlterClientQuotas request, whose entities are independent of each
// other.
func AlterClientQuotas(img *meta.Image, req *kmsg.AlterClientQuotasRequest) ([]meta.Record, *kmsg.AlterClientQuotasResponse, error) {
	resp := req.ResponseKind().(*kmsg.AlterClientQuotasResponse)
	var records []meta.Record
	for _, n := range uniqueNames(req.Entries, func(e kmsg.AlterClientQuotasRequestEntry) string { return quotaEntityText(e.Entity) }) {
		entry := &req.Entries[n.at]
		made, err := alterQuotas(img, entry)
		if n.count > 1 || repeatsKey(entry.Ops) {
			// Differs from Kafka, which reports this error but applies the first of the entries.
			made, err = nil, fail(kerr.InvalidRequest, "Ignoring duplicate entity %s", n.name)
		}
		records = append(records, made...)
		r := kmsg.NewAlterClientQuotasResponseEntry()
		r.ErrorCode, r.ErrorMessage = answer(err)
		for _, part := range quotaEntityParts(entry.Entity) {
			c := kmsg.NewAlterClientQuotasResponseEntryEntity()
			c.Type, c.Name = part.Type, part.Name
			r.Entity = append(r.Entity, c)
		}
		resp.Entries = append(resp.Entries, r)
	}
	if len(records) > maxRecords {
		return nil, nil, fail(kerr.PolicyViolation, "Unable to perform excessively large batch operation.")
	}
	if req.ValidateOnly {
		records = nil
	}
	return records, resp, nil
}

func repeatsKey(ops []kmsg.AlterClientQuotasRequestEntryOp) bool {
	seen := make(map[string]bool, len(ops))
	for _, o := range ops {
		if seen[o.Key] {
			return true
		}
		seen[o.Key] = true
	}
	return false
}

// quotaEntityParts are the parts of an entity by type. As in Kafka, the last of a type counts.
func quotaEntityParts(parts []kmsg.AlterClientQuotasRequestEntryEntity) []kmsg.AlterClientQuotasRequestEntryEntity {
	var out []kmsg.AlterClientQuotasRequestEntryEntity
	for _, p := range parts {
		if i := slices.IndexFunc(out, func(o kmsg.AlterClientQuotasRequestEntryEntity) bool { return o.Type == p.Type }); i >= 0 {
			out[i] = p
		} else {
			out = append(out, p)
		}
	}
	slices.SortFunc(out, func(a, b kmsg.AlterClientQuotasRequestEntryEntity) int { return strings.Compare(a.Type, b.Type) })
	return out
}

// quotaEntityText is the entity as Kafka's messages have it.
func quotaEntityText(parts []kmsg.AlterClientQuotasRequestEntryEntity) string {
	var texts []string
	for _, p := range quotaEntityParts(parts) {
		name := "null"
		if p.Name != nil {
			name = *p.Name
		}
		texts = append(texts, p.Type+"="+name)
	}
	return "ClientQuotaEntity(entries={" + strings.Join(texts, ", ") + "})"
}

func alterQuotas(img *meta.Image, entry *kmsg.AlterClientQuotasRequestEntry) ([]meta.Record, error) {
	entity, err := quotaEntity(quotaEntityParts(entry.Entity))
	if err != nil {
		return nil, err
	}
	limits := clientQuotas
	if entity.Parts&(meta.QuotaIP|meta.QuotaDefaultIP) != 0 {
		limits = ipQuotas
	}
	old := img.QuotasOf(entity)
	var records []meta.Record
	for _, o := range entry.Ops {
		current, set := old[o.Key]
		if o.Remove {
			if set {
				records = append(records, meta.QuotaRecord{QuotaEntity: entity, Key: o.Key})
			}
			continue
		}
		if err := checkQuota(limits, o.Key, o.Value); err != nil {
			return nil, err
		}
		if !set || current != o.Value {
			records = append(records, meta.QuotaRecord{QuotaEntity: entity, Key: o.Key, Value: &o.Value})
		}
	}
	return records, nil
}

func quotaEntity(parts []kmsg.AlterClientQuotasRequestEntryEntity) (e meta.QuotaEntity, err error) {
	refuse := func(format string, args ...any) error { return fail(kerr.InvalidRequest, format, args...) }
	for _, p := range parts {
		if !e.Set(p.Type, p.Name) {
			return e, refuse("Unhandled client quota entity type: %s", p.Type)
		}
		if p.Name != nil && *p.Name == "" {
			return e, refuse("Empty %s not supported", p.Type)
		}
	}
	const ip = meta.QuotaIP | meta.QuotaDefaultIP
	switch {
	case e.Parts == 0:
		return e, refuse("Invalid empty client quota entity")
	case e.Parts&ip != 0 && e.Parts&^ip != 0:
		return e, refuse("Invalid quota entity combination, IP entity should not be combined with User or ClientId")
	case e.Parts&meta.QuotaIP != 0:
		// Differs from Kafka, which looks host names up each time it needs their address.
		if _, err := netip.ParseAddr(e.IP); err != nil {
			return e, refuse("%s is not a valid IP address.", e.IP)
		}
	}
	return e, nil
}

func checkQuota(limits map[string]quotaLimit, key string, value float64) error {
	limit, known := limits[key]
	switch {
	case !known:
		return fail(kerr.InvalidRequest, "Invalid configuration key %s", key)
	case !(value > 0): // also if it is not a number
		return fail(kerr.InvalidRequest, "Quota %s must be greater than 0", key)
	case limit.whole == "":
		return nil
	case value > limit.max:
		return fail(kerr.InvalidRequest, "Proposed value for %s is too large for %s.", key, limit.whole)
	case math.Mod(value, 1) > 1e-6:
		return fail(kerr.InvalidRequest, "%s cannot be a fractional value.", key)
	}
	return nil
}
