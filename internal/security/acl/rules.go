// SPDX-License-Identifier: Apache-2.0

package acl

import (
	"hash/maphash"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"

	"gregor/internal/base/hashtrie"
)

// Options are the settings of the authorizer.
type Options struct {
	SuperUsers   []string // principals who may do everything
	AllowIfNoACL bool     // allow.everyone.if.no.acl.found
	// Custom has the last word for all but super users; byACLs is what the entries say. It is
	// called concurrently. nil: the entries decide.
	Custom func(who Client, t ResourceType, op Operation, name string, byACLs bool) bool
	// BuiltinPrincipals is only passed on to tools, in the Policy.
	BuiltinPrincipals bool
}

// Rules are all entries of the cluster. They do not change, so that a new Rules replaces them; see With.
type Rules struct {
	options Options
	// byPrincipal has a table for each host that the entries of a principal name. Of the same
	// principal and host there is one table for all clients, however many there are.
	byPrincipal hashtrie.Map[string, map[string]*table]
	resources   resources
	lastTable   int // the highest id of a table

	mu            sync.RWMutex
	rights        map[clientKey]*Rights
	merged        map[string]*mergedTable // by the ids of their parts
	mergedEntries int
}

// Client is whom a decision is about.
type Client struct {
	Principal string   // type and name, as User:ann
	Host      string   // its address
	Groups    []string // names without GroupPrefix, from its login
}

type clientKey struct {
	principal, host string
	groups          uint64 // a hash
}

var groupSeed = maphash.MakeSeed()

// maxClients is how many Rights are remembered. One has some 100 bytes and refers to the tables.
const maxClients = 4096

// NewRules makes rules of all entries.
func NewRules(entries iter.Seq[Entry], o Options) *Rules {
	empty := &Rules{options: o}
	return empty.With(slices.Collect(entries), nil)
}

// tablesOf returns the tables of a principal by host.
func (r *Rules) tablesOf(principal string) map[string]*table {
	tables, _ := hashtrie.Get(r.byPrincipal, principal)
	return tables
}

// SuperUsers returns the principals who may do everything.
func (r *Rules) SuperUsers() []string { return r.options.SuperUsers }

// Rights are those of one principal from one host. A nil pointer has all rights: there is no
// access control.
type Rights struct {
	rules  *Rules
	super  bool
	tables []*table
	writer func() bool
	who    Client
	roles  map[string]*Entry // the binding of each role that the client has, by the role's principal

	watch func(t ResourceType, op Operation, name string, allowed bool)
	quiet *Rights // the same without watch
}

// Client returns whose rights these are. The caller must not change its groups.
func (r *Rights) Client() Client {
	if r == nil {
		return Client{}
	}
	return r.who
}

// Watched returns the same rights, which pass each decision of May to watch.
func (r *Rights) Watched(watch func(t ResourceType, op Operation, name string, allowed bool)) *Rights {
	if r == nil {
		return nil
	}
	watched := *r
	watched.watch, watched.quiet = watch, r.Quiet()
	return &watched
}

// Quiet returns the same rights without the function that was passed to Watched.
func (r *Rights) Quiet() *Rights {
	if r == nil || r.quiet == nil {
		return r
	}
	return r.quiet
}

// Super tells whether access control is on and these are the rights of a super user.
func (r *Rights) Super() bool { return r != nil && r.super }

// Of returns the rights of a principal, as User:ann, that connects from an address and is in groups.
func (r *Rules) Of(principal, host string, groups ...string) *Rights {
	if r == nil {
		return nil
	}
	key := clientKey{principal: principal, host: host}
	for _, g := range groups {
		key.groups += maphash.String(groupSeed, g)
	}
	r.mu.RLock()
	rights := r.rights[key]
	r.mu.RUnlock()
	if rights != nil && slices.Equal(rights.who.Groups, groups) {
		return rights
	}
	// The strings may be part of a request's buffer.
	key.principal, key.host = strings.Clone(principal), strings.Clone(host)
	rights = &Rights{rules: r, who: Client{key.principal, key.host, groups}, super: r.isSuper(principal)}
	if !rights.super {
		rights.findTables()
	}
	rights.writer = sync.OnceValue(rights.someTopic)
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.rights) >= maxClients {
		for old := range r.rights { // any: the one that is removed in error is made again
			delete(r.rights, old)
			break
		}
	}
	r.rights[key] = rights
	return rights
}

// ServicePrefix begins the principals of the services that run in a node's process. They have all rights,
// as the process has. No login results in such a principal.
const ServicePrefix = "GregorService:"

func (r *Rules) isSuper(principal string) bool {
	return slices.Contains(r.options.SuperUsers, principal) || strings.HasPrefix(principal, ServicePrefix)
}

// findTables collects those with the entries that are about the client, its groups and its roles.
//
// Differs from Kafka: a user with the name * has the rights of everybody; Kafka fails each request.
func (r *Rights) findTables() {
	add := func(principal string) {
		for from, t := range r.rules.tablesOf(principal) {
			if isFrom(from, r.who.Host) {
				r.tables = append(r.tables, t)
			}
		}
	}
	add(Everybody)
	if r.who.Principal != Everybody {
		add(r.who.Principal)
	}
	own := len(r.tables)
	for _, g := range r.who.Groups {
		add(GroupPrefix + g)
	}
	r.roles = rolesOf(r.tables)
	for _, role := range slices.Sorted(maps.Keys(r.roles)) {
		add(role)
	}
	r.tables = slices.Concat(r.tables[:own], r.rules.merge(r.tables[own:]))
	for _, t := range r.tables {
		t.once.Do(t.compile)
	}
}

// May reports whether an operation on a resource is allowed. It does not allocate.
func (r *Rights) May(t ResourceType, op Operation, name string) bool {
	if r == nil {
		return true
	}
	allowed := r.super || r.customized(t, op, name, r.byACLs(t, op, name))
	if r.watch != nil {
		r.watch(t, op, name, allowed)
	}
	return allowed
}

func (r *Rights) customized(t ResourceType, op Operation, name string, byACLs bool) bool {
	if custom := r.rules.options.Custom; custom != nil {
		return custom(r.who, t, op, name, byACLs)
	}
	return byACLs
}

func (r *Rights) byACLs(t ResourceType, op Operation, name string) bool {
	if t < Topic || t > User || op <= All || op > TwoPhaseCommit {
		return false
	}
	if isConnector(t, name) {
		e := r.decidingEntry(t, op, name)
		return e != nil && e.Permission == Allow
	}
	var m masks
	for _, table := range r.tables {
		m = m.or(table.types[t].of(name))
	}
	switch bit := uint16(1) << op; {
	case m.deny&bit != 0:
		return false
	case m.allow&bit != 0:
		return true
	}
	return r.rules.options.AllowIfNoACL && !r.rules.resources.mention(t, name)
}

// MayWriteSomeTopic reports whether there can be a topic that the client may write to. It stands for
// IdempotentWrite on the cluster (KIP-679). Options.Custom is asked about a topic without a name.
func (r *Rights) MayWriteSomeTopic() bool {
	return r == nil || r.super || r.customized(Topic, Write, "", r.writer())
}

func (r *Rights) someTopic() bool {
	// Kafka asks for a topic of this name to find super users and clusters that allow everything.
	if r.byACLs(Topic, Write, "hardcode") {
		return true
	}
	type pattern struct {
		kind PatternType
		name string
	}
	allowed, denied := map[pattern]bool{}, map[pattern]bool{}
	for _, t := range r.tables {
		for _, e := range t.entries {
			if e.Resource != Topic || (e.Operation != Write && e.Operation != All) {
				continue
			}
			if e.Permission == Deny {
				denied[pattern{e.Pattern, e.Name}] = true
			} else {
				allowed[pattern{e.Pattern, e.Name}] = true
			}
		}
	}
	everything := pattern{Literal, anything}
	if denied[everything] || allowed[everything] {
		return !denied[everything]
	}
	for p := range allowed {
		covered := p.kind == Literal && denied[p]
		for n := 1; n <= len(p.name) && !covered; n++ {
			covered = denied[pattern{Prefixed, p.name[:n]}]
		}
		if !covered {
			return true
		}
	}
	return false
}
