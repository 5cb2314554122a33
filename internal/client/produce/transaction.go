// SPDX-License-Identifier: Apache-2.0

package produce

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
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

// Versions restricts a client to requests that name their topics and belong to one transaction protocol.
func (o Options) Versions() kgo.Opt {
	var produce, endTxn int16 = 11, 4
	if o.TransactionsV2 {
		produce, endTxn = 12, 5
	}
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.AddPartitionsToTxn.Int16(), 3)
	versions.SetMaxKeyVersion(kmsg.Produce.Int16(), produce)
	versions.SetMaxKeyVersion(kmsg.EndTxn.Int16(), endTxn)
	return kgo.MaxVersions(versions)
}

// Initialize makes one attempt to get a producer id. That aborts an open transaction and fences its producer.
func (s *Sender) Initialize(ctx context.Context) error {
	timeout, _ := s.client.OptValue(kgo.TransactionTimeout).(time.Duration)
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis = s.TransactionalID, int32(timeout.Milliseconds())
	resp, err := req.RequestWith(ctx, s.client)
	if err != nil {
		return err
	}
	if resp.ErrorCode == 0 {
		s.id = producerID{resp.ProducerID, resp.ProducerEpoch}
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// addToTransaction makes one attempt to register partitions at the coordinator. With KIP-890 their leaders do that.
func (s *Sender) addToTransaction(ctx context.Context, targets []*Target) error {
	if s.TransactionalID == nil || s.TransactionsV2 {
		return nil
	}
	missing := map[string][]int32{}
	for _, t := range targets {
		if !s.inTransaction[t.partition] {
			missing[t.Topic] = append(missing[t.Topic], t.Index)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	req := kmsg.AddPartitionsToTxnRequest{TransactionalID: *s.TransactionalID, ProducerID: s.id.id, ProducerEpoch: s.id.epoch}
	for topic, partitions := range missing {
		req.Topics = append(req.Topics, kmsg.AddPartitionsToTxnRequestTopic{Topic: topic, Partitions: partitions})
	}
	resp, err := req.RequestWith(ctx, s.client)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			s.inTransaction[partition{t.Topic, p.Partition}] = p.ErrorCode == 0
			if p.ErrorCode != 0 && (err == nil || p.ErrorCode != kerr.OperationNotAttempted.Code) {
				err = partition{t.Topic, p.Partition}.wrap(kerr.ErrorForCode(p.ErrorCode))
			}
		}
	}
	for _, t := range targets {
		if err == nil && !s.inTransaction[t.partition] {
			err = t.wrap(errNoAnswer)
		}
	}
	return err
}

// EndTransaction makes one attempt to commit or abort. The coordinator recognizes a repetition.
func (s *Sender) EndTransaction(ctx context.Context, commit bool) error {
	req := kmsg.EndTxnRequest{TransactionalID: *s.TransactionalID, ProducerID: s.id.id, ProducerEpoch: s.id.epoch, Commit: commit}
	resp, err := req.RequestWith(ctx, s.client)
	if err != nil {
		return err
	}
	if resp.ErrorCode == 0 && resp.ProducerID >= 0 { // KIP-890: each transaction has a new epoch
		s.id = producerID{resp.ProducerID, resp.ProducerEpoch}
	}
	clear(s.inTransaction)
	return kerr.ErrorForCode(resp.ErrorCode)
}
