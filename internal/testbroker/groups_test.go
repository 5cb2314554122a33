// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func (r *rig) commit(partition int32, offset int64) {
	r.t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset("orders", partition, offset, -1)
	r.ok(kadm.NewClient(r.application()).CommitAllOffsets(r.ctx, "billing", offsets))
}

func (r *rig) consumed(ctx context.Context) error {
	return r.WaitUntilConsumed(ctx, "billing", "orders")
}

func TestCoordinatorsWorkAtTheFirstRequest(t *testing.T) {
	for name, members := range map[string]int{"one node": 0, "three nodes": 3} {
		t.Run(name, func(t *testing.T) {
			r := start(t, Config{Members: members})
			cl := r.application(kgo.RequestRetries(0))
			for _, seed := range cl.SeedBrokers() {
				for kind, key := range []string{"billing", "billing", "billing:AAAAAAAAAAAAAAAAAAAAAQ:0"} {
					req := &kmsg.FindCoordinatorRequest{CoordinatorType: int8(kind), CoordinatorKeys: []string{key}}
					r.ok(kerr.ErrorForCode(assert.Must(req.RequestWith(r.ctx, seed)).Coordinators[0].ErrorCode))
				}
			}
			req := kmsg.NewPtrInitProducerIDRequest()
			req.TransactionalID, req.TransactionTimeoutMillis = new("billing"), 60_000
			r.ok(kerr.ErrorForCode(assert.Must(req.RequestWith(r.ctx, cl)).ErrorCode))

			_, warnings := r.history.eventsAndWarnings()
			if text := strings.Join(warnings, "\n"); strings.Contains(text, "msg=configuration") {
				t.Errorf("the defaults cause warnings:\n%s", text)
			}
		})
	}
}

func TestConsumedLooksBeyondMarkersAndAbortedRecords(t *testing.T) {
	r := start(t, Config{})
	r.timesOut(`there is no group "billing"`, r.consumed)
	producer := r.application(kgo.TransactionalID("shop"))
	begin := func(value string) { r.ok(errors.Join(producer.BeginTransaction(), r.write(producer, value))) }

	begin("a")
	assert.Equal(t, "the records of an open transaction", r.values(), "")
	r.ok(producer.EndTransaction(r.ctx, kgo.TryCommit))
	assert.Equal(t, "the records right after the commit", r.values(), "a")
	r.commit(0, 0)
	r.timesOut("at offset 0 of partition 0", r.consumed)

	r.commit(0, 1)
	begin("b")
	r.timesOut("an open transaction holds partition 0 from offset 2", r.consumed)
	r.ok(producer.EndTransaction(r.ctx, kgo.TryAbort))
	r.ok(r.consumed(r.ctx))
	assert.Equal(t, "the records after the abort", r.values(), "a")
}

func TestConsumedNeedsACommitAndAllPartitions(t *testing.T) {
	r := start(t, Config{})
	member := r.application(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	r.ok(r.WaitForGroup(r.ctx, "billing", 1))
	r.timesOut("it has committed no offset", r.consumed)
	r.timesOut("Stable with 1 member", func(ctx context.Context) error { return r.WaitForGroup(ctx, "billing", 2) })
	member.Close()

	r.ok(assert.Must(kadm.NewClient(r.application()).UpdatePartitions(r.ctx, 2, "orders")).Error())
	r.commit(0, 0)
	r.ok(r.consumed(r.ctx))
	r.ok(r.Produce(r.ctx, "orders", []*kgo.Record{{Partition: 1}}))
	r.timesOut("at offset 0 of partition 1", r.consumed)
}

func TestAShareGroupGetsWhatIsSentAfterTheWait(t *testing.T) {
	r := start(t, Config{})
	member := r.application(kgo.ShareGroup("billing"), kgo.ConsumeTopics("orders"))
	polled := make(chan kgo.Fetches, 1)
	go func() { polled <- member.PollFetches(r.ctx) }()
	r.ok(r.WaitForGroup(r.ctx, "billing", 1))

	r.send("a")
	fetches := <-polled
	r.ok(fetches.Err())
	r.timesOut("at offset 0 of partition 0", r.consumed)
	fetches.Records()[0].Ack(kgo.AckAccept)
	r.ok(errors.Join(member.FlushAcks(r.ctx), r.consumed(r.ctx)))
}

func TestExpelledMembersLoseTheirPartitions(t *testing.T) {
	for name, opts := range map[string][]kgo.Opt{
		"classic":  nil,
		"static":   {kgo.InstanceID("one")},
		"consumer": {kgo.ServerSideBalancer()},
	} {
		t.Run(name, func(t *testing.T) {
			r := start(t, Config{})
			r.send("a")
			member := r.application(append(opts, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())...)
			r.ok(member.PollFetches(r.ctx).Err())
			r.ok(r.WaitForGroup(r.ctx, "billing", 1))
			commit := &kmsg.OffsetCommitRequest{Group: "billing", Topics: []kmsg.OffsetCommitRequestTopic{{
				Topic: "orders", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 1}},
			}}}
			commit.MemberID, commit.Generation = member.GroupMetadata()

			assert.Equal(t, "the expelled members", assert.Must(r.Expel(r.ctx, "billing")), 1)
			resp := assert.Must(commit.RequestWith(r.ctx, r.application(kgo.MaxVersions(kversion.V3_9_0()))))
			if code := resp.Topics[0].Partitions[0].ErrorCode; code != kerr.UnknownMemberID.Code && code != kerr.StaleMemberEpoch.Code {
				t.Errorf("the commit of the expelled member has the code %d, want a refusal", code)
			}
			r.ok(r.WaitForGroup(r.ctx, "billing", 1))
		})
	}
}

func TestTheReportNamesWhatAFailedTestNeeds(t *testing.T) {
	r := start(t, Config{})
	r.send("a", "b", "c")
	r.commit(0, 1)
	r.application(kgo.ClientID("evil\x1b[2J"), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	r.ok(r.WaitForGroup(r.ctx, "billing", 1))
	r.Faults().Add(Fault{Effect: LoseResponse, Request: kmsg.EndTxn, Times: 2})
	_, _ = logWriter{r.nodes[0]}.Write([]byte("time=now level=WARN msg=odd\n"))

	await.Match(t, func() string { return r.Report(r.ctx) }, fmt.Sprintf(`(?s)seed %d\n.*orders-0: start offset 0, end offset 3\n.*`+
		`billing: classic group, Stable, 1 member, lag 2\n.*\(client evil\x{fffd}\[2J\) has orders \[0\]\n.*committed 1, .* lag 2, verdict \w+.*`+
		`lose the response to EndTxn: hit 0 of 2 requests\n.*node 1: level=WARN msg=odd\n`, r.cfg.Seed))
}

func TestAGroupBeyondTheEndHasNotConsumed(t *testing.T) {
	r := start(t, Config{})
	r.commit(0, 100)
	r.send("a")
	r.timesOut("its offset 100 of partition 0 is beyond the end of the log at 1", r.consumed)
	await.Match(t, func() string { return r.Report(r.ctx) }, "verdict beyond_end")

	r.commit(0, 1)
	r.ok(r.consumed(r.ctx))
}

func TestTheWaitForAGroupOutlastsACooperativeRebalance(t *testing.T) {
	r := start(t, Config{})
	r.ok(r.CreateTopic(r.ctx, r.ReplicatedTopic("invoices", 4, nil)))
	revoking, goOn := make(chan struct{}), make(chan struct{})
	release := sync.OnceFunc(func() { close(goOn) })
	defer release()
	hold := sync.OnceFunc(func() {
		close(revoking)
		<-goOn
	})
	opts := []kgo.Opt{
		kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("invoices"), kgo.Balancers(kgo.CooperativeStickyBalancer()),
		kgo.OnPartitionsRevoked(func(_ context.Context, _ *kgo.Client, revoked map[string][]int32) {
			if len(revoked) > 0 {
				hold()
			}
		}),
	}
	r.application(opts...)
	r.ok(r.WaitForGroup(r.ctx, "billing", 1))
	r.application(opts...)

	<-revoking
	r.timesOut("a cooperative rebalance has yet to give", func(ctx context.Context) error { return r.WaitForGroup(ctx, "billing", 2) })
	release()
	r.ok(r.WaitForGroup(r.ctx, "billing", 2))
}
