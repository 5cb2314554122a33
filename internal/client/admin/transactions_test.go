// SPDX-License-Identifier: Apache-2.0

package admin_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/broker/brokertest"
	. "gregor/internal/client/admin"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

const hangingProducer = 4711

// startWithOpenTxns leaves a hanging transaction at offset 2 of orders-0, and one of the id "billing" at
// offset 0 of orders-1. The broker must not verify partitions, or it would refuse the first.
func startWithOpenTxns(t *testing.T) *fixture {
	f := start(t, brokertest.Override("transaction.partition.verification.enable=false"))
	f.produce(f.cl, 0, 2)
	billing := f.connect(kgo.TransactionalID("billing"), kgo.TransactionTimeout(5*time.Minute))
	f.check(billing.BeginTransaction())
	f.produce(billing, 1, 3)

	builder := batch.NewBuilder(batch.None)
	builder.SetProducer(hangingProducer, 0, 0)
	builder.SetTransactional(true)
	builder.Append(time.Now().UnixMilli(), nil, []byte("hanging"))
	records, err := builder.Bytes()
	f.check(err)
	req := kmsg.NewPtrProduceRequest()
	req.TransactionID = kmsg.StringPtr("forgotten")
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: "orders", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records}}}}
	// Later versions of Produce add the partition to a transaction at its coordinator.
	oldClient := f.connect(kgo.MaxVersions(kversion.V3_5_0()))
	resp, err := req.RequestWith(f.ctx, oldClient.Broker(1))
	f.check(err)
	f.check(kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
	return f
}

func bothPartitions() kadm.TopicsSet { return kadm.TopicsSet{"orders": {0: {}, 1: {}}} }

func TestBlockingTxns(t *testing.T) {
	f := startWithOpenTxns(t)
	var list []BlockingTxn
	blocking := func() (lines []string) {
		var err error
		list, err = BlockingTxns(f.ctx, f.adm, bothPartitions())
		f.check(err)
		for _, h := range list {
			lines = append(lines, fmt.Sprintf("%d at %d, %d behind: %s, %s", h.Partition, h.StableOffset, h.Behind, h.Name(), h.State))
		}
		return lines
	}
	want := []string{"0 at 2, 1 behind: producer 4711, hanging", "1 at 0, 3 behind: billing, Ongoing"}
	assert.Equal(t, "blocking transactions", blocking(), want)
	hanging := list[0]

	f.Fail(kmsg.WriteTxnMarkers, kerr.InvalidProducerEpoch, 1)
	if hanging.AbortHanging(f.ctx, f.adm) == nil {
		t.Error("an abort that the broker has not confirmed succeeds, want an error")
	}
	f.check(hanging.AbortHanging(f.ctx, f.adm))
	assert.Equal(t, "blocking transactions after the abort", blocking(), want[1:])

	left, err := WithoutEnded(f.ctx, f.adm, []BlockingTxn{hanging})
	f.check(err)
	assert.Equal(t, "transactions left of one that has ended meanwhile", len(left), 0)
}

func TestProducersAndTheirTransactions(t *testing.T) {
	f := startWithOpenTxns(t)
	for name, broker := range map[string]int32{"the leaders": Leaders, "broker 1": 1} {
		producers, err := DescribeProducers(f.ctx, f.cl, broker, bothPartitions())
		f.check(err)
		ids, err := TransactionalIDs(f.ctx, f.adm, ProducerIDs(producers))
		f.check(err)
		coordinated, err := DescribeCoordinated(f.ctx, f.adm, ids)
		f.check(err)
		got := map[int64]string{}
		for _, p := range producers {
			txn, _ := coordinated.Of(p)
			got[p.CurrentTxnStartOffset] = txn.TxnID
		}
		assert.Equal(t, "ids by start offset, from "+name, got, map[int64]string{-1: "", 0: "billing", 2: ""})
	}

	txn, err := DescribeTransaction(f.ctx, f.adm, "billing")
	f.check(err)
	_, known := Coordinated{txn.ProducerID: txn}.Of(Producer{Topic: "orders", Partition: 0, ProducerID: txn.ProducerID})
	assert.Equal(t, "the coordinator knows a partition that was not added", known, false)
	_, err = DescribeCoordinated(f.ctx, f.adm, map[int64]string{1: "unknown"})
	isError(t, "an id that its coordinator does not describe", err, kerr.TransactionalIDNotFound)

	for state, want := range map[string]int{"Ongoing": 1, "CompleteCommit": 0} {
		all, err := Transactions(f.ctx, f.adm, []string{state})
		f.check(err)
		assert.Equal(t, "transactions in state "+state, len(all), want)
	}
}
