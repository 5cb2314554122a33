// SPDX-License-Identifier: Apache-2.0

package quota

import "gregor/internal/base/hashtrie"

// Entity is whom a quota is for: a user, a client id or both, each by name or as the default for all
// without a quota of their own.
type Entity struct {
	User, Client               string // "": none
	DefaultUser, DefaultClient bool
}

// Client identifies a counter. Clients with the same one share a quota: User is empty if the quota is
// for a client id, and ID if it is for a user with all its clients.
type Client struct{ User, ID string }

// Limits are the values of one kind of quota, by entity. A copy can be changed without changing the
// original, at a cost that does not grow with the other entities.
type Limits struct {
	userClient    hashtrie.Map[Client, float64]
	userAnyClient hashtrie.Map[string, float64] // by user
	user          hashtrie.Map[string, float64]
	anyUserClient hashtrie.Map[string, float64] // by client id
	client        hashtrie.Map[string, float64]
	anyUserAny    *float64 // default user with default client id
	anyUser       *float64
	anyClient     *float64
	override      Override
}

// Override returns the counter and the limit of a client, given those that are configured. A limit that
// is not above 0 is none.
type Override func(who, configured Client, limit float64) (Client, float64)

// With returns the limits with an override. Both may be nil.
func (l *Limits) With(o Override) *Limits {
	if o == nil {
		return l
	}
	var with Limits
	if l != nil {
		with = *l
	}
	with.override = o
	return &with
}

// Set sets the value of an entity. It must not be called when the Limits are in use.
func (l *Limits) Set(e Entity, value float64) { l.change(e, &value) }

// Remove removes the value of an entity. It must not be called when the Limits are in use.
func (l *Limits) Remove(e Entity) { l.change(e, nil) }

// Empty tells whether no entity has a value.
func (l *Limits) Empty() bool {
	named := hashtrie.Len(l.userClient) + hashtrie.Len(l.userAnyClient) + hashtrie.Len(l.user) +
		hashtrie.Len(l.anyUserClient) + hashtrie.Len(l.client)
	return named == 0 && l.anyUserAny == nil && l.anyUser == nil && l.anyClient == nil
}

func (l *Limits) change(e Entity, value *float64) {
	switch {
	case e.User != "" && e.Client != "":
		l.userClient = changed(l.userClient, Client{e.User, e.Client}, value)
	case e.User != "" && e.DefaultClient:
		l.userAnyClient = changed(l.userAnyClient, e.User, value)
	case e.User != "":
		l.user = changed(l.user, e.User, value)
	case e.DefaultUser && e.Client != "":
		l.anyUserClient = changed(l.anyUserClient, e.Client, value)
	case e.DefaultUser && e.DefaultClient:
		l.anyUserAny = value
	case e.DefaultUser:
		l.anyUser = value
	case e.Client != "":
		l.client = changed(l.client, e.Client, value)
	case e.DefaultClient:
		l.anyClient = value
	}
}

func changed[K comparable](values hashtrie.Map[K, float64], key K, value *float64) hashtrie.Map[K, float64] {
	if value == nil {
		return hashtrie.Without(values, key)
	}
	return hashtrie.With(values, key, *value)
}

// Of returns the limit of a client, and the counter that it uses. ok is false if it has no limit. The
// most specific entity counts, and a user before a client id. As in Kafka, quotas for client ids do not
// apply to a client without one.
func (l *Limits) Of(user, id string) (counter Client, limit float64, ok bool) {
	counter, limit, ok = l.configured(user, id)
	if l.override == nil {
		return counter, limit, ok
	}
	counter, limit = l.override(Client{user, id}, counter, limit)
	return counter, limit, limit > 0
}

func (l *Limits) configured(user, id string) (counter Client, limit float64, ok bool) {
	named := id != ""
	if named {
		if v, ok := hashtrie.Get(l.userClient, Client{user, id}); ok {
			return Client{user, id}, v, true
		}
		if v, ok := hashtrie.Get(l.userAnyClient, user); ok {
			return Client{user, id}, v, true
		}
	}
	if v, ok := hashtrie.Get(l.user, user); ok {
		return Client{User: user}, v, true
	}
	if named {
		if v, ok := hashtrie.Get(l.anyUserClient, id); ok {
			return Client{user, id}, v, true
		}
		if l.anyUserAny != nil {
			return Client{user, id}, *l.anyUserAny, true
		}
	}
	if l.anyUser != nil {
		return Client{User: user}, *l.anyUser, true
	}
	if named {
		if v, ok := hashtrie.Get(l.client, id); ok {
			return Client{ID: id}, v, true
		}
		if l.anyClient != nil {
			return Client{ID: id}, *l.anyClient, true
		}
	}
	return Client{}, 0, false
}
