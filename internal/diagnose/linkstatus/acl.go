// SPDX-License-Identifier: Apache-2.0

package linkstatus

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Covers tells whether the entry is about the named resource.
func (a ACL) Covers(kind kmsg.ACLResourceType, name string) bool {
	switch {
	case kmsg.ACLResourceType(a.Type) != kind:
		return false
	case kmsg.ACLResourcePatternType(a.Pattern) == kmsg.ACLResourcePatternTypePrefixed:
		return strings.HasPrefix(name, a.Name)
	}
	return a.Name == name || a.Name == "*"
}

// Decides tells whether the entry gives the permission for the operation, be it alone or as one of all.
func (a ACL) Decides(permission kmsg.ACLPermissionType, operation kmsg.ACLOperation) bool {
	return a.Permission == int8(permission) && (a.Operation == int8(operation) || a.Operation == int8(kmsg.ACLOperationAll))
}

// ForEverybody tells whether the entry is about all users on all hosts.
func (a ACL) ForEverybody() bool { return a.Principal == "User:*" && a.Host == "*" }

// Fenced tells whether an entry denies everybody to write to the topic. Super users pass such a fence.
func Fenced(acls []ACL, topic string) bool {
	return slices.ContainsFunc(acls, func(a ACL) bool {
		return a.ForEverybody() && a.Decides(kmsg.ACLPermissionTypeDeny, kmsg.ACLOperationWrite) && a.Covers(kmsg.ACLResourceTypeTopic, topic)
	})
}
