// SPDX-License-Identifier: Apache-2.0

package node

import (
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/security/acl"
)

func TestRevokedRightDoesNotReturnWhilePartitionsCatchUp(t *testing.T) {
	t.Parallel()
	n := newVoters(t, 1).make(0, "authorizer.class.name="+config.StandardAuthorizer)
	with := func(img *meta.Image, permission acl.Permission) *meta.Image {
		next, _, err := img.With([]meta.Record{meta.ACLRecord{ACL: meta.ACL{
			Resource: int8(acl.Topic), Pattern: int8(acl.Literal), Name: "t", Principal: "User:a", Host: "*",
			Operation: int8(acl.Read), Permission: int8(permission),
		}}})
		if err != nil {
			t.Fatal(err)
		}
		return next
	}
	allowed := with(meta.Empty(), acl.Allow)
	denied := with(allowed, acl.Deny)
	served := n.health.served
	expect := func(when string, img *meta.Image, diverges bool) {
		may := n.access.RightsOf("User:a", "10.0.0.1").May(acl.Topic, acl.Read, "t")
		if served.Image() != img || may != (img == allowed) || served.diverges.Load() != diverges {
			t.Errorf("%s: version %d, may read %v, diverges %v; want %d, %v, %v",
				when, served.Image().Version(), may, served.diverges.Load(), img.Version(), img == allowed, diverges)
		}
	}

	served.loadRules()
	served.runAhead(allowed)
	expect("one ahead", allowed, true)
	served.runAhead(denied)
	served.setApplied(allowed, &n.image)
	expect("while they catch up", denied, true)
	served.setApplied(denied, &n.image)
	expect("afterwards", denied, false)
}
