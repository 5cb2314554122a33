// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

// clusterResource is the only resource of its type.
var clusterResource = client.ACLResource{
	Type: kmsg.ACLResourceTypeCluster, Name: "kafka-cluster", Pattern: kmsg.ACLResourcePatternTypeLiteral,
}

func (t *aclsTool) patternType() (kmsg.ACLResourcePatternType, error) {
	for p := kmsg.ACLResourcePatternTypeAny; p <= kmsg.ACLResourcePatternTypePrefixed; p++ {
		if strings.EqualFold(p.String(), t.pattern.Value()) {
			return p, nil
		}
	}
	return 0, &badArgument{fmt.Errorf("Cannot parse argument '%s' of option resource-pattern-type", t.pattern.Value())}
}

// resources are those that the options name, in order; needed: none is an error.
func (t *aclsTool) resources(needed bool) (out []client.ACLResource, err error) {
	pattern, err := t.patternType()
	if err != nil {
		return nil, err
	}
	for _, r := range []struct {
		kind  kmsg.ACLResourceType
		names []string
	}{
		{kmsg.ACLResourceTypeTopic, t.topic.Values}, {kmsg.ACLResourceTypeGroup, t.group.Values}, {kmsg.ACLResourceTypeTransactionalId, t.txn.Values},
		{kmsg.ACLResourceTypeDelegationToken, t.token.Values}, {kmsg.ACLResourceTypeUser, t.user.Values},
	} {
		for _, name := range r.names {
			if r.kind != kmsg.ACLResourceTypeTransactionalId {
				name = strings.TrimSpace(name)
			}
			out = append(out, client.ACLResource{Type: r.kind, Name: name, Pattern: pattern})
		}
	}
	if pattern == kmsg.ACLResourcePatternTypeLiteral && (t.cluster.Given || t.idempotent.Given) {
		out = append(out, clusterResource)
	}
	if len(out) == 0 && needed {
		return nil, t.o.Usage("You must provide at least one resource: --topic <topic> or --cluster or --group <group> or --delegation-token <Delegation Token ID>")
	}
	slices.SortFunc(out, func(a, b client.ACLResource) int {
		return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.Name, b.Name))
	})
	return slices.Compact(out), nil
}

// principals are the values of an option, type:name each.
func (t *aclsTool) principals(o *java.Option) (out []string, err error) {
	for _, v := range o.Values {
		v = strings.TrimSpace(v)
		if !strings.Contains(v, ":") {
			return nil, &badArgument{fmt.Errorf("expected a string in format principalType:principalName but got %s", v)}
		}
		out = append(out, v)
	}
	slices.Sort(out)
	return slices.Compact(out), nil
}

// rules are the ACLs for each resource that the options ask for. A resource without principals has none.
func (t *aclsTool) rules() ([]rule, error) {
	resources, err := t.resources(true)
	if err != nil {
		return nil, err
	}
	if t.idempotent.Given && !slices.Contains(resources, clusterResource) { // also with --resource-pattern-type prefixed
		resources = append(resources, clusterResource)
	}

	names := t.operation.Values
	if len(names) == 0 {
		names = []string{t.operation.DefaultValue}
	}
	var asked []kmsg.ACLOperation
	for _, name := range names {
		o, _ := client.ParseACLOperation(strings.TrimSpace(name)) // an unknown one is refused below, as in Kafka
		if strings.Contains(name, "_") {
			o = 0 // the tool knows the names without underscores only
		}
		asked = append(asked, o)
	}

	var out []rule
	for _, r := range resources {
		operations := asked
		if t.producer.Given || t.consumer.Given {
			operations = t.roleOperations(r.Type)
			if operations == nil {
				continue
			}
		}
		acls, err := t.entries(r, operations)
		if err != nil {
			return nil, err
		}
		for _, a := range acls {
			if err := client.CheckACLOperation(r.Type, a.Operation); err != nil {
				return nil, t.o.Usage("%s", err)
			}
		}
		out = append(out, rule{r, acls})
	}
	return out, nil
}

// roleOperations are what a producer, a consumer or both need of a type of resource.
func (t *aclsTool) roleOperations(kind kmsg.ACLResourceType) (out []kmsg.ACLOperation) {
	if t.producer.Given {
		switch kind {
		case kmsg.ACLResourceTypeTopic:
			out = append(out, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe, kmsg.ACLOperationCreate)
		case kmsg.ACLResourceTypeTransactionalId:
			out = append(out, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe)
		case kmsg.ACLResourceTypeCluster:
			if t.idempotent.Given {
				out = append(out, kmsg.ACLOperationIdempotentWrite)
			}
		}
	}
	if t.consumer.Given {
		switch kind {
		case kmsg.ACLResourceTypeTopic:
			out = append(out, kmsg.ACLOperationRead, kmsg.ACLOperationDescribe)
		case kmsg.ACLResourceTypeGroup:
			out = append(out, kmsg.ACLOperationRead)
		}
	}
	return out
}

// entries are the ACLs of one resource for all principals, operations and hosts.
func (t *aclsTool) entries(r client.ACLResource, operations []kmsg.ACLOperation) (out []client.ACL, err error) {
	for _, side := range []struct {
		permission       kmsg.ACLPermissionType
		principal, hosts *java.Option
	}{{kmsg.ACLPermissionTypeAllow, t.allow, t.allowHost}, {kmsg.ACLPermissionTypeDeny, t.deny, t.denyHost}} {
		principals, err := t.principals(side.principal)
		if err != nil {
			return nil, err
		}
		hosts := side.hosts.Values
		if len(hosts) == 0 {
			hosts = []string{"*"}
		}
		for _, p := range principals {
			for _, o := range operations {
				for _, host := range hosts {
					out = append(out, client.ACL{
						ACLResource: r, Principal: p, Host: strings.TrimSpace(host), Operation: o, Permission: side.permission,
					})
				}
			}
		}
	}
	slices.SortFunc(out, client.CompareACLs)
	return slices.Compact(out), nil
}
