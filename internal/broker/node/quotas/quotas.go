// SPDX-License-Identifier: Apache-2.0

// Package quotas keeps the quotas of clients in step with the metadata, and charges connections and
// changes of partitions to them.
package quotas

import (
	"context"
	"net/netip"
	"slices"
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

// Set has the quotas of clients and their usage on this node.
type Set struct {
	now         func() time.Time
	Clients     api.Quotas
	mutations   *quota.Quota // created and deleted partitions per second, on the active controller
	connections *quota.Quota // new connections per second, by IP address as client id

	override  func(key string) quota.Override // of a kind of quota; nil: none
	spellings spellings

	exempt quota.Exempt
	// refused and delayed are the waits of connections, by listener: before they were closed because of
	// connection_creation_rate, and before they were served because of max.connection.creation.rate.
	refused, delayed waits
}

// New returns a Set without limits. override returns the custom rule for a kind of quota, or nil.
func New(b *config.Broker, now func() time.Time, override func(key string) quota.Override) *Set {
	window := quota.Window{Samples: b.ClientQuotas.Samples, Size: b.ClientQuotas.Size}
	mutations := quota.Window{Samples: b.MutationQuotas.Samples, Size: b.MutationQuotas.Size}
	q := &Set{now: now, override: override, spellings: spellings{}}
	q.Clients = api.Quotas{
		Produce: quota.New(window, 0, now()), Fetch: quota.New(window, 0, now()),
		Request: quota.New(window, window.Size, now()), Exempt: q.exempt.Record,
	}
	q.mutations = quota.New(mutations, 0, now())
	q.connections = quota.New(window, window.Size, now())
	q.Apply(meta.Empty(), meta.Empty())
	return q
}

// Apply changes the limits from those of the image old, which are in force, to those of img. It is not
// called concurrently.
func (q *Set) Apply(old, img *meta.Image) {
	changed := meta.ChangedQuotas(old, img)
	for key, kind := range map[string]*quota.Quota{
		"producer_byte_rate":       q.Clients.Produce,
		"consumer_byte_rate":       q.Clients.Fetch,
		"request_percentage":       q.Clients.Request,
		"controller_mutation_rate": q.mutations,
		"connection_creation_rate": q.connections,
	} {
		limits := kind.Limits()
		for _, entity := range changed {
			_, had := old.QuotasOf(entity)[key]
			_, has := img.QuotasOf(entity)[key]
			if !had && !has {
				continue
			}
			if value, ok := img.QuotasOf(q.spellings.inForce(entity, has))[key]; ok {
				limits.Set(quotaEntity(entity), value)
			} else {
				limits.Remove(quotaEntity(entity))
			}
		}
		if limits.Empty() {
			limits = nil // so that nothing is counted
		}
		kind.SetLimits(limits.With(q.override(key)))
	}
}

// spellings has the texts under which an address has a quota, sorted. The metadata takes 10.0.0.1 and
// ::ffff:10.0.0.1 for two entities.
type spellings map[quota.Entity][]string

// inForce notes whether an entity has a quota, and returns the one that counts for it: of several
// spellings of an address the last, whatever the order of their changes.
func (s spellings) inForce(e meta.QuotaEntity, hasQuota bool) meta.QuotaEntity {
	if e.Parts&meta.QuotaIP == 0 {
		return e
	}
	address := quotaEntity(e)
	texts := slices.DeleteFunc(s[address], func(text string) bool { return text == e.IP })
	if hasQuota {
		texts = append(texts, e.IP)
	}
	if len(texts) == 0 {
		delete(s, address)
		return e
	}
	slices.Sort(texts)
	s[address] = texts
	e.IP = texts[len(texts)-1]
	return e
}

func quotaEntity(e meta.QuotaEntity) quota.Entity {
	if e.Parts&(meta.QuotaIP|meta.QuotaDefaultIP) != 0 {
		ip := e.IP
		if addr, err := netip.ParseAddr(ip); err == nil {
			ip = addr.Unmap().String() // as connections have it
		}
		return quota.Entity{Client: ip, DefaultClient: e.Parts&meta.QuotaDefaultIP != 0}
	}
	return quota.Entity{
		User: e.User, Client: e.Client, DefaultUser: e.Parts&meta.QuotaDefaultUser != 0,
		DefaultClient: e.Parts&meta.QuotaDefaultClient != 0,
	}
}

// Connection implements wire.Config.ConnectionQuota.
func (q *Set) Connection(listener, ip string) time.Duration {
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

// Delay implements wire.Config.Delayed.
func (q *Set) Delay(listener string, wait time.Duration) {
	q.delayed.record(listener, wait, q.now())
}

// strictSince are the first versions of requests whose clients know THROTTLING_QUOTA_EXCEEDED (KIP-599).
var strictSince = map[kmsg.Key]int16{kmsg.CreateTopics: 6, kmsg.DeleteTopics: 5, kmsg.CreatePartitions: 3}

// Mutation implements controllerapi.Service.Quota.
func (q *Set) Mutation(ctx context.Context, req kmsg.Request, from controllerapi.Caller) controllerapi.PartitionQuota {
	since, ok := strictSince[kmsg.Key(req.Key())]
	if !ok || !q.LimitsMutations() {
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
	return &partitionQuota{Set: q, user: user, id: id, strict: req.GetVersion() >= since}
}

// ForwardedID implements controllerapi.Config.ClientID.
func (q *Set) ForwardedID(ctx context.Context) string {
	if !q.LimitsMutations() {
		return ""
	}
	_, id, _ := api.ClientOf(ctx)
	return id
}

// partitionQuota implements controllerapi.PartitionQuota.
type partitionQuota struct {
	*Set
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

// LimitsMutations tells whether any client has a controller_mutation_rate.
func (q *Set) LimitsMutations() bool { return q.mutations.Enabled() }
