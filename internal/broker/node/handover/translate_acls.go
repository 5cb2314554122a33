// SPDX-License-Identifier: Apache-2.0

package handover

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"gregor/internal/broker/meta"
	"gregor/internal/security/acl"
)

const anyHost = "*"

func entryOf(a meta.ACL) acl.Entry {
	return acl.Entry{
		Resource: acl.ResourceType(a.Resource), Pattern: acl.PatternType(a.Pattern), Name: a.Name, Principal: a.Principal, Host: a.Host,
		Operation: acl.Operation(a.Operation), Permission: acl.Permission(a.Permission),
	}
}

// translateACLs returns the entries that mean the same to Kafka, and refuses all others. Kafka stores any entry, but
// ignores those that it does not understand, so that a denial would vanish.
func (e *examination) translateACLs() (records []meta.Record) {
	img := e.plan.image
	seen := map[meta.ACL]bool{}
	for a := range img.ACLs() {
		switch entry := entryOf(a); {
		case entry.IsBinding():
			e.refusef("Kafka has no roles: once the entries of %s are replaced, remove [%s]", a.Name, entry)
		case strings.HasPrefix(a.Principal, acl.RolePrefix):
			e.refusef("Kafka would ignore [%s]: first add %s, and then remove it", entry, e.replacementOf(entry))
		case !isPlain(entry):
			e.refusef("Kafka would ignore [%s]: first add a plain entry for each user whom it concerns, and then remove it", entry)
		case strings.Contains(a.Host, "/") && img.Feature(meta.MetadataVersion) < metadataVersion44:
			e.refusef("[%s] needs the metadata version of Kafka 4.4: run kafka-features upgrade --release-version 4.4", entry)
		case entry.Permission == acl.Deny && isLinkLocal6(a.Host):
			e.refusef("Kafka would ignore [%s], because it adds the interface to such an address: "+
				"first add the denial for all hosts, and then remove it", entry)
		case entry.Resource == acl.User && strings.HasPrefix(a.Name, acl.ConnectorPrefix):
			e.notef("the ACLs of connectors end with Gregor's Connect; Kafka's workers do not read them")
		}

		a.Host = javaHost(a.Host)
		if !seen[a] {
			seen[a] = true
			records = append(records, meta.ACLRecord{ACL: a})
		}
	}

	if len(records) > 0 && !e.effective.Security.Authorizer {
		e.refuseUnlessDropped("authorizer.class.name", "the cluster has ACLs, which Kafka enforces only if you set authorizer.class.name")
	}
	return records
}

// isPlain tells whether an entry has only parts that Kafka 4.4 knows.
func isPlain(e acl.Entry) bool {
	return strings.HasPrefix(e.Principal, "User:") && e.Resource >= acl.Topic && e.Resource <= acl.User &&
		e.Operation >= acl.All && e.Operation <= acl.TwoPhaseCommit &&
		(e.Pattern == acl.Literal || e.Pattern == acl.Prefixed) && (e.Permission == acl.Allow || e.Permission == acl.Deny)
}

// replacementOf lists the plain entries that have the effect of a role's entry, if the role's holders are known.
func (e *examination) replacementOf(ofRole acl.Entry) string {
	const inGeneral = "the same entry for each user who has the role"
	var texts []string
	for a := range e.plan.image.ACLsOf(int8(acl.User), int8(acl.Literal), ofRole.Principal) {
		binding, plain := entryOf(a), ofRole
		if !binding.IsBinding() {
			continue
		}
		plain.Principal = binding.Principal
		if plain.Host == anyHost {
			plain.Host = binding.Host
		}
		if binding.Permission != acl.Allow || !isPlain(plain) || (binding.Host != anyHost && binding.Host != plain.Host) {
			return inGeneral
		}
		texts = append(texts, fmt.Sprintf("[%s]", plain))
	}

	if texts == nil {
		// With allow.everyone.if.no.acl.found, removing the last entry of a resource would open it.
		return "an entry for a user if the resource has no other one (nobody has the role)"
	}
	return strings.Join(texts, " and ")
}

func isLinkLocal6(host string) bool {
	address, err := netip.ParseAddr(host)
	return err == nil && address.Unmap().Is6() && address.IsLinkLocalUnicast()
}

// javaHost spells an address as Java does. Gregor compares addresses as numbers, and Kafka as text.
func javaHost(host string) string {
	address, err := netip.ParseAddr(host)
	switch {
	case err != nil || address.Zone() != "":
		return host
	case address.Unmap().Is4():
		return address.Unmap().String()
	}

	var groups []string
	for group := range slices.Chunk(address.AsSlice(), 2) {
		groups = append(groups, fmt.Sprintf("%x", binary.BigEndian.Uint16(group)))
	}
	return strings.Join(groups, ":")
}
