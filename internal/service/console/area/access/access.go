// SPDX-License-Identifier: Apache-2.0

// Package access shows and changes users, ACLs, roles and quotas, and explains why access is allowed or refused.
package access

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/protocol/extension"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/route"
)

// Area returns the routes of access control.
func Area() route.Area {
	const reading, changing = "Describe on the cluster", "Alter on the cluster"
	return route.Area{
		Name: "access",
		Routes: []route.Route{
			route.List("users", reading, listUsers).Every(route.ServicePeriod),
			route.List("acls", reading, listACLs).Every(route.ServicePeriod),
			route.List("roles", reading, listRoles).Every(route.ServicePeriod),
			route.List("quotas", "DescribeConfigs on the cluster", listQuotas).Every(route.ServicePeriod),
			route.Read("quotas/throttled", reading, listThrottled),
			route.Read("acl/why", reading, explainAccess),
			route.List("topic/access", reading, listTopicAccess).Every(route.ServicePeriod),
			route.Change("user/save", changing, saveUser),
			route.Change("user/delete", changing, deleteUser),
			route.Change("acl/add", changing, addACLs),
			route.Change("acl/remove", changing, removeACL),
			route.Change("quota/set", "AlterConfigs on the cluster", setQuota),
		},
		Counts: route.CountNames("access", userNames),
		Names:  userNames,
	}
}

var errNoAuthorizer = &route.Failure{
	Status:  http.StatusNotImplemented,
	Message: "Access control is off, so every client may do everything. The setting authorizer.class.name turns it on.",
}

// accessPolicy returns all ACLs, and the broker's settings for them or nil if it does not reveal these.
func accessPolicy(c *route.Call) (entries []acl.Entry, policy *acl.Policy, err error) {
	var asked kmsg.Tags
	asked.Set(extension.TagPolicy, nil)
	all, tags, err := client.DescribeACLsTagged(c.Ctx, c.Client(), client.ACLFilter{}, asked)
	if errors.Is(err, kerr.SecurityDisabled) {
		return nil, nil, errNoAuthorizer
	}
	if err != nil {
		return nil, nil, err
	}
	tags.Each(func(tag uint32, value []byte) {
		if tag == extension.TagPolicy {
			err = json.Unmarshal(value, &policy)
		}
	})
	if err != nil {
		return nil, nil, err
	}
	slices.SortFunc(all, client.CompareACLs)
	for _, a := range all {
		entries = append(entries, acl.Entry{
			Principal: a.Principal, Host: a.Host,
			Resource: acl.ResourceType(a.Type), Name: a.Name, Pattern: acl.PatternType(a.Pattern),
			Operation: acl.Operation(a.Operation), Permission: acl.Permission(a.Permission),
		})
	}
	return entries, policy, nil
}

// accessRules returns the rules by which the brokers decide, and a note on what they leave out.
func accessRules(c *route.Call) (rules *acl.Rules, note string, err error) {
	entries, policy, err := accessPolicy(c)
	if err != nil {
		return nil, "", err
	}
	if policy == nil {
		policy = &acl.Policy{}
		note = "super.users and allow.everyone.if.no.acl.found are left out: only Gregor reveals them, to those who may alter the cluster."
	} else if policy.Custom {
		note = "The broker has a custom authorizer, which may decide otherwise."
	}
	return acl.NewRules(slices.Values(entries), acl.Options{SuperUsers: policy.SuperUsers, AllowIfNoACL: policy.AllowIfNoACL}), note, nil
}

type aclRow struct {
	Key                                        string
	Principal, Operation, Resource, Name, Host string `find:""`
	Prefixed, Deny, Binding                    bool
}

func aclRowOf(e acl.Entry) aclRow {
	return aclRow{
		Key:       fmt.Sprintf("%q %q %q %d %d %d %d", e.Principal, e.Name, e.Host, e.Resource, e.Pattern, e.Operation, e.Permission),
		Principal: e.Principal, Host: e.Host, Operation: route.OperationWord(e.Operation),
		Resource: route.ACLWord(kmsg.ACLResourceType(e.Resource).String()), Name: e.Name,
		Prefixed: e.Pattern == acl.Prefixed, Deny: e.Permission == acl.Deny, Binding: e.IsBinding(),
	}
}

func listACLs(c *route.Call, _ route.None) (rows []aclRow, err error) {
	entries, _, err := accessPolicy(c)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		rows = append(rows, aclRowOf(e))
	}
	return rows, nil
}

type roleRow struct {
	Name    string
	Grants  int
	Holders []string `find:""`
}

func listRoles(c *route.Call, _ route.None) ([]*roleRow, error) {
	entries, _, err := accessPolicy(c)
	if err != nil {
		return nil, err
	}
	roles := map[string]*roleRow{}
	row := func(name string) *roleRow {
		if roles[name] == nil {
			roles[name] = &roleRow{Name: name}
		}
		return roles[name]
	}
	for _, e := range entries {
		if name, ok := strings.CutPrefix(e.Principal, acl.RolePrefix); ok {
			row(name).Grants++
		} else if name, ok := assignedRole(e); ok {
			r := row(name)
			r.Holders = append(r.Holders, e.Principal)
		}
	}
	return slices.SortedFunc(maps.Values(roles), func(a, b *roleRow) int { return cmp.Compare(a.Name, b.Name) }), nil
}

// assignedRole returns the role that an entry gives to its principal, if it does.
func assignedRole(e acl.Entry) (role string, ok bool) {
	return strings.TrimPrefix(e.Name, acl.RolePrefix), e.IsBinding() && e.Permission == acl.Allow
}

type accessDecision struct {
	Allowed, Grantable bool // Grantable: a new entry would allow it
	Reason, Note       string
}

func explainAccess(c *route.Call, in struct {
	aclForm
	Groups []string
}) (d accessDecision, err error) {
	asked, err := in.entries()
	if err != nil {
		return d, err
	}
	a, host := asked[0], strings.TrimSpace(in.Host)
	if len(asked) > 1 || a.Operation == kmsg.ACLOperationAll || a.Pattern != kmsg.ACLResourcePatternTypeLiteral || a.Name == "*" {
		return d, route.Invalid("Ask about one operation and one name, without *.")
	}
	if host != "" && net.ParseIP(host) == nil {
		return d, route.Invalid("The host must be an IP address.")
	}
	rules, note, err := accessRules(c)
	if err != nil {
		return d, err
	}
	why := rules.Of(a.Principal, host, in.Groups...).Why(acl.ResourceType(a.Type), acl.Operation(a.Operation), a.Name)
	return accessDecision{Allowed: why.Allowed, Grantable: !why.Allowed && why.Entry == nil, Reason: why.String(), Note: note}, nil
}

type holderRow struct {
	Key, Principal, Host string
	Operations, Through  []string `find:""`
}

func listTopicAccess(c *route.Call, in struct{ Topic string }) (rows []holderRow, err error) {
	rules, _, err := accessRules(c)
	if err != nil {
		return nil, err
	}
	for _, h := range rules.Who(acl.Topic, in.Topic, acl.All) {
		row := holderRow{Key: h.Principal + " " + h.Host, Principal: h.Principal, Host: h.Host, Through: h.Through}
		for _, op := range h.Operations {
			row.Operations = append(row.Operations, route.OperationWord(op))
		}
		rows = append(rows, row)
	}
	return rows, nil
}
