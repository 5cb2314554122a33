// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/apply/manifest"
	"gregor/internal/client"
)

// The protocol does not tell a client its principal, and a certificate or a token is mapped to one by the brokers' rules.
// But a user that changes ACLs is a super user, who needs no entries, or else one of the administrators.

func decides(a client.ACL, operation kmsg.ACLOperation, permission kmsg.ACLPermissionType) bool {
	covers := a.Operation == operation || a.Operation == kmsg.ACLOperationAll
	return a.Type == kmsg.ACLResourceTypeCluster && covers && a.Permission == permission
}

func decidesAlter(a client.ACL, permission kmsg.ACLPermissionType) bool {
	return decides(a, kmsg.ACLOperationAlter, permission)
}

// administrators returns the principals that an entry or a role allows an operation on the cluster.
func administrators(entries []client.ACL, operation kmsg.ACLOperation) map[string]bool {
	admins := map[string]bool{}
	for _, a := range entries {
		if decides(a, operation, kmsg.ACLPermissionTypeAllow) {
			admins[a.Principal] = true
		}
	}

	for _, a := range entries {
		if isBinding(a) && admins[a.Name] {
			admins[a.Principal] = true
		}
	}
	return admins
}

// mayLockOut tells whether changes of entries may take from the caller the right to change them back.
func (p *planner) mayLockOut(added, removed []client.ACL, admins map[string]bool) bool {
	mayBindCaller := func(a client.ACL) bool {
		isOneUser := strings.HasPrefix(a.Principal, manifest.UserPrefix) && a.Principal != manifest.UserPrefix+"*"
		return p.state.Caller == "" || !isOneUser || a.Principal == p.state.Caller
	}
	denies := func(a client.ACL) bool {
		withholdsRole := isBinding(a) && admins[a.Name] && a.Permission == kmsg.ACLPermissionTypeDeny
		return mayBindCaller(a) && (withholdsRole || decidesAlter(a, kmsg.ACLPermissionTypeDeny))
	}
	allowed := func(a client.ACL) bool {
		givesRole := isBinding(a) && admins[a.Name] && a.Permission == kmsg.ACLPermissionTypeAllow
		return mayBindCaller(a) && (givesRole || decidesAlter(a, kmsg.ACLPermissionTypeAllow))
	}
	return slices.ContainsFunc(added, denies) || slices.ContainsFunc(removed, allowed)
}
