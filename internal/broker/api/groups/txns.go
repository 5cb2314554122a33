// SPDX-License-Identifier: Apache-2.0

package groups

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/memory"
	"gregor/internal/broker/api"
	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/txn"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/internaltopic"
	"gregor/internal/security/acl"
)

// Txns serves requests to transaction coordinators, in these versions: InitProducerId 0-5,
// AddPartitionsToTxn 0-5, AddOffsetsToTxn 0-4, EndTxn 0-5, DescribeTransactions 0, ListTransactions
// 0-2.
//
// Behaviours:
//   - The coordinator of a transactional id is the leader of the partition of __transaction_state
//     to which the id hashes. FindCoordinator returns that broker.
//   - InitProducerId without a transactional id returns a new producer id with epoch 0. With a
//     transactional id it increments the epoch, which fences other instances of the producer. It
//     also aborts an open transaction, and returns CONCURRENT_TRANSACTIONS until the abort is
//     complete.
//   - AddPartitionsToTxn comes from old clients (versions 0-3, one transaction), and from partition
//     leaders (4-5, many transactions), which may only verify that a partition was added
//     (VerifyOnly). If a partition does not exist, or a client adds a partition of an internal
//     topic, no partition is added.
//   - EndTxn responds when the decision is committed. The markers are written afterwards.
//   - All requests wait until their changes are committed.
//   - Versions without PRODUCER_FENCED get INVALID_PRODUCER_EPOCH instead.
//
// Versions: InitProducerId v1 throttling after the answer (KIP-219), v2
// flexible, v3 producer id and epoch to go on with (KIP-360), v4 PRODUCER_FENCED
// (KIP-588), v5 TRANSACTION_ABORTABLE (KIP-890). AddPartitionsToTxn v1 throttling,
// v2 PRODUCER_FENCED, v3 flexible, v4 batches and verification, v5
// TRANSACTION_ABORTABLE (KIP-890). AddOffsetsToTxn v1, v2, v3 likewise, v4
// TRANSACTION_ABORTABLE. EndTxn v1, v2, v3, v4 likewise, v5 raises the epoch
// (KIP-890). ListTransactions v1 duration filter (KIP-994), v2 pattern
// (KIP-1152).
type Txns struct {
	Shards  TxnShards
	Cluster GroupCluster
	Topics  GroupTopics
	IDs     ProducerIDs

	// WriteRefusal returns an error if a topic accepts no transactions. The function may be nil.
	WriteRefusal func(topic string) error

	// AddWait is how long a partition leader's request may wait for the markers of the previous
	// transaction (add.partitions.to.txn.retry.backoff.max.ms). See also clientAddWait.
	AddWait time.Duration

	// Pending returns the partitions that have no marker yet, for a transaction in the state
	// PrepareCommit or PrepareAbort. It returns false if those partitions are unknown.
	Pending func(id string) ([]txn.Partition, bool)
	// Admit refuses new transactional ids when the node lacks memory. It may be nil.
	Admit api.Admit
}

// TxnShards runs operations on the partitions that this broker coordinates.
// *coord.Runtime[*txn.Shard] implements it.
type TxnShards interface {
	Write(ctx context.Context, partition int32, op func(s *txn.Shard, now time.Time, t coord.Ticket) coord.Result) (any, error)
	Read(ctx context.Context, partition int32, op func(s *txn.Shard)) error
	ReadAll(ctx context.Context, op func(partition int32, s *txn.Shard)) error
	LoadProblems() []coord.LoadProblem
}

// ProducerIDs returns unique producer ids.
type ProducerIDs interface {
	Next(ctx context.Context) (int64, error)
}

// Routes returns the routes of the requests that this family serves.
func (x *Txns) Routes() []api.Route {
	return []api.Route{
		api.On(kmsg.InitProducerID, 0, 5, x.init),
		api.On(kmsg.AddPartitionsToTxn, 0, 5, x.addPartitions),
		api.On(kmsg.AddOffsetsToTxn, 0, 4, x.addOffsets),
		api.On(kmsg.EndTxn, 0, 5, x.end),
		api.On(kmsg.DescribeTransactions, 0, 0, x.describe),
		api.On(kmsg.ListTransactions, 0, 2, x.list),
	}
}

// partition returns the partition of __transaction_state that stores the transactional id. It
// returns false if that topic does not exist.
func (x *Txns) partition(id string) (int32, bool) {
	n := x.Cluster.InternalPartitions(internaltopic.Transactions)
	if n <= 0 {
		return 0, false
	}
	return coord.PartitionFor(id, n), true
}

// write runs op on the partition that stores the transactional id. An error is either one that
// clients understand, or the error of ctx. If op needs a new producer id, write obtains an id and
// calls op again.
func (x *Txns) write(
	ctx context.Context, id string, op func(s *txn.Shard, now time.Time, t coord.Ticket, next int64) coord.Result,
) (any, error) {
	if id == "" {
		return nil, kerr.InvalidRequest
	}
	p, ok := x.partition(id)
	if !ok {
		return nil, kerr.NotCoordinator
	}
	next := txn.NoProducer
	w := api.StopwatchOf(ctx)
	w.Pause()
	defer w.Resume()
	for {
		reply, err := x.Shards.Write(ctx, p, func(s *txn.Shard, now time.Time, t coord.Ticket) coord.Result {
			return op(s, now, t, next)
		})
		if !errors.Is(err, txn.ErrNeedProducer) {
			return reply, coord.ClientError(err)
		}
		if next, err = x.IDs.Next(ctx); err != nil {
			return nil, err
		}
	}
}

// errorCodeFor returns the error code for a client of the given version. since is the first version
// of the request that has PRODUCER_FENCED.
func errorCodeFor(err error, version, since int16) int16 {
	if version < since && errors.Is(err, kerr.ProducerFenced) {
		return kerr.InvalidProducerEpoch.Code
	}
	return apierror.Code(err)
}

// --- InitProducerId

func (x *Txns) init(ctx context.Context, c *api.Call, req *kmsg.InitProducerIDRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrInitProducerIDResponse()
	p, err := x.initProducer(ctx, c, req)
	if err != nil {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		p = coord.Producer{ID: txn.NoProducer, Epoch: txn.NoEpoch}
		resp.ErrorCode = errorCodeFor(err, c.Version, 4)
	}
	resp.ProducerID, resp.ProducerEpoch = p.ID, p.Epoch
	return resp, nil
}

func (x *Txns) initProducer(ctx context.Context, c *api.Call, req *kmsg.InitProducerIDRequest) (coord.Producer, error) {
	had := coord.Producer{ID: txn.NoProducer, Epoch: txn.NoEpoch}
	if c.Version >= 3 {
		had = coord.Producer{ID: req.ProducerID, Epoch: req.ProducerEpoch}
	}
	var expected *coord.Producer
	switch {
	case (had.ID == txn.NoProducer) != (had.Epoch == txn.NoEpoch):
		return coord.Producer{}, kerr.InvalidRequest
	case had.ID != txn.NoProducer:
		expected = &had
	}
	if req.TransactionalID == nil {
		id, err := x.IDs.Next(ctx)
		return coord.Producer{ID: id}, err
	}
	in := txn.Init{ID: *req.TransactionalID, TimeoutMillis: req.TransactionTimeoutMillis, Expected: expected}
	reply, err := x.write(ctx, in.ID, func(s *txn.Shard, now time.Time, _ coord.Ticket, next int64) coord.Result {
		if !s.Has(in.ID) {
			if err := x.Admit.Refusal(kerr.ThrottlingQuotaExceeded, memory.Producers, txn.IDBytes); err != nil {
				return coord.Result{Err: err}
			}
		}

		in.NewProducer = next
		return s.Init(now, in)
	})
	if err != nil {
		return coord.Producer{}, err
	}
	got := reply.(txn.Initialised)
	return got.Producer, got.Err
}

// --- AddPartitionsToTxn and AddOffsetsToTxn

// clientAddWait returns how long a client's request may wait for the markers of the previous
// transaction. A busy broker can need more than the default AddWait for the markers.
//
// Differs from Kafka, which returns CONCURRENT_TRANSACTIONS at once. KafkaJS does not repeat
// AddOffsetsToTxn after that error, so its transaction fails.
func (x *Txns) clientAddWait() time.Duration {
	if x.AddWait == 0 {
		return 0
	}
	return max(x.AddWait, time.Second)
}

func (x *Txns) addPartitions(ctx context.Context, c *api.Call, req *kmsg.AddPartitionsToTxnRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrAddPartitionsToTxnResponse()
	if c.Version < 4 {
		var ps []txn.Partition
		for _, t := range req.Topics {
			for _, p := range t.Partitions {
				ps = append(ps, txn.Partition{Topic: t.Topic, Partition: p})
			}
		}
		producer := coord.Producer{ID: req.ProducerID, Epoch: req.ProducerEpoch}
		errs := x.check(ps, c)
		if errs == nil {
			errs = repeatError(len(ps), x.Add(ctx, req.TransactionalID, producer, ps, 0, x.clientAddWait()))
		}
		n := 0
		for _, t := range req.Topics {
			rt := kmsg.NewAddPartitionsToTxnResponseTopic()
			rt.Topic = t.Topic
			for _, p := range t.Partitions {
				rp := kmsg.NewAddPartitionsToTxnResponseTopicPartition()
				rp.Partition, rp.ErrorCode = p, errorCodeFor(errs[n], c.Version, 2)
				n++
				rt.Partitions = append(rt.Partitions, rp)
			}
			resp.Topics = append(resp.Topics, rt)
		}
		return resp, ctx.Err()
	}
	for i := range req.Transactions {
		resp.Transactions = append(resp.Transactions, x.addTransaction(ctx, &req.Transactions[i]))
	}
	return resp, ctx.Err()
}

// addTransaction serves one transaction of a partition leader's request.
func (x *Txns) addTransaction(
	ctx context.Context, req *kmsg.AddPartitionsToTxnRequestTransaction,
) kmsg.AddPartitionsToTxnResponseTransaction {
	r := kmsg.NewAddPartitionsToTxnResponseTransaction()
	r.TransactionalID = req.TransactionalID
	var ps []txn.Partition
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			ps = append(ps, txn.Partition{Topic: t.Topic, Partition: p})
		}
	}
	producer := coord.Producer{ID: req.ProducerID, Epoch: req.ProducerEpoch}
	errs := x.check(ps, nil)
	switch {
	case errs != nil:
	case req.VerifyOnly:
		errs = x.Verify(ctx, req.TransactionalID, producer, ps)
	default:
		errs = repeatError(len(ps), x.Add(ctx, req.TransactionalID, producer, ps, 2, x.AddWait))
	}
	n := 0
	for _, t := range req.Topics {
		rt := kmsg.NewAddPartitionsToTxnResponseTransactionTopic()
		rt.Topic = t.Topic
		for _, p := range t.Partitions {
			rp := kmsg.NewAddPartitionsToTxnResponseTransactionTopicPartition()
			rp.Partition, rp.ErrorCode = p, apierror.Code(errs[n])
			n++
			rt.Partitions = append(rt.Partitions, rp)
		}
		r.Topics = append(r.Topics, rt)
	}
	return r
}

// repeatError returns a slice with n copies of err.
func repeatError(n int, err error) []error {
	errs := make([]error, n)
	for i := range errs {
		errs[i] = err
	}
	return errs
}

// check returns nil if all partitions can be added. Otherwise it returns an error for every
// partition. A client cannot add partitions of internal topics, and needs the right to write to
// each other topic. client is nil if a broker asks.
func (x *Txns) check(ps []txn.Partition, client *api.Call) []error {
	errs, bad := make([]error, len(ps)), false
	for i, p := range ps {
		switch {
		case client != nil && (internaltopic.Is(p.Topic) || !client.May(acl.Topic, acl.Write, p.Topic)):
			errs[i], bad = kerr.TopicAuthorizationFailed, true
		case !x.Topics.HasPartition(p.Topic, p.Partition):
			errs[i], bad = kerr.UnknownTopicOrPartition, true
		case x.WriteRefusal != nil && errors.Is(x.WriteRefusal(p.Topic), kerr.PolicyViolation):
			// Clients do not expect a retriable refusal from this request, so only the permanent
			// refusal is returned here. They get a retriable refusal when they produce.
			errs[i], bad = kerr.PolicyViolation, true
		default:
			errs[i] = kerr.OperationNotAttempted
		}
	}
	if !bad {
		return nil
	}
	return errs
}

// Add adds partitions, which must exist, to a transaction that this broker coordinates.
func (x *Txns) Add(ctx context.Context, id string, p coord.Producer, ps []txn.Partition, version int16, wait time.Duration) error {
	add := txn.Add{ID: id, Producer: p, Partitions: ps, Version: version, Wait: wait}
	reply, err := x.write(ctx, id, func(s *txn.Shard, now time.Time, t coord.Ticket, _ int64) coord.Result {
		return s.Add(now, t, add)
	})
	if err != nil {
		return err
	}
	return reply.(txn.Added).Err
}

// Verify returns an error for each partition that is not in the transaction. This broker must be
// the transaction's coordinator.
func (x *Txns) Verify(ctx context.Context, id string, p coord.Producer, ps []txn.Partition) []error {
	reply, err := x.write(ctx, id, func(s *txn.Shard, _ time.Time, _ coord.Ticket, _ int64) coord.Result {
		return s.Verify(id, p, ps)
	})
	if err != nil {
		return repeatError(len(ps), err)
	}
	return reply.([]error)
}

func (x *Txns) addOffsets(ctx context.Context, c *api.Call, req *kmsg.AddOffsetsToTxnRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrAddOffsetsToTxnResponse()
	n := x.Cluster.InternalPartitions(internaltopic.Offsets)
	if n <= 0 {
		// The topic normally exists, because a client first looks for the group's coordinator, and
		// that search creates the topic.
		x.Cluster.CreateInternal(internaltopic.Offsets)
		resp.ErrorCode = kerr.CoordinatorNotAvailable.Code
		return resp, nil
	}
	at := txn.Partition{Topic: internaltopic.Offsets, Partition: coord.PartitionFor(req.Group, n)}
	producer := coord.Producer{ID: req.ProducerID, Epoch: req.ProducerEpoch}
	err := x.Add(ctx, req.TransactionalID, producer, []txn.Partition{at}, 0, x.clientAddWait())
	resp.ErrorCode = errorCodeFor(err, c.Version, 2)
	return resp, ctx.Err()
}

// --- EndTxn

func (x *Txns) end(ctx context.Context, c *api.Call, req *kmsg.EndTxnRequest) (kmsg.Response, error) {
	end := txn.End{
		ID: req.TransactionalID, Producer: coord.Producer{ID: req.ProducerID, Epoch: req.ProducerEpoch}, Commit: req.Commit,
	}
	if c.Version >= 5 {
		end.Version = 2
	}
	decide := func(s *txn.Shard, now time.Time, t coord.Ticket, next int64) coord.Result {
		end.NewProducer, end.Ticket = next, t
		return s.End(now, end)
	}
	reply, err := x.write(ctx, end.ID, decide)
	for err == nil && reply.(txn.Ended).Again { // A backup point has delayed the commit.
		reply, err = x.write(ctx, end.ID, decide)
	}
	resp := kmsg.NewPtrEndTxnResponse()
	resp.ProducerID, resp.ProducerEpoch = txn.NoProducer, txn.NoEpoch
	if err != nil {
		resp.ErrorCode = errorCodeFor(err, c.Version, 2)
		return resp, ctx.Err()
	}
	p := reply.(txn.Ended).Producer
	resp.ProducerID, resp.ProducerEpoch = p.ID, p.Epoch
	return resp, nil
}
