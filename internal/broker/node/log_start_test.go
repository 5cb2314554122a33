// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"testing"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/replica/leaderconn"
	"gregor/internal/protocol/wire/peer"
)

// A follower of an earlier release takes a new log start offset, but does not name the partition
// in its next fetch. DeleteRecords must not wait for that.
func TestFollowerOfAnEarlierReleaseConfirmsTheStart(t *testing.T) {
	t.Parallel()
	p := newPair(t, 2, inMemory)
	defer p.close()
	p.topic(1, "t", 1, nil)
	leader := p.tables[0].Named("t", 0)
	if err := p.produce(leader, someRecords(t, 5, 10)); err != nil {
		t.Fatal(err)
	}
	l := leaderconn.New(peer.Config{}, 1, func() (string, error) { return p.addrs[0], nil })
	defer l.Close()
	// The high number of truncations makes the leader refuse the fetches of the real follower.
	q := &replica.FetchRequest{BrokerEpoch: 11, MinBytes: 1, MaxBytes: 1 << 20, Partitions: []replica.FetchPartition{
		{PartitionID: replica.PartitionID{Topic: meta.UUID{1}}, From: 5, Flushed: 5, MaxBytes: 1 << 20, Cut: 1 << 40},
	}}
	fetch := func() {
		a, err := l.Fetch(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		defer a.Release()
		q.Session, q.Partitions = a.Session, nil
		q.SessionEpoch++
	}
	fetch()
	if _, err := leader.DeleteRecords(3); err != nil {
		t.Fatal(err)
	}
	fetch()
	fetch()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if low, err := leader.AwaitLowWatermark(ctx, 3); low != 3 || err != nil {
		t.Errorf("low watermark = %d (%v), want 3", low, err)
	}
}
