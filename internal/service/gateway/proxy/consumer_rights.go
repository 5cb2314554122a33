// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/security/acl"
)

// checkReadable refuses records that the sender of this request may not read. A consumer fetches ahead, so a broker
// may have given them to it under other ACLs, for other groups, or for another address of the user.
func (c *call) checkReadable(records []*kgo.Record) error {
	node := c.env.Node
	if node == nil {
		return nil
	}
	rights := node.Rights(c.identity.Client())
	for i, r := range records {
		if (i > 0 && r.Topic == records[i-1].Topic) || rights.May(acl.Topic, acl.Read, r.Topic) {
			continue
		}
		node.AuditDenial(c.identity.Client(), c.env.Name, "Fetch", acl.Topic, acl.Read, r.Topic)
		return kerr.TopicAuthorizationFailed
	}
	return nil
}
