// SPDX-License-Identifier: Apache-2.0

// Package aclname turns the names that commands and files use for principals, resources and roles into parts of ACLs.
package aclname

import (
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/security/acl"
)

// Principal turns a user's name into a principal. A principal stays as it is.
func Principal(name string) string {
	if strings.Contains(name, ":") {
		return name
	}
	return "User:" + name
}

// Resource returns the resource of a name. A name that ends with * stands for all names that begin so.
func Resource(t kmsg.ACLResourceType, name string) client.ACLResource {
	if prefix, ok := strings.CutSuffix(name, "*"); ok && prefix != "" {
		return client.ACLResource{Type: t, Name: prefix, Pattern: kmsg.ACLResourcePatternTypePrefixed}
	}
	return client.ACLResource{Type: t, Name: name, Pattern: kmsg.ACLResourcePatternTypeLiteral}
}

// Cluster returns the resource of the cluster itself.
func Cluster() client.ACLResource { return Resource(kmsg.ACLResourceTypeCluster, "kafka-cluster") }

// Connector returns the resource of a connector. A lone * is the prefix of all connectors.
func Connector(name string) client.ACLResource {
	return Resource(kmsg.ACLResourceTypeUser, acl.ConnectorPrefix+name)
}

// ConnectorOf returns the name of the connector that r stands for.
func ConnectorOf(r client.ACLResource) (name string, ok bool) {
	name, ok = strings.CutPrefix(r.Name, acl.ConnectorPrefix)
	return name, ok && r.Type == kmsg.ACLResourceTypeUser
}

// Operation reads the name of an operation, such as describe-configs.
func Operation(word string) (kmsg.ACLOperation, error) {
	o, err := client.ParseACLOperation(strings.ReplaceAll(word, "-", "_"))
	if err != nil {
		return 0, fmt.Errorf("%w: expected read, write, create, delete, alter, describe, describe-configs, alter-configs, cluster-action, idempotent-write, two-phase-commit or all", err)
	}
	return o, nil
}

// CheckOperation refuses operations that a resource does not have.
func CheckOperation(r client.ACLResource, o kmsg.ACLOperation) error {
	if _, ok := ConnectorOf(r); !ok {
		return client.CheckACLOperation(r.Type, o)
	}
	if o != kmsg.ACLOperationAlter && o != kmsg.ACLOperationDescribe && o != kmsg.ACLOperationAll {
		return errors.New("a connector has only the operations describe, alter and all")
	}
	return nil
}

// Binding is the entry that gives a role, as Role:name, to a principal.
func Binding(role, principal string) client.ACL {
	return client.ACL{
		ACLResource: client.ACLResource{Type: kmsg.ACLResourceTypeUser, Name: role, Pattern: kmsg.ACLResourcePatternTypeLiteral},
		Principal:   principal, Host: "*", Operation: kmsg.ACLOperationAll, Permission: kmsg.ACLPermissionTypeAllow,
	}
}

// Entry returns an ACL in the form in which brokers decide by it.
func Entry(a client.ACL) acl.Entry {
	return acl.Entry{Resource: acl.ResourceType(a.Type), Pattern: acl.PatternType(a.Pattern), Name: a.Name,
		Principal: a.Principal, Host: a.Host, Operation: acl.Operation(a.Operation), Permission: acl.Permission(a.Permission)}
}
