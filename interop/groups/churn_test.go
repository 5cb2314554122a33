//go:build interop

// SPDX-License-Identifier: Apache-2.0

package groups

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

const (
	churnMembers    = 200
	churnPartitions = 2 * churnMembers
	churnSession    = 4 * time.Second
	churnInterval   = 400 * time.Millisecond
)

// TestConsumerGroupChurn: hundreds of members join, leave, pause and die while each of three
// brokers is killed. No partition has two owners, no commit is undone, and the group settles. One
// more member then takes partitions from nobody but those who have too many.
func TestConsumerGroupChurn(t *testing.T) {
	fixture.LongFormOnly(t)
	// The test runs alone, because its sessions of a few seconds need an idle machine.
	c := fixture.StartCluster(t, 3,
		fmt.Sprint("group.consumer.min.session.timeout.ms=", churnSession.Milliseconds()),
		fmt.Sprint("group.consumer.session.timeout.ms=", churnSession.Milliseconds()),
		fmt.Sprint("group.consumer.min.heartbeat.interval.ms=", churnInterval.Milliseconds()),
		fmt.Sprint("group.consumer.heartbeat.interval.ms=", churnInterval.Milliseconds()))
	topic, err := kadm.NewClient(fixture.Connect(t, c.Seeds())).CreateTopic(t.Context(), churnPartitions, 1,
		map[string]*string{"min.insync.replicas": new("1")}, "orders")
	if err != nil {
		t.Fatal(err)
	}
	g := &churnGroup{t: t, topic: topic.ID}
	ctx, cancel := context.WithCancel(t.Context())
	var members sync.WaitGroup
	defer func() { cancel(); members.Wait() }()
	join := func(i int) {
		cl, random := fixture.Connect(t, c.Seeds()), rand.New(rand.NewPCG(1, uint64(i)))
		members.Go(func() {
			for life := 0; ctx.Err() == nil; life++ {
				g.join(ctx, &churnMember{cl: cl, id: fmt.Sprintf("m%d-%d", i, life)}, random)
			}
		})
	}
	for i := range churnMembers {
		join(i)
	}
	await.Until(t, "the first assignment", func() (bool, string) { return g.settled(churnMembers) })
	g.faults.Store(true)
	for range 3 * fixture.Rounds(t) {
		time.Sleep(churnSession)
		c.Kill()
	}
	g.faults.Store(false)
	time.Sleep(churnSession)
	expired := time.Now()
	await.Until(t, "the assignment after the faults", func() (bool, string) { return g.settled(churnMembers) })
	t.Logf("settled %v after the last session; %d partitions moved, %d commits", time.Since(expired), g.moves.Load(), g.commits.Load())
	if g.commits.Load() <= churnPartitions {
		t.Error("no partition was committed by a second owner")
	}

	// A slow machine can end further sessions, so one undisturbed join is enough.
	n := churnMembers
	await.Until(t, "a join that moves one partition", func() (bool, string) {
		before := g.moves.Load()
		join(n)
		n++
		await.Until(t, "one more member", func() (bool, string) { return g.settled(n) })
		moved := g.moves.Load() - before
		return moved == 1, fmt.Sprint(moved, " partitions moved")
	})
}

// churnGroup records what the members of a group believe.
type churnGroup struct {
	t              *testing.T
	topic          [16]byte
	faults         atomic.Bool
	moves, commits atomic.Int64

	mu        sync.Mutex
	owners    [churnPartitions]*churnMember
	committed [churnPartitions]int64 // the highest acknowledged offsets
}

type churnMember struct {
	cl    *kgo.Client
	id    string
	epoch int32
	owned []int32
	until time.Time // the earliest end of its session; guarded by churnGroup.mu
}

// join runs a member until it leaves, dies or is fenced.
func (g *churnGroup) join(ctx context.Context, m *churnMember, random *rand.Rand) {
	for ; ctx.Err() == nil; time.Sleep(churnInterval) {
		if g.faults.Load() {
			switch random.IntN(50) {
			case 0:
				return
			case 1:
				g.own(m, nil, time.Now())
				m.epoch = -1
			case 2:
				time.Sleep(time.Duration(random.Int64N(int64(churnSession * 5 / 4))))
			}
		}
		req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		req.Group, req.MemberID, req.MemberEpoch = "g", m.id, m.epoch
		req.RebalanceTimeoutMillis, req.SubscribedTopicNames = 300_000, []string{"orders"}
		req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		if len(m.owned) > 0 {
			req.Topics = append(req.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: g.topic, Partitions: m.owned})
		}
		sent := time.Now()
		resp, err := req.RequestWith(ctx, m.cl)
		if err != nil || kerr.IsRetriable(kerr.ErrorForCode(resp.ErrorCode)) {
			// franz-go looks for a new coordinator after a failed DescribeGroups, but not after a heartbeat.
			_, _ = kadm.NewClient(m.cl).DescribeGroups(ctx, "g")
			continue
		}
		if resp.ErrorCode != 0 || m.epoch < 0 {
			return
		}
		m.epoch = resp.MemberEpoch
		assigned := m.owned
		if resp.Assignment != nil {
			assigned = nil
			for _, topic := range resp.Assignment.Topics {
				assigned = append(assigned, topic.Partitions...)
			}
		}
		for _, p := range g.own(m, assigned, sent) {
			g.advance(ctx, m, p)
		}
	}
}

// own records the assignment in the response to a heartbeat, and returns the new partitions.
func (g *churnGroup) own(m *churnMember, assigned []int32, sent time.Time) (added []int32) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, p := range m.owned {
		if g.owners[p] == m && !slices.Contains(assigned, p) {
			g.owners[p] = nil
		}
	}
	m.owned, m.until = assigned, sent.Add(churnSession)
	now := time.Now()
	for _, p := range assigned {
		other := g.owners[p]
		if other == m || now.After(m.until) {
			continue
		}
		if other != nil && now.Before(other.until) {
			g.t.Errorf("%s got partition %d, which %s has for another %v", m.id, p, other.id, other.until.Sub(now))
		}
		g.owners[p], added = m, append(added, p)
		g.moves.Add(1)
	}
	return added
}

// advance reads the committed offset of a partition, and commits the next one.
func (g *churnGroup) advance(ctx context.Context, m *churnMember, p int32) {
	g.mu.Lock()
	acknowledged := g.committed[p]
	g.mu.Unlock()
	fetch := kmsg.NewPtrOffsetFetchRequest()
	fetch.Groups = []kmsg.OffsetFetchRequestGroup{{Group: "g", MemberID: &m.id, MemberEpoch: m.epoch,
		Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: "orders", TopicID: g.topic, Partitions: []int32{p}}}}}
	fetched, err := fetch.RequestWith(ctx, m.cl)
	if err != nil || fetched.Groups[0].ErrorCode != 0 || fetched.Groups[0].Topics[0].Partitions[0].ErrorCode != 0 {
		return
	}
	offset := max(fetched.Groups[0].Topics[0].Partitions[0].Offset, 0)
	if offset < acknowledged {
		g.t.Errorf("partition %d is at %d after a commit of %d", p, offset, acknowledged)
	}
	commit := kmsg.NewPtrOffsetCommitRequest()
	commit.Group, commit.MemberID, commit.Generation = "g", m.id, m.epoch
	commit.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "orders", TopicID: g.topic,
		Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: p, Offset: offset + 1, LeaderEpoch: -1}}}}
	if resp, err := commit.RequestWith(ctx, m.cl); err == nil && resp.Topics[0].Partitions[0].ErrorCode == 0 {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.committed[p] = max(g.committed[p], offset+1)
		g.commits.Add(1)
	}
}

// settled tells whether so many live members own all partitions in equal shares.
func (g *churnGroup) settled(members int) (bool, string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	shares := map[*churnMember]int{}
	for p, m := range g.owners {
		if m == nil || time.Now().After(m.until) {
			return false, fmt.Sprintf("partition %d has no owner", p)
		}
		shares[m]++
		if shares[m] > churnPartitions/churnMembers {
			return false, m.id + " has too many partitions"
		}
	}
	return len(shares) == members, fmt.Sprintf("%d of %d members have partitions", len(shares), members)
}
