// SPDX-License-Identifier: Apache-2.0

package groups

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/txn"
	"gregor/internal/testing/assert"
)

// countedIDs gives 0, 1, 2 ...
type countedIDs struct{ next int64 }

func (c *countedIDs) Next(context.Context) (int64, error) {
	c.next++
	return c.next - 1, nil
}

func TestInitProducerIDRules(t *testing.T) {
	t.Parallel()
	p := &Txns{IDs: &countedIDs{}, Cluster: &groupWorld{}}
	empty, name := "", "tx"
	for _, c := range []struct {
		version int16
		txn     *string
		id      int64
		epoch   int16
		code    int16
	}{
		{0, nil, 0, 0, 0}, // before version 3 the fields are not on the wire
		{4, nil, -1, -1, 0},
		{4, nil, 5, 1, 0},
		{4, nil, 5, -1, kerr.InvalidRequest.Code},
		{4, nil, -1, 1, kerr.InvalidRequest.Code},
		{4, &empty, -1, -1, kerr.InvalidRequest.Code},
		{4, &name, -1, -1, kerr.NotCoordinator.Code},
	} {
		req := &kmsg.InitProducerIDRequest{TransactionalID: c.txn, ProducerID: c.id, ProducerEpoch: c.epoch}
		resp, err := p.init(context.Background(), &api.Call{Version: c.version}, req)
		if err != nil {
			t.Fatal(err)
		}
		r := resp.(*kmsg.InitProducerIDResponse)
		if r.ErrorCode != c.code || (r.ProducerID >= 0) != (c.code == 0) || (r.ProducerEpoch >= 0) != (c.code == 0) {
			t.Errorf("%+v: code %d, id %d, epoch %d", c, r.ErrorCode, r.ProducerID, r.ProducerEpoch)
		}
	}
}

// slowMarkers is a coordinator that completes a transaction some time after another request has begun to wait.
type slowMarkers struct {
	TxnShards
	t     *testing.T
	shard *txn.Shard
	delay time.Duration
	end   int64
	order txn.Order
}

func (m *slowMarkers) commit(r coord.Result) coord.Result {
	for _, record := range r.Records {
		assert.NoError(m.t, m.shard.Replay(m.end, record))
		m.end++
	}
	m.shard.Committed(m.end)
	for _, effect := range r.Effects {
		m.order = effect.(txn.Order)
	}
	return r
}

func (m *slowMarkers) Write(_ context.Context, _ int32, op func(*txn.Shard, time.Time, coord.Ticket) coord.Result) (any, error) {
	now := time.UnixMilli(1_700_000_000_000)
	r := m.commit(op(m.shard, now, 1))
	if r.Reply != nil || r.Err != nil {
		return r.Reply, r.Err
	}

	now = now.Add(m.delay)
	r = m.shard.Tick(now)
	if len(r.Answers) == 0 {
		const written = true
		r = m.commit(m.shard.Complete(now, m.order)).OnCommitted(now, written, nil)
	}
	return r.Answers[0].Reply, nil
}

// everyPartition is a cluster in which all partitions exist.
type everyPartition struct{ GroupTopics }

func (everyPartition) HasPartition(string, int32) bool { return true }

func TestClientsWaitForTheMarkersOfTheirPreviousTransaction(t *testing.T) {
	t.Parallel()
	ctx, call := t.Context(), &api.Call{Version: 1}
	for name, add := range map[string]func(*Txns) int16{
		"offsets": func(x *Txns) int16 {
			req := &kmsg.AddOffsetsToTxnRequest{TransactionalID: "tx", Group: "g"}
			return assert.Must(x.addOffsets(ctx, call, req)).(*kmsg.AddOffsetsToTxnResponse).ErrorCode
		},
		"partitions": func(x *Txns) int16 {
			req := &kmsg.AddPartitionsToTxnRequest{TransactionalID: "tx"}
			req.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: []int32{0}}}
			return assert.Must(x.addPartitions(ctx, call, req)).(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions[0].ErrorCode
		},
	} {
		for _, c := range []struct {
			setting, delay time.Duration
			want           int16
		}{
			{100 * time.Millisecond, 900 * time.Millisecond, 0},
			{100 * time.Millisecond, 2 * time.Second, kerr.ConcurrentTransactions.Code},
			{3 * time.Second, 2 * time.Second, 0},
			{0, time.Millisecond, kerr.ConcurrentTransactions.Code},
		} {
			shards := &slowMarkers{t: t, shard: txn.New(&txn.Config{MaxTimeout: time.Hour}), delay: c.delay}
			x := &Txns{
				Shards: shards, IDs: &countedIDs{}, Cluster: &groupWorld{partitions: 1}, Topics: everyPartition{}, AddWait: c.setting,
			}
			assert.Must(x.initProducer(ctx, call, &kmsg.InitProducerIDRequest{TransactionalID: new("tx"), TransactionTimeoutMillis: 60000}))
			assert.Equal(t, name+" of the first transaction", add(x), 0)
			assert.Must(x.end(ctx, call, &kmsg.EndTxnRequest{TransactionalID: "tx", Commit: true}))
			assert.Equal(t, fmt.Sprintf("%s, setting %v, markers after %v", name, c.setting, c.delay), add(x), c.want)
		}
	}
}
