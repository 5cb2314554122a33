// SPDX-License-Identifier: Apache-2.0

package quota

// Entity is whom a quota is for: a user, a client id or both, each by name or as the default for all
// without a quota of their own.
type Entity struct {
	User, Client               string // "": none
	DefaultUser, DefaultClient bool
}

// Client identifies a counter. Clients with the same one share a quota: User is empty if the quota is
// for a client id, and ID if it is for a user with all its clients.
type Client struct{ User, ID string }

// Limits are the values of one kind of quota, by entity.
type Limits struct {
	userClient    map[Client]float64
	userAnyClient map[string]float64 // by user
	user          map[string]float64
	anyUserClient map[string]float64 // by client id
	client        map[string]float64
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
func (l *Limits) Set(e Entity, value float64) {
	put := func(m *map[string]float64, key string) {
		if *m == nil {
			*m = map[string]float64{}
		}
		(*m)[key] = value
	}
	switch {
	case e.User != "" && e.Client != "":
		if l.userClient == nil {
			l.userClient = map[Client]float64{}
		}
		l.userClient[Client{e.User, e.Client}] = value
	case e.User != "" && e.DefaultClient:
		put(&l.userAnyClient, e.User)
	case e.User != "":
		put(&l.user, e.User)
	case e.DefaultUser && e.Client != "":
		put(&l.anyUserClient, e.Client)
	case e.DefaultUser && e.DefaultClient:
		l.anyUserAny = &value
	case e.DefaultUser:
		l.anyUser = &value
	case e.Client != "":
		put(&l.client, e.Client)
	case e.DefaultClient:
		l.anyClient = &value
	}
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
		if v, ok := l.userClient[Client{user, id}]; ok {
			return Client{user, id}, v, true
		}
		if v, ok := l.userAnyClient[user]; ok {
			return Client{user, id}, v, true
		}
	}
	if v, ok := l.user[user]; ok {
		return Client{User: user}, v, true
	}
	if named {
		if v, ok := l.anyUserClient[id]; ok {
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
		if v, ok := l.client[id]; ok {
			return Client{ID: id}, v, true
		}
		if l.anyClient != nil {
			return Client{ID: id}, *l.anyClient, true
		}
	}
	return Client{}, 0, false
}
