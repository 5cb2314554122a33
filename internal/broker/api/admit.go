// SPDX-License-Identifier: Apache-2.0

package api

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/memory"
	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/batch"
)

// Admit decides whether the node has memory for new state of a client, as memory.Budget.Admit does. A nil Admit admits everything.
//
// Differs from Kafka, which has no such refusals, and runs out of memory.
type Admit func(use memory.Use, bytes int64) error

// refusal returns nil, or an error of that kind whose message names the limit.
func (a Admit) refusal(kind *kerr.Error, use memory.Use, bytes int64) error {
	if a == nil {
		return nil
	}
	if err := a(use, bytes); err != nil {
		return apierror.New(kind, "%v", err)
	}
	return nil
}

// smallGroup is the size up to which a stored group always accepts members, so that applications can restart on a full node.
const smallGroup = 100

// joinRefusal returns an error if there is no memory for a new member of a group.
func (a Admit) joinRefusal(s *group.Shard, id string) error {
	if members, exists := s.Size(id); exists && members < smallGroup {
		return nil
	}
	return a.refusal(kerr.GroupMaxSizeReached, memory.Groups, group.GroupBytes+group.MemberBytes)
}

// commitRefusal returns an error if a commit would create a group for which there is no memory.
func (a Admit) commitRefusal(s *group.Shard, id string) error {
	if _, exists := s.Size(id); exists {
		return nil
	}
	return a.refusal(kerr.PolicyViolation, memory.Groups, group.GroupBytes+group.OffsetBytes)
}

// groupOperation runs on the loop of a group's shard.
type groupOperation = func(s *group.Shard, now time.Time, t coord.Ticket) coord.Result

// joining returns op, which is refused without memory if the request is that of a new member.
func (a Admit) joining(id string, isNew bool, op groupOperation) groupOperation {
	if !isNew {
		return op
	}
	return func(s *group.Shard, now time.Time, t coord.Ticket) coord.Result {
		if err := a.joinRefusal(s, id); err != nil {
			return coord.Result{Err: err}
		}
		return op(s, now, t)
	}
}

// producerBytes estimates what a partition keeps for one producer.
const producerBytes = 256

// producerRefusal returns an error if records are the first of a producer for which there is no memory. A producer that has written
// over this connection is not new. Producers retry the error.
func (a Admit) producerRefusal(c *Call, records []byte) error {
	v := batch.View(records)
	if a == nil || len(v) < batch.HeaderSize || !v.HasProducerID() || v.BaseSequence() != 0 || v.Attributes().Transactional() {
		return nil
	}
	if c.Conn != nil {
		if last, wrote := c.Conn.LastWrite(""); wrote && last.Producer == v.ProducerID() {
			return nil
		}
	}
	return a.refusal(kerr.ThrottlingQuotaExceeded, memory.Producers, producerBytes)
}
