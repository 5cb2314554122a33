// SPDX-License-Identifier: Apache-2.0

package client

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ACLResource is what ACLs are for.
type ACLResource struct {
	Type    kmsg.ACLResourceType
	Name    string
	Pattern kmsg.ACLResourcePatternType
}

// ACL is an access control entry.
type ACL struct {
	ACLResource
	Principal  string // such as User:alice
	Host       string
	Operation  kmsg.ACLOperation
	Permission kmsg.ACLPermissionType
}

// Filter selects exactly this entry.
func (a ACL) Filter() ACLFilter {
	return ACLFilter{
		Type: a.Type, Name: &a.Name, Pattern: a.Pattern, Principal: &a.Principal, Host: &a.Host, Operation: a.Operation,
		Permission: a.Permission,
	}
}

// CompareACLs orders entries by resource, principal and operation.
func CompareACLs(a, b ACL) int {
	return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Pattern, b.Pattern),
		cmp.Compare(a.Principal, b.Principal),
		cmp.Compare(a.Operation, b.Operation), cmp.Compare(a.Permission, b.Permission), cmp.Compare(a.Host, b.Host))
}

// ACLFilter selects ACLs. Zero fields match everything.
type ACLFilter struct {
	Type       kmsg.ACLResourceType
	Name       *string
	Pattern    kmsg.ACLResourcePatternType
	Principal  *string
	Host       *string
	Operation  kmsg.ACLOperation
	Permission kmsg.ACLPermissionType
}

// whole is the filter as the protocol has it, in which ANY has a code of its own.
func (f ACLFilter) whole() ACLFilter {
	f.Type = max(f.Type, kmsg.ACLResourceTypeAny)
	f.Pattern = max(f.Pattern, kmsg.ACLResourcePatternTypeAny)
	f.Operation = max(f.Operation, kmsg.ACLOperationAny)
	f.Permission = max(f.Permission, kmsg.ACLPermissionTypeAny)
	return f
}

// twoPhaseCommit is an operation that kmsg has no name for (KIP-939).
const twoPhaseCommit kmsg.ACLOperation = 15

// ACLOperationName is Kafka's name of an operation, such as DESCRIBE_CONFIGS.
func ACLOperationName(o kmsg.ACLOperation) string {
	if o == twoPhaseCommit {
		return "TWO_PHASE_COMMIT"
	}
	return o.String()
}

// ParseACLOperation reads the name of an operation, with or without underscores and in any case.
func ParseACLOperation(name string) (kmsg.ACLOperation, error) {
	plain := func(s string) string { return strings.ToUpper(strings.ReplaceAll(s, "_", "")) }
	for o := kmsg.ACLOperationAll; o <= twoPhaseCommit; o++ {
		if plain(ACLOperationName(o)) == plain(name) {
			return o, nil
		}
	}
	return 0, fmt.Errorf("there is no operation %q", name)
}

// aclOperations are the operations that a type of resource has, beside ALL.
var aclOperations = map[kmsg.ACLResourceType][]kmsg.ACLOperation{
	kmsg.ACLResourceTypeTopic: {kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationCreate, kmsg.ACLOperationDelete, kmsg.ACLOperationAlter,
		kmsg.ACLOperationDescribe, kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationAlterConfigs},
	kmsg.ACLResourceTypeGroup: {kmsg.ACLOperationRead, kmsg.ACLOperationDelete, kmsg.ACLOperationDescribe, kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationAlterConfigs},
	kmsg.ACLResourceTypeCluster: {kmsg.ACLOperationCreate, kmsg.ACLOperationAlter, kmsg.ACLOperationDescribe, kmsg.ACLOperationClusterAction,
		kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationAlterConfigs, kmsg.ACLOperationIdempotentWrite},
	kmsg.ACLResourceTypeTransactionalId: {kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe, twoPhaseCommit},
	kmsg.ACLResourceTypeDelegationToken: {kmsg.ACLOperationDescribe},
	kmsg.ACLResourceTypeUser:            {kmsg.ACLOperationCreateTokens, kmsg.ACLOperationDescribeTokens},
}

// CheckACLOperation refuses operations that do not exist for a type of resource.
func CheckACLOperation(t kmsg.ACLResourceType, o kmsg.ACLOperation) error {
	names := []string{"ALL"}
	for _, valid := range aclOperations[t] {
		if o == valid {
			return nil
		}
		names = append(names, ACLOperationName(valid))
	}
	if o == kmsg.ACLOperationAll {
		return nil
	}
	return fmt.Errorf("ResourceType %s only supports operations [%s]", t, strings.Join(names, ", "))
}

// DescribeACLs asks for the entries that a filter selects.
func DescribeACLs(ctx context.Context, to kmsg.Requestor, f ACLFilter) ([]ACL, error) {
	out, _, err := DescribeACLsTagged(ctx, to, f, kmsg.Tags{})
	return out, err
}

// DescribeACLsTagged is DescribeACLs with the tagged fields of request and response.
func DescribeACLsTagged(ctx context.Context, to kmsg.Requestor, f ACLFilter, asked kmsg.Tags) (out []ACL, tags kmsg.Tags, err error) {
	f = f.whole()
	req := kmsg.NewPtrDescribeACLsRequest()
	req.UnknownTags = asked
	req.ResourceType = f.Type
	req.ResourceName = f.Name
	req.ResourcePatternType = f.Pattern
	req.Principal = f.Principal
	req.Host = f.Host
	req.Operation = f.Operation
	req.PermissionType = f.Permission
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return nil, tags, err
	}
	for _, r := range resp.Resources {
		for _, a := range r.ACLs {
			out = append(out, ACL{
				ACLResource: ACLResource{r.ResourceType, r.ResourceName, r.ResourcePatternType},
				Principal:   a.Principal, Host: a.Host, Operation: a.Operation, Permission: a.PermissionType,
			})
		}
	}
	return out, resp.UnknownTags, CodeError(resp.ErrorCode, resp.ErrorMessage)
}

// CreateACLs adds entries, and returns the first error.
func CreateACLs(ctx context.Context, to kmsg.Requestor, acls []ACL) error {
	req := kmsg.NewPtrCreateACLsRequest()
	for _, a := range acls {
		c := kmsg.NewCreateACLsRequestCreation()
		c.ResourceType = a.Type
		c.ResourceName = a.Name
		c.ResourcePatternType = a.Pattern
		c.Principal = a.Principal
		c.Host = a.Host
		c.Operation = a.Operation
		c.PermissionType = a.Permission
		req.Creations = append(req.Creations, c)
	}
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return err
	}
	for _, r := range resp.Results {
		if err := CodeError(r.ErrorCode, r.ErrorMessage); err != nil {
			return err
		}
	}
	return nil
}

// DeleteACLs removes the entries that filters select, and returns them.
func DeleteACLs(ctx context.Context, to kmsg.Requestor, filters []ACLFilter) (out []ACL, err error) {
	req := kmsg.NewPtrDeleteACLsRequest()
	for _, f := range filters {
		f = f.whole()
		c := kmsg.NewDeleteACLsRequestFilter()
		c.ResourceType = f.Type
		c.ResourceName = f.Name
		c.ResourcePatternType = f.Pattern
		c.Principal = f.Principal
		c.Host = f.Host
		c.Operation = f.Operation
		c.PermissionType = f.Permission
		req.Filters = append(req.Filters, c)
	}
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Results {
		if err := CodeError(r.ErrorCode, r.ErrorMessage); err != nil {
			return out, err
		}
		for _, a := range r.MatchingACLs {
			out = append(out, ACL{
				ACLResource: ACLResource{a.ResourceType, a.ResourceName, a.ResourcePatternType},
				Principal:   a.Principal, Host: a.Host, Operation: a.Operation, Permission: a.PermissionType,
			})
		}
	}
	return out, nil
}
