// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/txn"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/batch"
)

// A guard that nobody asked about after it was taken lets nothing in: a marker
// that comes with each question leaves none that may be used, however often the
// coordinator says yes.
func TestGuardsAreAskedFor(t *testing.T) {
	t.Parallel()
	for losses := range 5 {
		var parts fakePartitions
		log := parts.add("orders", 1, 1)[0]
		guard, verified, asks := uint64(1), uint64(0), 0
		log.begin = func() uint64 { return guard }
		a := &Admission{
			Cluster: &groupWorld{partitions: 50}, Self: 9, Enabled: func() bool { return true }, Timeout: time.Minute,
			Ask: func(_ context.Context, _ int32, req *kmsg.AddPartitionsToTxnRequest) (*kmsg.AddPartitionsToTxnResponse, error) {
				verified = guard
				asks++
				if asks <= losses {
					guard++ // a marker and the next request of the producer
				}
				resp := kmsg.NewPtrAddPartitionsToTxnResponse()
				rt := kmsg.NewAddPartitionsToTxnResponseTransaction()
				rt.Topics = []kmsg.AddPartitionsToTxnResponseTransactionTopic{{
					Topic:      "orders",
					Partitions: []kmsg.AddPartitionsToTxnResponseTransactionTopicPartition{{Partition: 0}},
				}}
				resp.Transactions = append(resp.Transactions, rt)
				return resp, nil
			},
		}
		_, dial := serve(t, NewProduce(ProduceConfig{Partitions: &parts, Admission: a}).Routes())
		req := produceTo(11, 1, "orders", 1, 0)
		b := batch.NewBuilder(batch.None)
		b.SetProducer(5, 2, 0)
		b.SetTransactional(true)
		b.Append(1, nil, []byte("x"))
		v, err := b.Bytes()
		if err != nil {
			t.Fatal(err)
		}
		id := "tx"
		req.TransactionID, req.Topics[0].Partitions[0].Records = &id, v
		dial().ask(req)
		if log.appended != 1 || (log.guard == guard && verified != guard) {
			t.Errorf("with %d guards lost the append has guard %d, which counts; asked for was %d", losses, log.guard, verified)
		}
	}
}

// Goal: what a partition's leader is told by a coordinator on another node
// becomes what a producer of its generation understands. Method: a coordinator
// that answers as it is told.
func TestAdmissionAtAnotherNode(t *testing.T) {
	t.Parallel()
	ps := []txn.Partition{{Topic: "a", Partition: 0}, {Topic: "a", Partition: 1}, {Topic: "b", Partition: 7}}
	var asked *kmsg.AddPartitionsToTxnRequest
	var resp *kmsg.AddPartitionsToTxnResponse
	var fail error
	a := &Admission{
		Cluster: &groupWorld{partitions: 50}, Self: 9, Enabled: func() bool { return true }, Timeout: time.Minute,
		Ask: func(_ context.Context, node int32, req *kmsg.AddPartitionsToTxnRequest) (*kmsg.AddPartitionsToTxnResponse, error) {
			if node != 1 {
				t.Errorf("node %d is asked", node)
			}
			asked = req
			return resp, fail
		},
	}
	answer := func(codes ...int16) {
		resp = kmsg.NewPtrAddPartitionsToTxnResponse()
		rt := kmsg.NewAddPartitionsToTxnResponseTransaction()
		rt.TransactionalID = "tx"
		for i, code := range codes {
			topic := kmsg.NewAddPartitionsToTxnResponseTransactionTopic()
			topic.Topic = ps[i].Topic
			topic.Partitions = []kmsg.AddPartitionsToTxnResponseTransactionTopicPartition{{Partition: ps[i].Partition, ErrorCode: code}}
			rt.Topics = append(rt.Topics, topic)
		}
		resp.Transactions = []kmsg.AddPartitionsToTxnResponseTransaction{rt}
	}
	check := func(what string, g txnSupport, want ...error) {
		t.Helper()
		got := a.Admit(context.Background(), "tx", coord.Producer{ID: 5, Epoch: 2}, ps, g)
		for i := range want {
			if apierror.Code(got[i]) != apierror.Code(want[i]) {
				t.Errorf("%s, partition %d: %v, want %v", what, i, got[i], want[i])
			}
		}
	}
	answer(0, 0, 0)
	check("all admitted", addsPartitions, nil, nil, nil)
	if x := asked.Transactions[0]; asked.Version != 5 || x.VerifyOnly || x.ProducerID != 5 || x.ProducerEpoch != 2 || len(x.Topics) != 2 {
		t.Errorf("%+v", asked)
	}
	check("verified", abortableErrors, nil, nil, nil)
	if !asked.Transactions[0].VerifyOnly {
		t.Error("partitions of an old client are added")
	}
	answer(kerr.TransactionAbortable.Code, kerr.ProducerFenced.Code, kerr.ConcurrentTransactions.Code)
	check("old", defaultErrors, kerr.InvalidTxnState, kerr.InvalidProducerEpoch, kerr.ConcurrentTransactions)
	check("newer", abortableErrors, kerr.TransactionAbortable, kerr.InvalidProducerEpoch, kerr.ConcurrentTransactions)
	answer(0) // the others are not named, so they were not admitted
	check("part", addsPartitions, nil, kerr.NetworkException, kerr.NetworkException)
	resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
	check("not allowed", addsPartitions, kerr.InvalidTxnState, kerr.InvalidTxnState, kerr.InvalidTxnState)
	fail = errors.New("connection lost")
	check("lost", addsPartitions, kerr.NetworkException, kerr.NetworkException, kerr.NetworkException)
	a.Cluster = &groupWorld{partitions: 50, leaderless: true}
	check("nobody coordinates", addsPartitions, kerr.CoordinatorNotAvailable)
	a.Cluster = &groupWorld{}
	check("no topic", addsPartitions, kerr.InvalidProducerIDMapping)

	// What producers do not know they are told as something that they retry.
	for _, c := range []struct {
		err  error
		g    txnSupport
		want error
	}{
		{nil, addsPartitions, nil},
		{kerr.NetworkException, addsPartitions, kerr.NotEnoughReplicas},
		{kerr.CoordinatorLoadInProgress, defaultErrors, kerr.NotEnoughReplicas},
		{kerr.NotCoordinator, abortableErrors, kerr.NotEnoughReplicas},
		{kerr.ConcurrentTransactions, abortableErrors, kerr.NotEnoughReplicas},
		{kerr.ConcurrentTransactions, addsPartitions, kerr.ConcurrentTransactions},
		{kerr.TransactionAbortable, addsPartitions, kerr.TransactionAbortable},
		{kerr.InvalidTxnState, defaultErrors, kerr.InvalidTxnState},
	} {
		if got := producerError(c.err, c.g); apierror.Code(got) != apierror.Code(c.want) {
			t.Errorf("%+v: %v", c, got)
		}
	}
	for v, want := range map[int16]txnSupport{
		3: defaultErrors, 10: defaultErrors, 11: abortableErrors, 12: addsPartitions, 13: addsPartitions,
	} {
		if got := produceTxnSupport(v); got != want {
			t.Errorf("Produce version %d is %d", v, got)
		}
	}
	for v, want := range map[int16]txnSupport{0: defaultErrors, 3: defaultErrors, 4: abortableErrors, 5: addsPartitions} {
		if got := commitTxnSupport(v); got != want {
			t.Errorf("TxnOffsetCommit version %d is %d", v, got)
		}
	}
}
