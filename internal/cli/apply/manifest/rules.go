// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/aclname"
	"gregor/internal/security/acl"
)

// A rule is an entry of acls: one resource with operations and hosts. It stands for an ACL for each combination.

var (
	resourceTypes = map[string]kmsg.ACLResourceType{
		"topic": kmsg.ACLResourceTypeTopic, "group": kmsg.ACLResourceTypeGroup, "transactionalId": kmsg.ACLResourceTypeTransactionalId,
		"cluster": kmsg.ACLResourceTypeCluster, "delegationToken": kmsg.ACLResourceTypeDelegationToken, "user": kmsg.ACLResourceTypeUser,
	}
	resourceKeys = append(slices.Sorted(maps.Keys(resourceTypes)), "connector")
	ruleKeys     = slices.Concat(resourceKeys, []string{"pattern", "allow", "deny", "hosts"})
	patterns     = map[string]kmsg.ACLResourcePatternType{
		"literal": kmsg.ACLResourcePatternTypeLiteral, "prefixed": kmsg.ACLResourcePatternTypePrefixed,
	}
)

func (r *reader) rules(f field, principal string) []ACL {
	return slices.Concat(readList(r, f, func(rule field) []ACL { return r.rule(rule, principal) })...)
}

func (r *reader) rule(f field, principal string) (acls []ACL) {
	fields := r.fields(f, ruleKeys...)
	entry := client.ACL{ACLResource: r.resource(f, fields), Principal: principal}
	hosts := r.hosts(fields["hosts"])
	operations := append(items(fields["allow"]), items(fields["deny"])...)
	if len(operations) == 0 {
		r.problems.Addf(f.line, "expected allow or deny with operations, such as allow: [read]")
	}

	r.acls += len(operations) * len(hosts)
	if r.acls > maxACLs {
		r.problems.Addf(f.line, "there are more than %d ACLs; apply them in several runs", maxACLs)
		return nil
	}

	for _, item := range operations {
		operation, err := aclname.Operation(r.name(item))
		if err != nil {
			r.problems.Addf(item.line, "%w", err)
			return nil
		}

		entry.Operation = operation
		entry.Permission = kmsg.ACLPermissionTypeAllow
		if item.key == "deny" {
			entry.Permission = kmsg.ACLPermissionTypeDeny
		}
		for _, host := range hosts {
			entry.Host = host
			acls = append(acls, ACL{f.line, entry})
		}
	}
	return acls
}

func (r *reader) hosts(f field) (hosts []string) {
	if !f.given() {
		return []string{"*"}
	}

	for _, item := range items(f) {
		hosts = append(hosts, r.name(item))
	}
	if len(hosts) == 0 {
		r.problems.Addf(f.line, "hosts is empty; leave it out for all hosts")
	}
	return hosts
}

func (r *reader) resource(f field, fields map[string]field) client.ACLResource {
	keys := slices.DeleteFunc(slices.Clone(resourceKeys), func(key string) bool { return !fields[key].given() })
	if len(keys) != 1 {
		r.problems.Addf(f.line, "expected exactly one of %s", strings.Join(resourceKeys, ", "))
		return client.ACLResource{}
	}

	named := fields[keys[0]]
	resourceType, name := resourceTypes[named.key], r.name(named)
	switch named.key {
	case "connector":
		resourceType, name = kmsg.ACLResourceTypeUser, acl.ConnectorPrefix+name
	case "cluster":
		name = aclname.Cluster().Name
		if !r.flag(named) {
			r.problems.Addf(named.line, "expected cluster: true")
		}
	}

	if word, given := r.text(fields["pattern"]); given {
		pattern, ok := patterns[strings.ToLower(word)]
		if !ok {
			r.problems.Addf(fields["pattern"].line, "pattern: expected literal or prefixed")
		}
		return client.ACLResource{Type: resourceType, Name: name, Pattern: pattern}
	}

	if strings.Contains(strings.TrimSuffix(name, "*"), "*") {
		r.problems.Addf(named.line, "%s: * is a wildcard only at the end of a name", name)
	}
	return aclname.Resource(resourceType, name)
}

// spell reverses reader.resource. The pattern is empty if the name implies it.
func spell(r client.ACLResource) (key, name, pattern string) {
	for candidate, resourceType := range resourceTypes {
		if resourceType == r.Type {
			key = candidate
		}
	}

	name = r.Name
	isPrefix := r.Pattern == kmsg.ACLResourcePatternTypePrefixed
	if connector, ok := aclname.ConnectorOf(r); ok && (connector != "" || isPrefix) {
		key, name = "connector", connector
	}

	pattern = command.ACLWord(r.Pattern.String())
	switch {
	case r == aclname.Cluster():
		return key, "true", ""
	case key == "cluster":
		return key, "true", pattern
	case strings.Contains(name, "*") && (isPrefix || r.Name != "*"):
		return key, name, pattern
	case isPrefix:
		return key, name + "*", ""
	}
	return key, name, ""
}

// assignedRole returns the role that an entry gives to a user, if the key roles can express that.
func assignedRole(a client.ACL) (role string, ok bool) {
	role, ok = strings.CutPrefix(a.Name, acl.RolePrefix)
	return role, ok && a == aclname.Binding(a.Name, a.Principal) && !strings.HasPrefix(a.Principal, acl.RolePrefix)
}

func operationWord(a client.ACL) string { return command.ACLWord(client.ACLOperationName(a.Operation)) }

// Describe returns an entry, without its principal, in the words of a file.
func Describe(a client.ACL) string {
	if role, ok := assignedRole(a); ok {
		return "role " + role
	}

	key, name, pattern := spell(a.ACLResource)
	words := []string{command.ACLWord(a.Permission.String()), operationWord(a), "on", key}
	if key != "cluster" {
		words = append(words, name)
	}
	if pattern != "" {
		words = append(words, "("+pattern+")")
	}
	if a.Host != "*" {
		words = append(words, "from", a.Host)
	}
	return strings.Join(words, " ")
}
