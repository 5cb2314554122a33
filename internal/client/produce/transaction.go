// SPDX-License-Identifier: Apache-2.0

package produce

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// SupportsTransactionsV2 reports whether a cluster has the transactions of KIP-890.
func SupportsTransactionsV2(resp *kmsg.ApiVersionsResponse) bool {
	for _, f := range resp.FinalizedFeatures {
		if f.Name == "transaction.version" {
			return f.MaxVersionLevel >= 2
		}
	}
	return false
}

// LimitVersions returns the versions for the client of a Sender: those of requests that name their topics
// and belong to one transaction protocol.
func LimitVersions(transactionsV2 bool) *kversion.Versions {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.AddPartitionsToTxn.Int16(), 3)
	for key, version := range map[kmsg.Key]int16{kmsg.Produce: 11, kmsg.TxnOffsetCommit: 4, kmsg.EndTxn: 4} {
		if transactionsV2 {
			version++ // The next version of each selects KIP-890.
		}
		versions.SetMaxKeyVersion(key.Int16(), version)
	}
	return versions
}

// Transactional reports whether the sender writes in transactions.
func (s *Sender) Transactional() bool { return s.options.TransactionalID != nil }

// Initialize makes one attempt to get a producer id. That aborts an open transaction and fences its producer.
func (s *Sender) Initialize(ctx context.Context) error {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID = s.options.TransactionalID
	req.TransactionTimeoutMillis = int32(s.transactionTimeout.Milliseconds())
	resp, err := req.RequestWith(ctx, s.cluster)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return err
	}
	s.id = producerID{resp.ProducerID, resp.ProducerEpoch}
	clear(s.inTransaction)
	return nil
}

// addToTransaction makes one attempt to register partitions at the coordinator. With KIP-890 their leaders do that.
// A target without a leader is left out: nothing is sent to it, and the coordinator's error would hide its own.
func (s *Sender) addToTransaction(ctx context.Context, targets []*Target) error {
	if !s.Transactional() || s.options.TransactionsV2 {
		return nil
	}
	var missing []partition
	byTopic := map[string][]int32{}
	for _, t := range targets {
		if t.leader != noLeader && !s.inTransaction[t.partition] {
			missing = append(missing, t.partition)
			byTopic[t.Topic] = append(byTopic[t.Topic], t.Index)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	req := kmsg.AddPartitionsToTxnRequest{TransactionalID: *s.options.TransactionalID, ProducerID: s.id.id, ProducerEpoch: s.id.epoch}
	for topic, partitions := range byTopic {
		req.Topics = append(req.Topics, kmsg.AddPartitionsToTxnRequestTopic{Topic: topic, Partitions: partitions})
	}
	resp, err := req.RequestWith(ctx, s.cluster)
	if err != nil {
		return err
	}
	codes := map[partition]int16{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			codes[partition{t.Topic, p.Partition}] = p.ErrorCode
		}
	}
	if err := checkAnswers(missing, codes); err != nil {
		return err
	}
	for _, p := range missing {
		s.inTransaction[p] = true
	}
	return nil
}

// checkAnswers returns nil only if each partition of a request was answered without an error.
// It prefers the cause of a failure to the errors of partitions that were not attempted because of it.
func checkAnswers(asked []partition, codes map[partition]int16) error {
	var consequence error
	for _, p := range asked {
		code, answered := codes[p]
		err := kerr.ErrorForCode(code)
		switch {
		case !answered:
			consequence = p.wrap(ErrMissingPartition)
		case errors.Is(err, kerr.OperationNotAttempted):
			consequence = p.wrap(err)
		case err != nil:
			return p.wrap(err)
		}
	}
	return consequence
}

// CommitOffsets makes one attempt to add the offsets of a group to the open transaction.
// It sets the fields of req that describe the producer.
func (s *Sender) CommitOffsets(ctx context.Context, req *kmsg.TxnOffsetCommitRequest) error {
	if err := s.addGroupToTransaction(ctx, req.Group); err != nil {
		return err
	}
	req.TransactionalID = *s.options.TransactionalID
	req.ProducerID = s.id.id
	req.ProducerEpoch = s.id.epoch
	resp, err := req.RequestWith(ctx, s.cluster)
	if err != nil {
		return err
	}
	var asked []partition
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			asked = append(asked, partition{t.Topic, p.Partition})
		}
	}
	codes := map[partition]int16{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			codes[partition{t.Topic, p.Partition}] = p.ErrorCode
		}
	}
	return checkAnswers(asked, codes)
}

// addGroupToTransaction is needed only before KIP-890, with which the group's coordinator does that.
func (s *Sender) addGroupToTransaction(ctx context.Context, group string) error {
	if s.options.TransactionsV2 {
		return nil
	}
	req := kmsg.AddOffsetsToTxnRequest{
		TransactionalID: *s.options.TransactionalID, ProducerID: s.id.id, ProducerEpoch: s.id.epoch, Group: group,
	}
	resp, err := req.RequestWith(ctx, s.cluster)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// EndTransaction makes one attempt to commit or abort. The coordinator recognizes a repetition.
func (s *Sender) EndTransaction(ctx context.Context, commit bool) error {
	// The transaction may have ended even if no response arrives, and adding a partition twice does no harm.
	clear(s.inTransaction)
	req := kmsg.EndTxnRequest{TransactionalID: *s.options.TransactionalID, ProducerID: s.id.id, ProducerEpoch: s.id.epoch, Commit: commit}
	resp, err := req.RequestWith(ctx, s.cluster)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return err
	}
	if resp.ProducerID >= 0 {
		// With KIP-890, each transaction has a new epoch.
		s.id = producerID{resp.ProducerID, resp.ProducerEpoch}
	}
	return nil
}
