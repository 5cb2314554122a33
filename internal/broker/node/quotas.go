// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"net/netip"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/broker/controllerapi"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/quota"
	"gregor/internal/config"
	"gregor/internal/protocol/apierror"
)

// quotas has the quotas of clients and their usage on this node.
type quotas struct {
	now         func() time.Time
	clients     api.Quotas
	mutations   *quota.Quota // created and deleted partitions per second, on the active controller
	connections *quota.Quota // new connections per second, by IP address as client id

	override func(key string) quota.Override // of a kind of quota; nil: none

	exempt quota.Exempt
	// refused and delayed are the waits of connections, by listener: before they were closed because of
	// connection_creation_rate, and before they were served because of max.connection.creation.rate.
	refused, delayed waits
}

func newQuotas(b *config.Broker, now func() time.Time, override func(key string) quota.Override) *quotas {
	window := quota.Window{Samples: b.ClientQuotas.Samples, Size: b.ClientQuotas.Size}
	mutations := quota.Window{Samples: b.MutationQuotas.Samples, Size: b.MutationQuotas.Size}
	q := &quotas{now: now, override: override}
	q.clients = api.Quotas{
		Produce: quota.New(window, 0, now()), Fetch: quota.New(window, 0, now()),
		Request: quota.New(window, window.Size, now()), Exempt: q.exempt.Record,
	}
	q.mutations = quota.New(mutations, 0, now())
	q.connections = quota.New(window, window.Size, now())
	q.apply(meta.Empty())
	return q
}

// apply replaces the limits by those of an image.
func (q *quotas) apply(img *meta.Image) {
	kinds := map[string]struct {
		quota *quota.Quota
		made  *quota.Limits
	}{
		"producer_byte_rate":       {quota: q.clients.Produce},
		"consumer_byte_rate":       {quota: q.clients.Fetch},
		"request_percentage":       {quota: q.clients.Request},
		"controller_mutation_rate": {quota: q.mutations},
		"connection_creation_rate": {quota: q.connections},
	}
	for entity, values := range img.Quotas() {
		e := quotaEntity(entity)
		for key, value := range values {
			k, ok := kinds[key]
			if !ok {
				continue
			}
			if k.made == nil {
				k.made = new(quota.Limits)
				kinds[key] = k
			}
			k.made.Set(e, value)
		}
	}
	for key, k := range kinds {
		k.quota.SetLimits(k.made.With(q.override(key)))
	}
}

func quotaEntity(e meta.QuotaEntity) quota.Entity {
	if e.Parts&(meta.QuotaIP|meta.QuotaDefaultIP) != 0 {
		ip := e.IP
		if addr, err := netip.ParseAddr(ip); err == nil {
			ip = addr.Unmap().String() // as connections have it
		}
		return quota.Entity{Client: ip, DefaultClient: e.Parts&meta.QuotaDefaultIP != 0}
	}
	return quota.Entity{User: e.User, Client: e.Client, DefaultUser: e.Parts&meta.QuotaDefaultUser != 0, DefaultClient: e.Parts&meta.QuotaDefaultClient != 0}
}

// connection implements wire.Config.ConnectionQuota.
func (q *quotas) connection(listener, ip string) time.Duration {
	if !q.connections.Enabled() {
		return 0
	}
	now := q.now()
	wait := q.connections.Record("", ip, 1, now)
	if wait <= 0 {
		return 0
	}
	q.connections.TakeBack("", ip, 1, now)
	q.refused.record(listener, wait, now)
	return wait
}

// delay implements wire.Config.Delayed.
func (q *quotas) delay(listener string, wait time.Duration) {
	q.delayed.record(listener, wait, q.now())
}

// strictSince are the first versions of requests whose clients know THROTTLING_QUOTA_EXCEEDED (KIP-599).
var strictSince = map[kmsg.Key]int16{kmsg.CreateTopics: 6, kmsg.DeleteTopics: 5, kmsg.CreatePartitions: 3}

// mutation implements controllerapi.Service.Quota.
func (q *quotas) mutation(ctx context.Context, req kmsg.Request, from controllerapi.Caller) controllerapi.PartitionQuota {
	since, ok := strictSince[kmsg.Key(req.Key())]
	if !ok || !q.mutations.Enabled() {
		return nil
	}
	user, id, ok := api.ClientOf(ctx) // on this node
	if !ok {
		if from.Principal == "" {
			return nil // a broker's own request
		}
		_, user, _ = strings.Cut(from.Principal, ":")
		id = from.ClientID
	}
	return &partitionQuota{quotas: q, user: user, id: id, strict: req.GetVersion() >= since}
}

// forwardedID implements controllerapi.Config.ClientID.
func (q *quotas) forwardedID(ctx context.Context) string {
	if !q.mutations.Enabled() {
		return ""
	}
	_, id, _ := api.ClientOf(ctx)
	return id
}

// partitionQuota implements controllerapi.PartitionQuota.
type partitionQuota struct {
	*quotas
	user, id string
	strict   bool
	end      time.Time // of the longest wait
}

func (p *partitionQuota) Charge(partitions int) error {
	now := p.now()
	wait, taken := p.mutations.Take(p.user, p.id, float64(partitions), p.strict, now)
	if wait > 0 {
		p.mutations.Throttled(p.user, p.id, wait, now)
		if end := now.Add(wait); end.After(p.end) {
			p.end = end
		}
	}
	if !taken {
		return &apierror.Error{Kind: kerr.ThrottlingQuotaExceeded, Message: kerr.ThrottlingQuotaExceeded.Description}
	}
	return nil
}

func (p *partitionQuota) Throttle() time.Duration { return max(p.end.Sub(p.now()), 0) }
