// SPDX-License-Identifier: Apache-2.0

package node

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/protocol/wire"
	"gregor/internal/security/acl"
)

// authorization has the rules of access control that are in force; nil: there is none.
//
// Before this node has caught up with the metadata, it knows no entries: only super users may do
// anything, which is what other nodes are. Clients are not served yet.
type authorization struct {
	current      atomic.Bool // the rules are from metadata that had caught up
	stopAwaiting func()      // ends awaitRules; nil: it was not started

	rules  atomic.Pointer[acl.Rules]
	source *meta.Image // whose entries the rules have, nil: none yet; guarded by Node.publishing
	custom *customRules
}

func (a *authorization) start(s config.Security) {
	if s.Authorizer {
		a.rules.Store(acl.NewRules(func(func(acl.Entry) bool) {}, acl.Options{SuperUsers: s.SuperUsers}))
	}
}

// checkNodeRights fails if the nodes would refuse each other, because they do not log in and
// User:ANONYMOUS is no super user. The entries that could help are in the log that a node has yet to
// read from the others. Package config checks nodes that log in.
func checkNodeRights(b *config.Broker) error {
	listener := b.ControllerListener()
	alone := len(b.QuorumVoters) < 2 && len(b.QuorumBootstrap) == 0
	if !b.Security.Authorizer || alone || b.Protocol(listener) != "PLAINTEXT" || slices.Contains(b.Security.SuperUsers, wire.Anonymous) {
		return nil
	}
	return fmt.Errorf("super.users: nodes are %s at the controllers' listener %s, because they do not log in there, so it must be a super user; better use a listener with SSL or SASL", wire.Anonymous, listener)
}

// openListeners returns the listeners whose clients may do everything in spite of access control,
// because they do not log in and User:ANONYMOUS is a super user.
func openListeners(b *config.Broker) (names []string) {
	if !b.Security.Authorizer || !slices.Contains(b.Security.SuperUsers, wire.Anonymous) {
		return nil
	}
	forClients := func(l config.Listener) bool { return !l.Controller && l.Name != b.InterBrokerListener }
	apart := slices.ContainsFunc(b.Listeners, forClients) // else clients use the listener of the brokers
	for _, l := range b.Listeners {
		if !l.Controller && l.Protocol == "PLAINTEXT" && (forClients(l) || !apart) {
			names = append(names, l.Name)
		}
	}
	return names
}

// exposedListeners returns the listeners that other machines reach and that have neither a login nor
// access control.
func exposedListeners(b *config.Broker) (names []string) {
	if b.Security.Authorizer {
		return nil
	}
	for _, l := range b.Listeners {
		ip := net.ParseIP(l.Host)
		local := l.Host == "localhost" || ip != nil && ip.IsLoopback()
		login := strings.HasPrefix(l.Protocol, "SASL_") || l.Protocol == "SSL" && b.TLS(l.Name).ClientAuth == config.ClientAuthRequired
		if !local && !login {
			names = append(names, l.Name)
		}
	}
	return names
}

// apply changes the rules to the entries of an image. Requests must get them before
// the image, so that a topic whose name was used before is not served by the rules of that time.
func (a *authorization) apply(s config.Security, img *meta.Image) {
	if !s.Authorizer {
		return
	}
	old := a.source
	a.source = img
	if old == nil {
		all, _ := meta.ChangedACLs(meta.Empty(), img)
		a.rules.Store(acl.NewRules(slices.Values(entriesOf(all)), a.custom.aclOptions(s)))
		return
	}
	if added, removed := meta.ChangedACLs(old, img); len(added)+len(removed) > 0 {
		a.rules.Store(a.rules.Load().With(entriesOf(added), entriesOf(removed)))
	}
}

func entriesOf(acls []meta.ACL) []acl.Entry {
	entries := make([]acl.Entry, len(acls))
	for i, a := range acls {
		entries[i] = entryOf(a)
	}
	return entries
}

// rightsOf returns the rights of a client for which another node asks the controller.
func (a *authorization) rightsOf(principal, host string, groups ...string) *acl.Rights {
	return a.rules.Load().Of(principal, strings.TrimPrefix(host, "/"), groups...)
}

func entryOf(e meta.ACL) acl.Entry {
	return acl.Entry{
		Resource: acl.ResourceType(e.Resource), Pattern: acl.PatternType(e.Pattern), Name: e.Name,
		Principal: e.Principal, Host: e.Host, Operation: acl.Operation(e.Operation), Permission: acl.Permission(e.Permission),
	}
}
