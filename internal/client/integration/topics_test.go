// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/client/topics"
	"gregor/internal/testing/assert"
)

func connect(t *testing.T, b *brokertest.Broker, more ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(append(more, kgo.SeedBrokers(b.Addr()), kgo.RecordPartitioner(topics.Partitioner{}))...)
	assert.NoError(t, err)
	t.Cleanup(cl.Close)
	return cl
}

func TestEnsureKeepsAnExistingTopic(t *testing.T) {
	ctx, cl := t.Context(), connect(t, brokertest.Start(t))
	assert.NoError(t, topics.Ensure(ctx, cl, topics.Spec{
		Name: "t", Partitions: 2, Replicas: -1, Settings: map[string]string{"retention.ms": "7000"},
	}))
	assert.NoError(t, topics.Ensure(ctx, cl, topics.Spec{Name: "t", Partitions: 5, Replicas: -1}))
	if described, err := topics.Describe(ctx, cl, "t", false); len(described.Partitions) != 2 {
		t.Errorf("%d partitions (%v), want 2", len(described.Partitions), err)
	}
	for name, want := range map[string]string{"retention.ms": "7000", "unknown": ""} {
		if got := topics.Setting(ctx, cl, "t", name); got != want {
			t.Errorf("%s = %q, want %q", name, got, want)
		}
	}
	if err := topics.Ensure(ctx, cl, topics.Spec{Name: "u", Partitions: 1, Replicas: 3}); !errors.Is(err, kerr.InvalidReplicationFactor) {
		t.Errorf("three replicas on one broker: error %v, want %v", err, kerr.InvalidReplicationFactor)
	}
}

func TestScanEndsBehindAbortedRecords(t *testing.T) {
	ctx, b := t.Context(), brokertest.Start(t)
	b.Topic("t", 2)
	cl, transactional := connect(t, b), connect(t, b, kgo.TransactionalID("id"))
	write := func(cl *kgo.Client, partition int32, value string) {
		assert.NoError(t, topics.Produce(ctx, cl, []*kgo.Record{{Topic: "t", Partition: partition, Value: []byte(value)}}))
	}
	next := map[int32]int64{}
	type scanner = func(context.Context, *kgo.Client, string, map[int32]int64, func([]*kgo.Record) error) error
	expect := func(name string, scan scanner, want ...string) {
		t.Helper()
		var got []string
		assert.NoError(t, scan(ctx, cl, "t", next, func(records []*kgo.Record) error {
			for _, r := range records {
				got = append(got, string(r.Value))
			}
			return nil
		}))
		if !slices.Equal(got, want) {
			t.Errorf("%s = %q, want %q", name, got, want)
		}
	}
	write(cl, 1, "b")
	write(cl, 0, "a")
	assert.NoError(t, transactional.BeginTransaction())
	write(transactional, 0, "aborted")
	write(cl, 0, "c")
	b.Fail(kmsg.Fetch, kerr.NotLeaderForPartition, 2)
	expect("the records before the open transaction", topics.ScanStable, "a", "b")

	write(transactional, 1, "aborted")
	assert.NoError(t, transactional.EndTransaction(ctx, kgo.TryAbort))
	expect("the rest", topics.Scan, "c")

	next[0] = 99
	if err := topics.Scan(ctx, cl, "t", next, nil); !errors.Is(err, kerr.OffsetOutOfRange) {
		t.Errorf("a position beyond the end: error %v, want %v", err, kerr.OffsetOutOfRange)
	}
}
