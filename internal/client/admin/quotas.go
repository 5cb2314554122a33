// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
)

// The types of the parts of a quota's entity.
const (
	QuotaUser   = "user"
	QuotaClient = "client-id"
	QuotaIP     = "ip"
)

// EntityPart is one part of the entity that a quota is for, such as the user of a pair of user and client id.
type EntityPart struct {
	Type string
	Name *string // nil: the default, for all that have no quota of their own
	Any  bool    // only in DescribeQuotas: all names and the default
}

// Quota has the limits of one entity.
type Quota struct {
	Entity []EntityPart
	Values []QuotaValue
}

// QuotaValue is one limit, such as producer_byte_rate.
type QuotaValue struct {
	Key   string
	Value float64
}

// DescribeQuotas returns the quotas of the entities that have exactly the given parts; without parts, of all entities.
// They are in the broker's order.
func DescribeQuotas(ctx context.Context, to kmsg.Requestor, entity []EntityPart) ([]Quota, error) {
	req := kmsg.NewPtrDescribeClientQuotasRequest()
	req.Strict = len(entity) > 0
	for _, part := range entity {
		component := kmsg.DescribeClientQuotasRequestComponent{EntityType: part.Type}
		switch {
		case part.Any:
			component.MatchType = kmsg.QuotasMatchTypeAny
		case part.Name == nil:
			component.MatchType = kmsg.QuotasMatchTypeDefault
		default:
			component.MatchType = kmsg.QuotasMatchTypeExact
			component.Match = part.Name
		}
		req.Components = append(req.Components, component)
	}
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return nil, err
	}
	if err := client.CodeError(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return nil, err
	}
	var quotas []Quota
	for _, entry := range resp.Entries {
		var q Quota
		for _, part := range entry.Entity {
			q.Entity = append(q.Entity, EntityPart{Type: part.Type, Name: part.Name})
		}
		for _, v := range entry.Values {
			q.Values = append(q.Values, QuotaValue{Key: v.Key, Value: v.Value})
		}
		quotas = append(quotas, q)
	}
	return quotas, nil
}

// AlterQuotas sets and removes limits of one entity, in one request.
func AlterQuotas(ctx context.Context, to kmsg.Requestor, entity []EntityPart, set []QuotaValue, remove []string) error {
	var entry kmsg.AlterClientQuotasRequestEntry
	for _, part := range entity {
		entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: part.Type, Name: part.Name})
	}
	for _, v := range set {
		entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: v.Key, Value: v.Value})
	}
	for _, key := range remove {
		entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: key, Remove: true})
	}
	req := kmsg.NewPtrAlterClientQuotasRequest()
	req.Entries = append(req.Entries, entry)
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return err
	}
	for _, result := range resp.Entries {
		if err := client.CodeError(result.ErrorCode, result.ErrorMessage); err != nil {
			return err
		}
	}
	return nil
}

// QuotaKeys returns the keys of the limits that the quotas have, in order and each once.
func QuotaKeys(quotas []Quota) []string {
	var keys []string
	for _, q := range quotas {
		for _, v := range q.Values {
			keys = append(keys, v.Key)
		}
	}
	return SortedSet(keys)
}
