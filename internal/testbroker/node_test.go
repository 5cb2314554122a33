// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func TestAPausedLeaderIsReplacedAndCanBeKilled(t *testing.T) {
	r := start(t, Config{Members: 3})
	r.send("a")
	paused := assert.Must(r.Leader(r.ctx, "orders", 0, (*Node).Reachable))
	r.ok(paused.Pause())
	if assert.Must(r.Leader(r.ctx, "orders", 0, (*Node).Reachable)) == paused {
		t.Fatal("the paused node still leads")
	}
	r.send("b")

	paused.Kill()
	paused.Resume()
	r.ok(errors.Join(paused.Start(r.ctx), r.AwaitReachable(r.ctx)))
	assert.Equal(t, "the leader", assert.Must(r.MoveLeader(r.ctx, "orders", 0, paused.id)).id, paused.id)
	assert.Equal(t, "the records", r.values(), "a b")
}

// The gate ignores deadlines, so a node's stop would wait for a write that the gate holds.
func TestAPausedNodeCanBeStopped(t *testing.T) {
	r := start(t, Config{Members: 3, Overrides: []string{"controlled.shutdown.enable=false"}})
	r.send("a")
	paused := assert.Must(r.Leader(r.ctx, "orders", 0, (*Node).Reachable))
	r.ok(paused.Pause())
	assert.Must(r.Leader(r.ctx, "orders", 0, (*Node).Reachable)) // By now, the node has tried to write.

	rescue := time.AfterFunc(2*stopTimeout, paused.Resume)
	r.ok(paused.Stop())
	if !rescue.Stop() {
		t.Fatal("the stop waited for Resume")
	}
	paused.Resume()
	r.ok(errors.Join(paused.Start(r.ctx), r.AwaitReachable(r.ctx)))
	assert.Equal(t, "the records", r.values(), "a")
}

func TestALeaderMovesOnlyToANodeThatResponds(t *testing.T) {
	c := assert.Must(New(Config{Members: 4}))
	for _, id := range []int{1, 3, 4} {
		c.nodes[id-1].running.Store(&process{})
	}
	p := kmsg.MetadataResponseTopicPartition{Leader: 1, Replicas: []int32{2, 1, 3}, ISR: []int32{2, 1, 3}}
	for target, want := range map[int32][]int32{0: {3, 2, 1}, 1: {1, 2, 3}, 2: nil, 4: {4, 2, 3}} {
		got, _ := c.replicasLedBy(target, p) // There are no replicas with an error.
		assert.Equal(t, "the replicas for node "+number(int64(target)), got, want)
	}
}

func TestADiskTakesRecordsUpToItsSize(t *testing.T) {
	const recordBytes = 512 << 10
	size := int64(32+seeds.Random(t).IntN(8)) << 20
	r := start(t, Config{DiskBytes: size, Overrides: []string{"gregor.journal.bytes=1048576"}})
	r.nodes[0].FillDisk()
	r.nodes[0].FreeDisk() // The limit must come back.

	cl := r.application(kgo.DisableIdempotentWrite(), kgo.RecordRetries(1), kgo.ProducerBatchCompression(kgo.NoCompression()))
	var written int64
	var err error
	for ; err == nil && written <= size; written += recordBytes {
		err = cl.ProduceSync(r.ctx, &kgo.Record{Value: make([]byte, recordBytes)}).FirstErr()
	}
	if !errors.Is(err, kerr.KafkaStorageError) || written < size/2 {
		t.Fatalf("a disk of %d bytes took %d and then gave %v, want most of it and KAFKA_STORAGE_ERROR", size, written, err)
	}
	r.timesOut("refuses records once it is full", func(ctx context.Context) error {
		return r.Produce(ctx, "orders", []*kgo.Record{{Value: make([]byte, recordBytes)}})
	})
}

func TestAFilledDiskStaysFullWhenTheBrokerFreesSpace(t *testing.T) {
	r := start(t, Config{DiskBytes: 256 << 20})
	r.send("a")
	n := r.nodes[0]
	cl := r.application(kgo.DisableIdempotentWrite(), kgo.RecordRetries(1))
	for _, topic := range []string{"first", "second"} {
		n.FillDisk()
		for range 2 {
			n.Disk().Limit(8 << 20) // A log that has been idle for some seconds gives back the space that it has allocated ahead.
			if err := r.write(cl, "refused"); !errors.Is(err, kerr.KafkaStorageError) {
				t.Fatalf("a write to the filled disk gave %v, want KAFKA_STORAGE_ERROR", err)
			}
		}
		r.ok(r.CreateTopic(r.ctx, r.ReplicatedTopic(topic, 1, nil))) // The metadata log goes on.
		if log := r.history.logTail(); strings.Count(log, "disk has room again") >= strings.Count(log, "disk is full") {
			t.Fatalf("the broker takes its filled disk for one with room:\n%s", log)
		}
		n.FreeDisk()
		r.send("b")
	}
	assert.Equal(t, "the records", r.values(), "a b b")
}

func TestKeysGoToThePartitionsOfJavasClient(t *testing.T) {
	// Kafka's murmur2 gives -790332482 for "foobar" and 479470107 for "abc".
	records := []*kgo.Record{{Key: []byte("foobar")}, {Key: []byte("abc")}, {}}
	for _, r := range records {
		r.Partition = ByKey
	}
	assert.NoError(t, address(records, "orders", 1000))
	assert.Equal(t, "the partitions", []int32{records[0].Partition, records[1].Partition, records[2].Partition}, []int32{166, 107, 0})
}
