// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client/admin"
	"gregor/internal/client/topics"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func (r *rig) offsets(group string) []Offset { return assert.Must(r.Offsets(r.ctx, group)) }

// nextValue returns the value of the first record that a consumer gets.
func (r *rig) nextValue(cl *kgo.Client) string {
	r.t.Helper()
	for r.ctx.Err() == nil {
		if records := cl.PollRecords(r.ctx, 1).Records(); len(records) > 0 {
			return string(records[0].Value)
		}
	}
	r.t.Fatal("the consumer has got no record")
	return ""
}

func TestResetMovesAGroupAndKeepsItsMembers(t *testing.T) {
	for name, opts := range map[string][]kgo.Opt{"classic": nil, "consumer": {kgo.ServerSideBalancer()}} {
		t.Run(name, func(t *testing.T) {
			r := start(t, Config{})
			r.send("a")
			member := r.application(append(opts, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())...)
			assert.Equal(t, "the first record", r.nextValue(member), "a")
			assert.Equal(t, "the offsets", r.offsets("billing"), []Offset{{Topic: "orders", Committed: -1, End: 1, Lag: -1}})
			id, generation := member.GroupMetadata()

			r.ok(r.Reset(r.ctx))
			assert.Equal(t, "the records after the reset", r.values(), "")
			assert.Equal(t, "the offsets after the reset", r.offsets("billing"), []Offset{{Topic: "orders", Committed: 1, End: 1}})
			r.send("b")
			assert.Equal(t, "the next record", r.nextValue(member), "b")
			r.ok(errors.Join(member.CommitUncommittedOffsets(r.ctx), r.consumed(r.ctx)))
			laterID, laterGeneration := member.GroupMetadata()
			assert.Equal(t, "the member is the same", laterID == id && laterGeneration == generation, true)
		})
	}
}

func TestAConsumerThatIsBehindGetsTheFirstRecordAfterAReset(t *testing.T) {
	r := start(t, Config{})
	// Without a policy for resetting its offset, the consumer reports OFFSET_OUT_OF_RANGE.
	firstFrom := func(offset int64) string {
		position := map[string]map[int32]kgo.Offset{"orders": {0: kgo.NewOffset().At(offset)}}
		fetches := r.application(kgo.ConsumePartitions(position), kgo.ConsumeResetOffset(kgo.NoResetOffset())).PollRecords(r.ctx, 1)
		if errors.Is(fetches.Err(), kerr.OffsetOutOfRange) {
			return "out of range"
		}
		r.ok(fetches.Err())
		return string(fetches.Records()[0].Value)
	}
	trim := func(offset int64) {
		below := kadm.Offsets{"orders": {0: {Topic: "orders", At: offset}}}
		r.ok(assert.Must(kadm.NewClient(r.application()).DeleteRecords(r.ctx, below)).Error())
	}

	r.send("a", "b")
	r.ok(r.Reset(r.ctx))
	r.send("c")
	assert.Equal(t, "the record after a reset", firstFrom(1), "c")
	r.ok(r.Reset(r.ctx))
	r.send("d", "e")
	assert.Equal(t, "the record after two resets", firstFrom(1), "d")
	trim(4)
	assert.Equal(t, "the record after a deletion by the test", firstFrom(1), "out of range")

	r.ok(r.DeleteTopic(r.ctx, "orders"))
	r.send("f", "g", "h")
	trim(2)
	assert.Equal(t, "the record after a deletion in a new topic", firstFrom(1), "out of range")
}

func TestResetMovesAShareGroup(t *testing.T) {
	r := start(t, Config{})
	member := r.application(kgo.ShareGroup("billing"), kgo.ConsumeTopics("orders"))
	polled := make(chan string, 1)
	go func() { polled <- string(member.PollFetches(r.ctx).Records()[0].Value) }()
	r.ok(r.WaitForGroup(r.ctx, "billing", 1))
	r.send("a")
	assert.Equal(t, "the first record", <-polled, "a")
	r.ok(r.Reset(r.ctx))
	r.send("b")
	assert.Equal(t, "the next record", r.nextValue(member), "b")

	member.Close()
	r.send("c")
	r.ok(r.Reset(r.ctx))
	assert.Equal(t, "the offsets", r.offsets("billing"), []Offset{{Topic: "orders", Committed: 3, End: 3}})
}

func TestResetEndsWhatATestHasLeft(t *testing.T) {
	for name, members := range map[string]int{"one node": 0, "three nodes": 3} {
		t.Run(name, func(t *testing.T) {
			r := start(t, Config{Members: members})
			r.ok(r.CreateTopic(r.ctx, r.ReplicatedTopic("prices", 2, map[string]string{cleanupPolicy: "compact"})))
			r.ok(r.AwaitTopic(r.ctx, "prices"))
			for _, topic := range []string{"prices", "_schemas"} {
				r.ok(r.Produce(r.ctx, topic, []*kgo.Record{{Key: []byte("k")}}))
			}
			r.commit(0, 100)
			abandoned := r.application(kgo.TransactionalID("shop"))
			r.ok(errors.Join(abandoned.BeginTransaction(), r.write(abandoned, "open")))
			r.nodes[0].Kill()
			if members > 0 {
				r.ok(r.nodes[1].Pause())
				r.nodes[2].FillDisk()
			}

			r.ok(r.Reset(r.ctx))
			r.send("next")
			assert.Equal(t, "the records of orders", r.values(), "next")
			assert.Equal(t, "the lag", r.offsets("billing")[0].Lag, 1)
			assert.Equal(t, "the records of prices", len(assert.Must(r.Records(r.ctx, "prices"))), 0)
			assert.Equal(t, "the policy of prices", topics.Setting(r.ctx, r.application(), "prices", cleanupPolicy), "compact")
			assert.Equal(t, "the records of the registry", len(assert.Must(r.Records(r.ctx, "_schemas"))), 1)
			assert.Equal(t, "the obstacles", r.obstacles(), nil)
		})
	}
}

func TestResetSparesATransactionThatBeginsMeanwhile(t *testing.T) {
	r := start(t, Config{})
	abandoned, running := r.application(kgo.TransactionalID("abandoned")), r.application(kgo.TransactionalID("running"))
	r.ok(errors.Join(abandoned.BeginTransaction(), r.write(abandoned, "open")))
	r.ok(running.BeginTransaction())
	began := time.Now()
	await.True(t, "the next millisecond", func() bool { return time.Now().UnixMilli() > began.UnixMilli() })
	r.ok(r.write(running, "later"))

	r.ok(r.endTransactions(r.ctx, began))
	r.ok(running.EndTransaction(r.ctx, kgo.TryCommit))
	assert.Equal(t, "the records", r.values(), "later")
}

func TestResetKeepsTheDefaultPolicyADefault(t *testing.T) {
	r := start(t, Config{Overrides: []string{"log.cleanup.policy=compact"}})
	r.ok(r.Produce(r.ctx, "orders", []*kgo.Record{{Key: []byte("k"), Value: []byte("a")}}))
	r.ok(r.Reset(r.ctx))
	assert.Equal(t, "the records", r.values(), "")
	assert.Equal(t, "the topic's own policy", assert.Must(r.viewTopic("orders")).ownPolicy, "")
}

func TestResetNamesAProtectedTopic(t *testing.T) {
	r := start(t, Config{})
	r.ok(r.CreateTopic(r.ctx, r.ReplicatedTopic("ledger", 1, map[string]string{config.TopicProtected: "true"})))
	r.ok(r.Produce(r.ctx, "ledger", []*kgo.Record{{}}))
	if err := r.Reset(r.ctx); !errors.Is(err, admin.ErrProtected) {
		t.Errorf("the reset gives %v, want an error about the protection", err)
	}
}

func TestProduceFollowsTheChangesOfATopic(t *testing.T) {
	r := start(t, Config{Members: 3})
	r.send("a")
	kept := r.idle.producer
	r.send("b")
	assert.Equal(t, "the producer is used again", r.idle.producer == kept, true)

	r.ok(r.DeleteTopic(r.ctx, "orders"))
	r.timesOut("there is no topic", func(ctx context.Context) error {
		_, err := r.WaitForRecords(ctx, "orders", 0)
		return err
	})
	r.send("c")
	assert.Equal(t, "the records of the new topic", r.values(), "c")
	adm := kadm.NewClient(r.application())
	created := assert.Must(adm.ListTopics(r.ctx, "orders"))["orders"]
	assert.Equal(t, "the replicas of an automatic topic", created.Partitions.NumReplicas(), 3)

	r.ok(assert.Must(adm.UpdatePartitions(r.ctx, 2, "orders")).Error())
	await.True(t, "the new partition", func() bool { return r.Produce(r.ctx, "orders", []*kgo.Record{{Partition: 1}}) == nil })
}
