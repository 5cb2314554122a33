// SPDX-License-Identifier: Apache-2.0

// Package authz keeps the rules of access control in step with the metadata, and finds listeners that
// they do not protect.
package authz

import (
	"slices"
	"strings"
	"sync/atomic"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/customrules"
	"gregor/internal/config"
	"gregor/internal/security/acl"
)

// Authorization has the rules of access control that are in force.
//
// Before this node has caught up with the metadata, it knows no entries: only super users may do
// anything, which is what other nodes are. Clients are not served yet.
//
// Concurrency: Load and Apply are called by one goroutine at a time, the rest by any.
type Authorization struct {
	// Rules holds nil if there is no access control.
	Rules atomic.Pointer[acl.Rules]

	loaded atomic.Bool
	source *meta.Image // whose entries the rules have; nil: none yet
	custom *customrules.Rules
}

// New returns an Authorization without entries.
func New(s config.Security, custom *customrules.Rules) *Authorization {
	a := &Authorization{custom: custom}
	if s.Authorizer {
		a.Rules.Store(acl.NewRules(func(func(acl.Entry) bool) {}, acl.Options{SuperUsers: s.SuperUsers}))
	}
	return a
}

// Load makes the first rules. The image must have caught up, because an older one could allow what has
// been denied since.
func (a *Authorization) Load(s config.Security, img *meta.Image) {
	a.Apply(s, img)
	a.loaded.Store(true)
}

// Loaded tells whether Load was called.
func (a *Authorization) Loaded() bool { return a.loaded.Load() }

// Apply changes the rules to the entries of an image. Requests must get them before
// the image, so that a topic whose name was used before is not served by the rules of that time.
func (a *Authorization) Apply(s config.Security, img *meta.Image) {
	if !s.Authorizer {
		return
	}
	old := a.source
	a.source = img
	if old == nil {
		all, _ := meta.ChangedACLs(meta.Empty(), img)
		a.Rules.Store(acl.NewRules(slices.Values(entriesOf(all)), a.custom.ACLOptions(s)))
		return
	}
	if added, removed := meta.ChangedACLs(old, img); len(added)+len(removed) > 0 {
		a.Rules.Store(a.Rules.Load().With(entriesOf(added), entriesOf(removed)))
	}
}

func entriesOf(acls []meta.ACL) []acl.Entry {
	entries := make([]acl.Entry, len(acls))
	for i, a := range acls {
		entries[i] = entryOf(a)
	}
	return entries
}

// RightsOf returns the rights of a client for which another node asks the controller.
func (a *Authorization) RightsOf(principal, host string, groups ...string) *acl.Rights {
	return a.Rules.Load().Of(principal, strings.TrimPrefix(host, "/"), groups...)
}

func entryOf(e meta.ACL) acl.Entry {
	return acl.Entry{
		Resource: acl.ResourceType(e.Resource), Pattern: acl.PatternType(e.Pattern), Name: e.Name,
		Principal: e.Principal, Host: e.Host, Operation: acl.Operation(e.Operation), Permission: acl.Permission(e.Permission),
	}
}
