// SPDX-License-Identifier: Apache-2.0

package linksource

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/diagnose/linkstatus"
)

// What these methods find lets a link go on sooner. An old source, or one that refuses, gives no evidence, and the link waits.

// OngoingProducers needs Kafka 3.0, and sees only the transactional ids that the link's user may describe.
func (s *source) OngoingProducers(ctx context.Context) map[int64]bool {
	c, err := s.connect()
	if err != nil {
		return nil
	}

	const ongoing = "Ongoing"
	req := kmsg.NewPtrListTransactionsRequest()
	req.StateFilters = []string{ongoing}
	producers := map[int64]bool{}
	for _, shard := range c.RequestSharded(ctx, req) {
		if shard.Err != nil {
			continue
		}
		for _, t := range shard.Resp.(*kmsg.ListTransactionsResponse).TransactionStates {
			producers[t.ProducerID] = t.TransactionState == ongoing
		}
	}
	return producers
}

// TopicACLs needs Describe on the cluster.
func (s *source) TopicACLs(ctx context.Context) (acls []linkstatus.ACL) {
	c, err := s.connect()
	if err != nil {
		return nil
	}
	entries, err := client.DescribeACLs(ctx, c, client.ACLFilter{Type: kmsg.ACLResourceTypeTopic})
	if err != nil {
		return nil
	}

	for _, a := range entries {
		acls = append(acls, linkstatus.ACL{
			Type: int8(a.Type), Name: a.Name, Pattern: int8(a.Pattern), Principal: a.Principal, Host: a.Host,
			Operation: int8(a.Operation), Permission: int8(a.Permission),
		})
	}
	return acls
}
