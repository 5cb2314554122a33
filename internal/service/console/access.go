// SPDX-License-Identifier: Apache-2.0

package console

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
	"gregor/internal/security/acl"
)

func init() {
	areas = append(areas, area{name: "access", names: userNames, counts: countNames("access", userNames), routes: func() []route {
		const reading, changing = "Describe on the cluster", "Alter on the cluster"
		return []route{
			list("users", reading, listUsers).every(servicePeriod),
			list("acls", reading, listACLs).every(servicePeriod),
			list("roles", reading, listRoles).every(servicePeriod),
			list("quotas", "DescribeConfigs on the cluster", listQuotas).every(servicePeriod),
			read("quotas/throttled", reading, listThrottled),
			read("acl/why", reading, explainAccess),
			list("topic/access", reading, listTopicAccess).every(servicePeriod),
			change("user/save", changing, saveUser),
			change("user/delete", changing, deleteUser),
			change("acl/add", changing, addACLs),
			change("acl/remove", changing, removeACL),
			change("quota/set", "AlterConfigs on the cluster", setQuota),
		}
	}})
}

// accessPolicy returns all ACLs, and the broker's settings for them or nil if it does not reveal these.
func (c *call) accessPolicy() (entries []acl.Entry, policy *acl.Policy, err error) {
	var asked kmsg.Tags
	asked.Set(acl.PolicyTag, nil)
	all, tags, err := client.DescribeACLsTagged(c.ctx, c.client(), client.ACLFilter{}, asked)
	if errors.Is(err, kerr.SecurityDisabled) {
		return nil, nil, fail(http.StatusNotImplemented, "Access control is off, so every client may do everything. The setting authorizer.class.name turns it on.")
	}
	tags.Each(func(tag uint32, value []byte) {
		if tag == acl.PolicyTag {
			err = cmp.Or(err, json.Unmarshal(value, &policy))
		}
	})
	slices.SortFunc(all, client.CompareACLs)
	for _, a := range all {
		entries = append(entries, acl.Entry{Principal: a.Principal, Host: a.Host, Name: a.Name,
			Resource: acl.ResourceType(a.Type), Pattern: acl.PatternType(a.Pattern), Operation: acl.Operation(a.Operation), Permission: acl.Permission(a.Permission)})
	}
	return entries, policy, err
}

// accessRules returns the rules by which the brokers decide, and a note on what they leave out.
func (c *call) accessRules() (rules *acl.Rules, note string, err error) {
	entries, policy, err := c.accessPolicy()
	if policy == nil {
		policy, note = &acl.Policy{}, "super.users and allow.everyone.if.no.acl.found are left out: only Gregor reveals them, to those who may alter the cluster."
	} else if policy.Custom {
		note = "The broker has a custom authorizer, which may decide otherwise."
	}
	return acl.NewRules(slices.Values(entries), acl.Options{SuperUsers: policy.SuperUsers, AllowIfNoACL: policy.AllowIfNoACL}), note, err
}

// aclWord writes a constant of the protocol as the command line does.
func aclWord(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "-")) }

func operationWord(op acl.Operation) string {
	return aclWord(client.ACLOperationName(kmsg.ACLOperation(op)))
}

type aclRow struct {
	Key                                        string
	Principal, Operation, Resource, Name, Host string `find:""`
	Prefixed, Deny, Binding                    bool
}

func aclRowOf(e acl.Entry) aclRow {
	key := fmt.Sprintf("%q %q %q %d %d %d %d", e.Principal, e.Name, e.Host, e.Resource, e.Pattern, e.Operation, e.Permission)
	return aclRow{key, e.Principal, operationWord(e.Operation), aclWord(kmsg.ACLResourceType(e.Resource).String()), e.Name, e.Host, e.Pattern == acl.Prefixed, e.Permission == acl.Deny, e.IsBinding()}
}

func listACLs(c *call, _ none) (rows []aclRow, err error) {
	entries, _, err := c.accessPolicy()
	for _, e := range entries {
		rows = append(rows, aclRowOf(e))
	}
	return rows, err
}

type roleRow struct {
	Name    string
	Grants  int
	Holders []string `find:""`
}

func listRoles(c *call, _ none) ([]roleRow, error) {
	entries, _, err := c.accessPolicy()
	roles := map[string]roleRow{}
	for _, e := range entries {
		if name, ok := strings.CutPrefix(e.Principal, acl.RolePrefix); ok {
			roles[name] = roleRow{name, roles[name].Grants + 1, roles[name].Holders}
		} else if e.IsBinding() && e.Permission == acl.Allow {
			name = strings.TrimPrefix(e.Name, acl.RolePrefix)
			roles[name] = roleRow{name, roles[name].Grants, append(roles[name].Holders, e.Principal)}
		}
	}
	return slices.SortedFunc(maps.Values(roles), func(a, b roleRow) int { return cmp.Compare(a.Name, b.Name) }), err
}

type accessDecision struct {
	Allowed, Grantable bool // Grantable: a new entry would allow it
	Reason, Note       string
}

func explainAccess(c *call, in struct {
	aclForm
	Groups []string
}) (d accessDecision, err error) {
	asked, err := in.entries()
	if err != nil {
		return d, err
	}
	a, host := asked[0], strings.TrimSpace(in.Host)
	if len(asked) > 1 || a.Operation == kmsg.ACLOperationAll || a.Pattern != kmsg.ACLResourcePatternTypeLiteral || a.Name == "*" {
		return d, invalid("Ask about one operation and one name, without *.")
	}
	if host != "" && net.ParseIP(host) == nil {
		return d, invalid("The host must be an IP address.")
	}
	rules, note, err := c.accessRules()
	why := rules.Of(a.Principal, host, in.Groups...).Why(acl.ResourceType(a.Type), acl.Operation(a.Operation), a.Name)
	return accessDecision{why.Allowed, !why.Allowed && why.Entry == nil, why.String(), note}, err
}

type holderRow struct {
	Key, Principal, Host string
	Operations, Through  []string `find:""`
}

func listTopicAccess(c *call, in struct{ Topic string }) (rows []holderRow, err error) {
	rules, _, err := c.accessRules()
	for _, h := range rules.Who(acl.Topic, in.Topic, acl.All) {
		row := holderRow{h.Principal + " " + h.Host, h.Principal, h.Host, nil, h.Through}
		for _, op := range h.Operations {
			row.Operations = append(row.Operations, operationWord(op))
		}
		rows = append(rows, row)
	}
	return rows, err
}
