// SPDX-License-Identifier: Apache-2.0

package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
)

// Offsets committed within a transaction are written at once, but take effect only with the
// transaction's commit marker. Until then they are pending in their slot.
//
//	TxnCommit  --> record of producer p --> slot.pending[p]
//	marker commit of p --> the slot's offset, unless a later record is there
//	marker abort of p  --> removed
//
// A fetch of stable offsets is refused while an offset is pending (KIP-447): the new owner of a
// partition must not start before an offset that is about to be committed. Loading the log has
// the same result.

// pending is an offset of an open transaction.
type pending struct {
	producer int64
	offset   *Offset
}

// place is the position of a slot.
type place struct {
	entry     *entry
	slot      *slot
	topic     string
	partition int32
}

var _ coord.Transactional = (*Shard)(nil)

// TxnCommit writes offsets into a client's transaction and answers with a
// *kmsg.TxnOffsetCommitResponse that has the request's topics in their order.
func (s *Shard) TxnCommit(now time.Time, req *kmsg.TxnOffsetCommitRequest, guard uint64) coord.Result {
	if g := s.group(req.Group); g != nil {
		if err := g.CheckTxnCommit(req); err != nil {
			return coord.Result{Err: err}
		}
	} else if s.isForQueue(req.Group) {
		return coord.Result{Err: errForQueue(req.Group)}
	} else if req.Generation >= 0 && req.Version >= 6 {
		return coord.Result{Err: kerr.GroupIDNotFound}
	} else if req.Generation >= 0 {
		return coord.Result{Err: kerr.IllegalGeneration}
	}
	r := coord.Result{Txn: &coord.InTxn{Producer: coord.Producer{ID: req.ProducerID, Epoch: req.ProducerEpoch}, VerificationGuard: guard}}
	reply := kmsg.NewPtrTxnOffsetCommitResponse()
	reply.Version = req.Version
	for i := range req.Topics {
		t := &req.Topics[i]
		rt := kmsg.NewTxnOffsetCommitResponseTopic()
		rt.Topic = t.Topic
		for k, p := range t.Partitions {
			rp := kmsg.NewTxnOffsetCommitResponseTopicPartition()
			rp.Partition = p.Partition
			metadata := ""
			if p.Metadata != nil {
				metadata = *p.Metadata
			}
			if utf16Length(metadata) > s.cfg.MaxMetadata {
				rp.ErrorCode = kerr.OffsetMetadataTooLarge.Code
			} else {
				o := Offset{
					Offset: p.Offset, LeaderEpoch: max(p.LeaderEpoch, -1), Metadata: metadata,
					CommittedAt: s.stamp(now), ExpiresAt: -1, TopicID: t.TopicID,
				}
				if k == len(t.Partitions)-1 {
					o.TopicSize = s.topicSize(req.Group, t.Topic)
				}
				r.Records = append(r.Records, offsetRecord(req.Group, t.Topic, p.Partition, o))
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		reply.Topics = append(reply.Topics, rt)
	}
	s.stats.OffsetCommits += int64(len(r.Records))
	r.Reply = reply
	return r
}

// EndTxn writes a marker, and replies with true when it is committed.
func (s *Shard) EndTxn(m coord.Marker) coord.Result {
	return coord.Result{Marker: &m, Reply: true}
}

// ReplayInTxn applies the record at offset, which belongs to an open transaction of p.
func (s *Shard) ReplayInTxn(offset int64, p coord.Producer, r coord.Record) error {
	kind, err := keyKind(r.Key)
	if err != nil {
		return err
	}
	if (kind != keyOffset && kind != keyOffsetOld) || r.Value == nil {
		return s.Replay(offset, r) // no coordinator writes such records in a transaction
	}
	k := kmsg.NewOffsetCommitKey()
	if err := k.ReadFrom(r.Key); err != nil {
		return err
	}
	o, err := readOffset(r.Value)
	if err != nil {
		return err
	}
	o.at = offset
	s.epochs[p.ID] = p.Epoch
	e, sl := s.makeSlot(offset, k.Group, k.Topic, k.Partition, o)
	for i := range sl.pending {
		if sl.pending[i].producer == p.ID {
			sl.pending[i].offset = o
			return nil
		}
	}
	sl.pending = append(sl.pending, pending{p.ID, o})
	e.open++
	s.open[p.ID] = append(s.open[p.ID], place{entry: e, slot: sl, topic: k.Topic, partition: k.Partition})
	return nil
}

// ReplayMarker applies the marker at offset, which ends a transaction of p.
func (s *Shard) ReplayMarker(offset int64, p coord.Producer, commit bool) {
	places := s.open[p.ID]
	delete(s.open, p.ID)
	delete(s.epochs, p.ID)
	delete(s.inDoubt, p.ID)
	for _, at := range places {
		o := at.removePending(p.ID)
		if o == nil {
			continue // a tombstone has removed it
		}
		// Of a plain and a transactional commit, the later record is valid. So the result
		// is the same after compaction.
		if commit && (at.slot.written == nil || at.slot.written.at < o.at) {
			at.slot.written = o
			s.enqueue(changeAt{at: offset, entry: at.entry, topic: at.topic, partition: at.partition, slot: at.slot, offset: o})
			continue
		}
		s.removeSlotIfUnused(at)
	}
}

// removePending removes a producer's pending offset.
func (at place) removePending(producer int64) *Offset {
	for i, p := range at.slot.pending {
		if p.producer == producer {
			at.slot.pending = append(at.slot.pending[:i], at.slot.pending[i+1:]...)
			at.entry.open--
			return p.offset
		}
	}
	return nil
}

// Unstable tells whether the partition has an offset of an open transaction.
func (s *Shard) Unstable(group, topic string, partition int32) bool {
	e := s.groups[group]
	if e == nil || e.open == 0 {
		return false
	}
	sl := e.topics[topic][partition]
	return sl != nil && len(sl.pending) > 0
}
