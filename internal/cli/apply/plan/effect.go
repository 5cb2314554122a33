// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"net/netip"
	"strings"

	"gregor/internal/cli/aclname"
	"gregor/internal/cli/apply/manifest"
	"gregor/internal/client"
)

// This file finds the rules that brokers would store, and that would bind nobody.

func (p *planner) checkPrincipal(want manifest.Principal, getsEntries bool) {
	mistake := aclname.CheckPrincipal(want.Name)
	if len(want.ACLs) == 0 || (mistake.OfType && want.CustomType) {
		return
	}

	if mistake.OfType {
		mistake.Text += " (if the type is right, add customType: true)"
	}
	p.reportMistake(want.Line, mistake, getsEntries)
}

func (p *planner) checkACL(a manifest.ACL, isNew bool) {
	if p.state.NoAuthorizer {
		p.problems.Addf(a.Line, "access control is off, so there can be no ACLs or roles; the brokers need authorizer.class.name")
	}
	p.reportMistake(a.Line, entryMistake(a.ACL), isNew)
}

func entryMistake(a client.ACL) aclname.Mistake {
	if err := aclname.CheckOperation(a.ACLResource, a.Operation); err != nil {
		return aclname.Mistake{Text: fmt.Sprintf("%s: %v", manifest.Describe(a), err), Certain: true}
	}

	_, notAddress := netip.ParseAddr(a.Host)
	_, notRange := netip.ParsePrefix(a.Host)
	if a.Host != "*" && notAddress != nil && notRange != nil {
		return aclname.Mistake{Text: fmt.Sprintf("hosts: %q is not an IP address or a range such as 10.0.0.0/8", a.Host), Certain: true}
	}
	return aclname.CheckResource(a.ACLResource)
}

// reportLeftovers names the entries that remain under a wrong name after the file has been corrected. They are not removed
// unasked: under allow.everyone.if.no.acl.found, even an entry for nobody closes its resource.
func (p *planner) reportLeftovers(declared []manifest.Principal, entries map[string][]client.ACL) {
	isDeclared := map[string]bool{}
	for _, want := range declared {
		isDeclared[want.Name] = true
	}

	for _, want := range declared {
		bare := strings.TrimPrefix(want.Name, manifest.UserPrefix)
		if len(entries[bare]) > 0 && !isDeclared[bare] && aclname.CheckPrincipal(bare).Certain {
			p.Warnings.Addf(want.Line, "the cluster also has entries for %[1]s, which are not this user's; "+
				"{name: %[1]q, absent: true} removes them", bare)
		}
	}
}

// Ineffective returns the stored rules that bind nobody, and that another cluster would not get from an export.
func (s State) Ineffective() (rules []string) {
	for _, principal := range s.principals() {
		if mistake := aclname.CheckPrincipal(principal.Name); mistake.Certain {
			rules = append(rules, mistake.Text)
		}
		for _, a := range principal.ACLs {
			if mistake := entryMistake(a.ACL); mistake.Certain {
				rules = append(rules, principal.Name+": "+mistake.Text)
			}
		}
	}

	for _, q := range s.Quotas {
		if mistake := quotaMistake(q.Entity); mistake.Certain {
			rules = append(rules, fmt.Sprintf("the quota of %s: %s", q.Entity, mistake.Text))
		}
	}
	return rules
}
