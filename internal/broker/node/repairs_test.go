// SPDX-License-Identifier: Apache-2.0

package node

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/replica/leaderconn"
	"gregor/internal/protocol/wire/peer"
)

// A request without a session is answered by leader and follower alike, to
// replicas of the partition alone.
func TestRequestsOfRepairs(t *testing.T) {
	t.Parallel()
	p := newPair(t, 2, inMemory)
	defer p.close()
	p.topic(1, "t", 1, func(c *replica.TopicConfig) { c.MinISR = 2 })
	for range 3 {
		if err := p.produce(p.tables[0].Named("t", 0), someRecords(t, 1, 10)); err != nil {
			t.Fatal(err)
		}
	}
	for of := range 2 { // who is asked
		ask := func(node int32, from int64) replica.FetchedPartition {
			t.Helper()
			l := leaderconn.New(peer.Config{}, node, func() (string, error) { return p.addrs[of], nil })
			defer l.Close()
			a, err := l.Fetch(t.Context(),
				&replica.FetchRequest{BrokerEpoch: int64(node) + 10, SessionEpoch: replica.NoSession, MinBytes: 1, MaxBytes: 1 << 20,
					Partitions: []replica.FetchPartition{
						{PartitionID: replica.PartitionID{Topic: meta.UUID{1}}, From: from, LastEpoch: -1, MaxBytes: 1 << 20},
					}})
			if err != nil {
				t.Fatal(err)
			}
			defer a.Release()
			if a.Code != 0 || a.Session != 0 || len(a.Partitions) != 1 {
				t.Fatalf("asked node %d: %+v", of, a)
			}
			return a.Partitions[0]
		}
		other := int32(1 - of)
		if got := ask(other, 1); got.Code != 0 || len(got.Records) == 0 {
			t.Errorf("node %d, from 1: %+v", of, got)
		}
		if got := ask(other, 3); got.Code != 0 || len(got.Records) != 0 || got.End != 3 {
			t.Errorf("node %d, at its end: %+v", of, got)
		}
		if got := ask(other, 7); got.Code != kerr.OffsetOutOfRange.Code || got.End != 3 {
			t.Errorf("node %d, behind its end: %+v", of, got)
		}
		if got := ask(7, 1); got.Code != kerr.NotLeaderForPartition.Code || len(got.Records) != 0 {
			t.Errorf("node %d, asked by a broker that is no replica: %+v", of, got)
		}
	}
}
