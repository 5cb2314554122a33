// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/client"
	"gregor/internal/testing/assert"
)

func newClient(t *testing.T, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(opts...)
	assert.NoError(t, err)
	t.Cleanup(cl.Close)
	return cl
}

// ordersTopic returns a broker whose topic "orders" has the records a, b and c, and a transaction's marker behind them.
func ordersTopic(t *testing.T) (*brokertest.Broker, *kgo.Client) {
	b := brokertest.Start(t, brokertest.Override("group.initial.rebalance.delay.ms=0"))
	b.Topic("orders", 1)
	cl := newClient(t, kgo.SeedBrokers(b.Addr()), kgo.DefaultProduceTopic("orders"), kgo.TransactionalID("till"))
	assert.NoError(t, cl.BeginTransaction())
	for i, value := range []string{"a", "b", "c"} {
		r := &kgo.Record{Value: []byte(value), Timestamp: time.Now().Add(time.Duration(i-3) * time.Hour)}
		assert.NoError(t, cl.ProduceSync(t.Context(), r).FirstErr())
	}
	assert.NoError(t, cl.EndTransaction(t.Context(), kgo.TryCommit))
	return b, cl
}

func TestGroupCommitsBehindTheMarker(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	b, admin := ordersTopic(t)
	for reset, want := range map[string]string{"earliest": "abc", "by_duration:PT90M": "c"} {
		p := client.Properties{"bootstrap.servers": b.Addr(), "group.id": reset, "auto.offset.reset": reset, "auto.commit.interval.ms": "0"}
		opts, positions, err := p.ConsumerOptions(io.Discard)
		assert.NoError(t, err)
		cl := newClient(t, append(opts, kgo.ConsumeTopics("orders"))...)
		got := ""
		for at, _ := positions.Held(); at["orders"][0] < 4; at, _ = positions.Held() {
			fetches := cl.PollFetches(ctx)
			assert.NoError(t, fetches.Err())
			fetches.EachRecord(func(r *kgo.Record) {
				if positions.Read(r) {
					got += string(r.Value)
				}
			})
		}
		b.Fail(kmsg.OffsetCommit, kerr.GroupAuthorizationFailed, 1)
		var warnings bytes.Buffer
		positions.CommitLast(ctx, &warnings, cl)
		positions.CommitDue(ctx, cl)
		committed, err := kadm.NewClient(admin).FetchOffsets(ctx, reset)
		if offset := committed["orders"][0].At; got != want || offset != 4 || err != nil {
			t.Errorf("%s: read %q and committed %d (%v), want %q and 4", reset, got, offset, err, want)
		}
		if !strings.Contains(warnings.String(), "cannot commit") {
			t.Errorf("%s: warnings %q, want one about the refused commit", reset, &warnings)
		}
	}
}

func TestStartOffsets(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	b.Topic("orders", 1)
	cl := newClient(t, kgo.SeedBrokers(b.Addr()), kgo.DefaultProduceTopic("orders"), kgo.TransactionalID("till"))
	assert.NoError(t, cl.BeginTransaction())
	assert.NoError(t, cl.ProduceSync(t.Context(), kgo.StringRecord("a"), kgo.StringRecord("b")).FirstErr())
	for name, c := range map[string]struct {
		start client.Start
		want  int64
	}{
		"the end": {client.AtEnd(false), 2}, "the open transaction": {client.AtEnd(true), 0},
		"an offset": {client.AtOffset(1), 1}, "an offset beyond the end": {client.AtOffset(9), 2},
	} {
		listed, err := c.start.List(t.Context(), kadm.NewClient(cl), "orders")
		if got := listed["orders"][0].Offset; got != c.want || err != nil {
			t.Errorf("%s = %d, %v; want %d", name, got, err, c.want)
		}
	}

	assert.NoError(t, client.AwaitCoordinators(t.Context(), cl, client.TransactionCoordinator, "till"))
	assert.NoError(t, client.FenceProducer(t.Context(), newClient(t, kgo.SeedBrokers(b.Addr())), "till"))
	if err := cl.EndTransaction(t.Context(), kgo.TryCommit); err == nil {
		t.Error("a fenced producer has committed")
	}
}

// afterListing is a hook that runs after each response to ListOffsets.
type afterListing func()

func (do afterListing) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if kmsg.Key(key) == kmsg.ListOffsets {
		do()
	}
}

func TestAnOffsetHasNoPositionIfOnlyTheStartCanBeListed(t *testing.T) {
	t.Parallel()
	b, _ := ordersTopic(t)
	refuseEnds := afterListing(sync.OnceFunc(func() { b.Fail(kmsg.ListOffsets, kerr.OffsetNotAvailable, -1) }))
	cl := newClient(t, kgo.SeedBrokers(b.Addr()), kgo.WithHooks(refuseEnds), kgo.RequestRetries(0))
	listed, err := client.AtOffset(2).List(t.Context(), kadm.NewClient(cl), "orders")
	assert.NoError(t, err)
	if got := listed["orders"][0]; !errors.Is(got.Err, kerr.OffsetNotAvailable) {
		t.Errorf("the position is offset %d with the error %v, want the error of the end", got.Offset, got.Err)
	}
}

func TestSenderKeepsLargeRecordsInOrder(t *testing.T) {
	t.Parallel()
	ctx, b := t.Context(), brokertest.Start(t)
	b.Topic("t", 1)
	p := client.Properties{"bootstrap.servers": b.Addr(), "batch.size": "1000", "max.request.size": "50000", "linger.ms": "20"}
	opts, err := p.ProducerOptions(io.Discard, 0)
	assert.NoError(t, err)
	sender, err := client.NewSender(opts, p.SenderLimits())
	assert.NoError(t, err)
	defer sender.Close()
	assert.NoError(t, client.AwaitBroker(ctx, sender, time.Minute))
	sizes := []int{1, 20_000, 2, 60_000, 3}
	results := make(chan string, len(sizes))
	for _, size := range sizes {
		sender.Produce(ctx, &kgo.Record{Topic: "t", Value: make([]byte, size)}, func(r *kgo.Record, err error) {
			if errors.Is(err, kerr.MessageTooLarge) {
				results <- fmt.Sprint(size, " refused")
			} else {
				results <- fmt.Sprint(size, " at ", r.Offset)
			}
		})
	}
	assert.NoError(t, sender.Flush(ctx))
	var got []string
	for range sizes {
		got = append(got, <-results)
	}
	slices.Sort(got)
	if want := []string{"1 at 0", "2 at 2", "20000 at 1", "3 at 3", "60000 refused"}; !slices.Equal(got, want) {
		t.Errorf("records: %q, want %q", got, want)
	}
}

func TestShareConsumerBeginsAtTheAlteredOffset(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	b, admin := ordersTopic(t)
	assert.NoError(t, client.AlterShareOffsets(ctx, admin, "share", map[client.TopicPartition]int64{{Topic: "orders"}: 2}))
	p := client.Properties{
		"bootstrap.servers": b.Addr(), "group.id": "share", "max.poll.records": "5", "share.acquire.mode": "record_limit",
	}
	consumer, err := p.ShareConsumer(io.Discard, "orders", client.NoPrefetch())
	assert.NoError(t, err)
	defer consumer.Close()
	var records []*kgo.Record
	for len(records) == 0 {
		records, err = consumer.Poll(ctx, time.Second, 0)
		assert.NoError(t, err)
	}
	if len(records) != 1 || string(records[0].Value) != "c" {
		t.Errorf("%d records from offset %d, want only c at 2", len(records), records[0].Offset)
	}
	records[0].Ack(kgo.AckAccept)
	assert.NoError(t, consumer.Flush(ctx))
}

func TestACLsAndPasswords(t *testing.T) {
	t.Parallel()
	ctx, b := t.Context(), brokertest.Start(t, brokertest.Secure())
	admin := b.User("admin")
	read := client.ACL{
		ACLResource: client.ACLResource{Type: kmsg.ACLResourceTypeTopic, Name: "orders", Pattern: kmsg.ACLResourcePatternTypeLiteral},
		Principal:   "User:ann", Host: "*", Operation: kmsg.ACLOperationRead, Permission: kmsg.ACLPermissionTypeAllow,
	}
	write := read
	write.Operation = kmsg.ACLOperationWrite
	assert.NoError(t, client.CreateACLs(ctx, admin, []client.ACL{write, read}))
	got, err := client.DescribeACLs(ctx, admin, client.ACLFilter{Principal: &read.Principal})
	slices.SortFunc(got, client.CompareACLs)
	if want := []client.ACL{read, write}; !slices.Equal(got, want) {
		t.Errorf("entries = %v, %v; want %v", got, err, want)
	}
	if got, err := client.DeleteACLs(ctx, admin, []client.ACLFilter{read.Filter()}); !slices.Equal(got, []client.ACL{read}) {
		t.Errorf("deleted %v, %v; want %v", got, err, read)
	}

	mechanism, _ := client.ScramMechanism("SCRAM-SHA-256")
	assert.NoError(t, mechanism.SetPassword(ctx, admin, "ann", "secret", client.MinScramIterations))
	if err := mechanism.SetPassword(ctx, admin, "ann", "secret", 1); !errors.Is(err, kerr.UnacceptableCredential) {
		t.Errorf("one iteration: error %v, want %v", err, kerr.UnacceptableCredential)
	}
	if quorum, _, err := client.DescribeQuorum(ctx, admin.Request); quorum.LeaderID != b.ID() || err != nil {
		t.Errorf("the quorum's leader is %d (%v), want %d", quorum.LeaderID, err, b.ID())
	}
}

func TestACLOperations(t *testing.T) {
	for name, valid := range map[string]bool{"twoPhaseCommit": true, "ALL": true, "describe_configs": false, "fly": false} {
		operation, err := client.ParseACLOperation(name)
		if err == nil {
			err = client.CheckACLOperation(kmsg.ACLResourceTypeTransactionalId, operation)
		}
		if (err == nil) != valid {
			t.Errorf("%s on a transactional id: error %v, want valid = %v", name, err, valid)
		}
	}
}

func TestErrorTexts(t *testing.T) {
	for want, err := range map[string]error{
		"the broker's words": fmt.Errorf("%w",
			client.CodeError(kerr.InvalidConfig.Code, new("the broker's words"))),
		kerr.InvalidConfig.Description:                           kerr.InvalidConfig,
		"Timed out waiting for a node assignment. Call: request": context.DeadlineExceeded,
		"EOF": io.EOF,
	} {
		if got := client.ErrorText(err); got != want {
			t.Errorf("text = %q, want %q", got, want)
		}
	}
}

func TestTopicNames(t *testing.T) {
	for name, valid := range map[string]bool{"a.B_9-": true, "": false, "..": false, "a b": false, strings.Repeat("x", 250): false} {
		if err := client.CheckTopicName(name); (err == nil) != valid {
			t.Errorf("%q: error %v, want valid = %v", name, err, valid)
		}
	}
}
