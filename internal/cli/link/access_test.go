// SPDX-License-Identifier: Apache-2.0

package link

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/security/acl"
	"gregor/internal/testing/assert"
)

// accessLog notes the resources of the ACLs that it is sent, and the word "quota".
type accessLog []string

func (l *accessLog) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	create, isACL := req.(*kmsg.CreateACLsRequest)
	if !isACL {
		*l = append(*l, "quota")
		return &kmsg.AlterClientQuotasResponse{Entries: make([]kmsg.AlterClientQuotasResponseEntry, 1)}, nil
	}

	for _, c := range create.Creations {
		*l = append(*l, c.ResourceName)
	}
	return &kmsg.CreateACLsResponse{Results: make([]kmsg.CreateACLsResponseResult, len(create.Creations))}, nil
}

func TestPermissionsAreCopiedAfterWhatRestrictsThem(t *testing.T) {
	entry := func(kind kmsg.ACLResourceType, name string, permission kmsg.ACLPermissionType) linkstatus.ACL {
		return linkstatus.ACL{
			Type: int8(kind), Name: name, Pattern: int8(kmsg.ACLResourcePatternTypeLiteral), Principal: "User:ann", Host: "*",
			Operation: int8(kmsg.ACLOperationAll), Permission: int8(permission),
		}
	}
	const role = acl.RolePrefix + "restricted"
	d := &accessDifference{
		ACLs: []linkstatus.ACL{
			entry(kmsg.ACLResourceTypeTopic, "allowed", kmsg.ACLPermissionTypeAllow),
			entry(kmsg.ACLResourceTypeUser, role, kmsg.ACLPermissionTypeAllow),
			entry(kmsg.ACLResourceTypeTopic, "denied", kmsg.ACLPermissionTypeDeny),
		},
		Quotas: []linkstatus.Quota{{Entity: map[string]*string{"user": nil}, Values: map[string]float64{"producer_byte_rate": 1}}},
	}

	var sent accessLog
	assert.NoError(t, d.add(t.Context(), &sent))
	assert.Equal(t, "the order", sent, accessLog{"quota", "denied", role, "allowed"})
}
