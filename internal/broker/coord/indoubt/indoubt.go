// SPDX-License-Identifier: Apache-2.0

// Package indoubt resolves transactions that stay open or are in doubt because records of the
// coordinators' topics are lost.
//
// Coordinators may then not know of an open transaction, or not all of its partitions. But each
// partition has the state of its producers. So the Resolver asks all of them:
//
//	find       the open transactions in all partitions (DescribeProducers)
//	resolve    the ids in doubt, with the states of their producers (txn.Shard.Resolve)
//	abort      open transactions that no coordinator knows (ListTransactions), if they are
//	           still open in a second check
//
// It waits for partitions that do not answer, but only for a while. Their hanging transactions
// are aborted when they answer.
//
// Differs from Kafka, where an operator has to find and abort such transactions
// (kafka-transactions find-hanging, abort).
package indoubt

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group"
	"gregor/internal/broker/coord/txn"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/wire/peer"
)

// Config is what a Resolver needs of its node.
type Config struct {
	Txns   *coord.Runtime[*txn.Shard]
	Groups *coord.Runtime[*group.Shard]
	Image  func() *meta.Image
	// Leader is the leader of a partition, -1: it has none.
	Leader func(p txn.Partition) (broker int32, exists bool)
	// Peers are the brokers, including this one.
	Peers       *peer.Pool
	SendMarkers func(ctx context.Context, to int32, req *kmsg.WriteTxnMarkersRequest) (*kmsg.WriteTxnMarkersResponse, error)
	Logger      *slog.Logger
}

// Resolver is safe for concurrent use.
type Resolver struct{ cfg Config }

// New makes a Resolver.
func New(cfg Config) *Resolver { return &Resolver{cfg} }

const partitionsAtOnce = 500 // partitions in a request

// producerAt is a producer's state in one partition.
type producerAt struct {
	txn.Partition
	leader      int32
	id          int64
	epoch       int16
	coordinator int32 // epoch of the last marker's
	last        int64 // ms, of the last record or marker
	start       int64 // of the open transaction; -1: none
}

// Transactions makes one attempt to resolve the ids of a partition of __transaction_state. late:
// partitions that do not answer are ignored.
func (r *Resolver) Transactions(ctx context.Context, partition int32, late bool) error {
	reply, err := r.cfg.Txns.Write(ctx, partition, func(s *txn.Shard, _ time.Time, _ coord.Ticket) coord.Result {
		return coord.Result{Reply: s.InDoubt()}
	})
	if err != nil {
		return err
	}
	seen, missing := r.findProducers(ctx, r.allPartitions())
	if missing != nil && !late {
		return missing
	}
	by := byProducer(seen)
	for _, t := range reply.([]*txn.Txn) {
		found, err := r.found(ctx, t, by[t.Producer])
		if err != nil && !late {
			return err
		}
		if _, err := r.cfg.Txns.Write(ctx, partition, func(s *txn.Shard, now time.Time, _ coord.Ticket) coord.Result {
			return s.Resolve(now, t.ID, found)
		}); err != nil {
			return err
		}
	}
	return errors.Join(r.abortHanging(ctx, seen, by), missing)
}

func byProducer(seen []producerAt) map[int64][]producerAt {
	by := map[int64][]producerAt{}
	for _, p := range seen {
		by[p.id] = append(by[p.id], p)
	}
	return by
}

// Offsets makes one attempt to resolve the pending offsets in a partition of __consumer_offsets
// whose markers may be lost.
func (r *Resolver) Offsets(ctx context.Context, partition int32, late bool) error {
	reply, err := r.cfg.Groups.Write(ctx, partition, func(s *group.Shard, _ time.Time, _ coord.Ticket) coord.Result {
		return coord.Result{Reply: s.InDoubt()}
	})
	if err != nil {
		return err
	}
	inDoubt := reply.([]coord.Producer)

	here, err := r.findProducers(ctx, []txn.Partition{{Topic: config.OffsetsTopic, Partition: partition}})
	if err != nil {
		return err
	}
	if len(inDoubt) == 0 && !slices.ContainsFunc(here, func(p producerAt) bool { return p.start >= 0 }) {
		return nil
	}

	seen, missing := r.findProducers(ctx, r.allPartitions())
	if missing != nil && !late {
		return missing
	}

	by := byProducer(seen)
	if err := r.abortHanging(ctx, here, by); err != nil {
		return err
	}

	for _, p := range inDoubt {
		at := producerAt{id: p.ID, epoch: p.Epoch, start: -1}
		if i := slices.IndexFunc(here, func(x producerAt) bool { return x.id == p.ID }); i >= 0 {
			at = here[i]
		}
		if at.start >= 0 { // abortHanging has aborted it, or its coordinator will end it
			missing = errors.Join(missing, fmt.Errorf("the transaction of producer %d is open", p.ID))
			continue
		}

		// The marker was written, and is lost. Other partitions of the transaction have it
		// too. If none can be found the transaction counts as aborted, and the consumer
		// reads the records again.
		m := coord.Marker{Producer: coord.Producer{ID: p.ID, Epoch: at.epoch}, CoordinatorEpoch: max(at.coordinator, 0)}
		if m.Commit, err = r.ended(ctx, by[p.ID], p.Epoch); err != nil && !late {
			return err
		}
		if _, err := r.cfg.Groups.Write(ctx, partition, func(s *group.Shard, _ time.Time, _ coord.Ticket) coord.Result {
			return s.EndTxn(m)
		}); err != nil {
			return err
		}
	}
	return missing
}

// found returns the state of the producer of t in the partitions at; t is nil if no coordinator
// knows the producer. Some partitions may have the marker of the open transaction: from
// transaction version 2 on, its epoch is the one after that of the records. Older clients reuse
// their epoch, so markers cannot be attributed, and the transaction is aborted.
func (r *Resolver) found(ctx context.Context, t *txn.Txn, at []producerAt) (txn.Found, error) {
	f := txn.Found{Epoch: txn.NoEpoch}
	open := txn.NoEpoch
	for _, p := range at {
		f.Epoch = max(f.Epoch, p.epoch)
		if p.start >= 0 {
			f.Open, open = append(f.Open, p.Partition), max(open, p.epoch)
		}
	}
	if len(f.Open) == 0 {
		return f, nil
	}
	if t != nil && t.Version >= 2 && t.Epoch == open+1 && (t.State == txn.PrepareCommit || t.State == txn.PrepareAbort) {
		f.Committed = t.State == txn.PrepareCommit
		return f, nil
	}
	var err error
	f.Committed, err = r.ended(ctx, at, open)
	return f, err
}

// ended tells whether a producer's transaction with an epoch was committed; false also if no
// partition has its marker. If Resolve ended the transaction, its marker has the epoch Fencing.
// One marker is sufficient. err is the error of a partition that may have one.
func (r *Resolver) ended(ctx context.Context, at []producerAt, epoch int16) (committed bool, err error) {
	for _, p := range at {
		if p.start >= 0 || (p.epoch != epoch+1 && p.epoch != txn.Fencing) {
			continue
		}
		switch committed, e := r.lastMarker(ctx, p); {
		case e == nil:
			return committed, nil
		case !errors.Is(e, errNoMarker):
			err = e
		}
	}
	return false, err
}

func (r *Resolver) allPartitions() []txn.Partition {
	var all []txn.Partition
	img := r.cfg.Image()
	for t := range img.Topics() {
		// The producers of a mirror are those of its source, although they may have the ids of ours.
		if t.Name == config.TxnTopic || img.Import(t.ID).Active() {
			continue
		}
		for i := range t.Partitions() {
			all = append(all, txn.Partition{Topic: t.Name, Partition: i})
		}
	}
	return all
}

// findProducers returns the producers in partitions. missing is an error if some did not answer.
func (r *Resolver) findProducers(ctx context.Context, partitions []txn.Partition) (seen []producerAt, missing error) {
	byLeader := map[int32][]txn.Partition{}
	for _, p := range partitions {
		switch leader, exists := r.cfg.Leader(p); {
		case !exists:
		case leader < 0:
			missing = fmt.Errorf("%s-%d has no leader", p.Topic, p.Partition)
		default:
			byLeader[leader] = append(byLeader[leader], p)
		}
	}
	for leader, ps := range byLeader {
		for len(ps) > 0 {
			k := min(len(ps), partitionsAtOnce)
			some, err := r.producersAt(ctx, leader, ps[:k])
			seen, ps = append(seen, some...), ps[k:]
			if err != nil {
				missing = err
			}
		}
	}
	return seen, missing
}

func (r *Resolver) producersAt(ctx context.Context, leader int32, ps []txn.Partition) (seen []producerAt, missing error) {
	req := kmsg.NewPtrDescribeProducersRequest()
	for _, p := range ps {
		if k := len(req.Topics); k == 0 || req.Topics[k-1].Topic != p.Topic {
			t := kmsg.NewDescribeProducersRequestTopic()
			t.Topic = p.Topic
			req.Topics = append(req.Topics, t)
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, p.Partition)
	}
	resp, err := peer.Ask[*kmsg.DescribeProducersResponse](ctx, r.cfg.Peers.To(leader), req)
	if err != nil {
		return nil, err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
				missing = fmt.Errorf("%s-%d: %w", t.Topic, p.Partition, err)
			}
			for _, a := range p.ActiveProducers {
				seen = append(seen, producerAt{
					Partition: txn.Partition{Topic: t.Topic, Partition: p.Partition}, leader: leader,
					id: a.ProducerID, epoch: int16(a.ProducerEpoch),
					coordinator: a.CoordinatorEpoch, last: a.LastTimestamp, start: a.CurrentTxnStartOffset,
				})
			}
		}
	}
	return seen, missing
}

// abortHanging aborts open transactions that no coordinator knows.
func (r *Resolver) abortHanging(ctx context.Context, seen []producerAt, by map[int64][]producerAt) error {
	var open []producerAt
	ids := map[int64]bool{}
	for _, p := range seen {
		if p.start >= 0 {
			open, ids[p.id] = append(open, p), true
		}
	}
	if len(open) == 0 {
		return nil
	}
	known, err := r.inTransaction(ctx, ids)
	if err != nil {
		return err
	}
	var places []txn.Partition
	asked := map[producerAt]bool{}
	for _, p := range open {
		if !known[p.id] {
			places, asked[producerAt{Partition: p.Partition, id: p.id, start: p.start}] = append(places, p.Partition), true
		}
	}
	// They may have ended between the two requests.
	again, missing := r.findProducers(ctx, places)
	errs := []error{missing}
	for _, p := range again {
		if asked[producerAt{Partition: p.Partition, id: p.id, start: p.start}] {
			errs = append(errs, r.endHanging(ctx, p, by[p.id]))
		}
	}
	return errors.Join(errs...)
}

// inTransaction tells which producers have a transaction at any coordinator. All
// coordinators have to answer.
func (r *Resolver) inTransaction(ctx context.Context, producers map[int64]bool) (map[int64]bool, error) {
	img := r.cfg.Image()
	topic := img.Topic(config.TxnTopic)
	if topic == nil { // there are no transactions
		return nil, nil
	}

	leaders := map[int32]bool{}
	for _, p := range topic.Partitions() {
		if p.Leader >= 0 {
			leaders[p.Leader] = true
		}
	}

	req := kmsg.NewPtrListTransactionsRequest()
	req.Version, req.DurationFilterMillis = 1, -1
	req.StateFilters = []string{txn.Ongoing.String(), txn.PrepareCommit.String(), txn.PrepareAbort.String()}
	for id := range producers {
		req.ProducerIDFilters = append(req.ProducerIDFilters, id)
	}
	req.UnknownTags.Set(extension.TagPartitionsRead, nil)

	known, read := map[int64]bool{}, uint64(0)
	for leader := range leaders {
		resp, err := peer.Ask[*kmsg.ListTransactionsResponse](ctx, r.cfg.Peers.To(leader), req)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if err != nil {
			return nil, err
		}

		for _, t := range resp.TransactionStates {
			known[t.ProducerID] = true
		}
		resp.UnknownTags.Each(func(tag uint32, b []byte) {
			if k, size := binary.Uvarint(b); tag == extension.TagPartitionsRead && size > 0 {
				read += k
			}
		})
	}

	if int(read) != topic.Len() {
		return nil, fmt.Errorf("%d of %d coordinators told their transactions", read, topic.Len())
	}
	return known, nil
}

// endHanging writes the marker of a transaction that no coordinator will end.
func (r *Resolver) endHanging(ctx context.Context, p producerAt, all []producerAt) error {
	f, err := r.found(ctx, nil, all)
	if err != nil {
		return err
	}
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	req.Version = 1
	m := kmsg.NewWriteTxnMarkersRequestMarker()
	m.ProducerID = p.id
	m.ProducerEpoch = p.epoch
	m.Committed = f.Committed
	m.CoordinatorEpoch = max(p.coordinator, 0)
	m.Topics = []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: p.Topic, Partitions: []int32{p.Partition.Partition}}}
	req.Markers = append(req.Markers, m)
	resp, err := r.cfg.SendMarkers(ctx, p.leader, req)
	if err != nil {
		return err
	}
	for _, m := range resp.Markers {
		for _, t := range m.Topics {
			for _, x := range t.Partitions {
				if err := kerr.ErrorForCode(x.ErrorCode); err != nil {
					return fmt.Errorf("end the transaction of producer %d in %s-%d: %w", p.id, t.Topic, x.Partition, err)
				}
			}
		}
	}
	r.cfg.Logger.Warn("ended a transaction that no coordinator knows any more", "producer", p.id, "epoch", p.epoch,
		"topic", p.Topic, "partition", p.Partition.Partition, "committed", f.Committed)
	return nil
}
