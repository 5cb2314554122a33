//go:build interop

// SPDX-License-Identifier: Apache-2.0

package groups

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// Share groups (KIP-932) with the clients that have them. A worker takes brokers, group and topic as
// arguments, and does what the value of a record says: "accept", "reject", "release", or "retry",
// which is to release the first delivery and accept a later one. It prints the step "delivered" for
// each delivery, and "confirmed" when the broker has confirmed that a record was accepted or rejected.

const (
	shareGroup, shareTopic = "work:ers", "jobs" // the colon separates the parts of a coordinator's key
	sharePartitions        = 3
	deliveryLimit          = 5 // the default
)

// TestShareGroups: four workers of three libraries share three partitions while each broker is killed.
func TestShareGroups(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			t.Parallel()
			c := fixture.StartCluster(t, nodes, "group.share.min.heartbeat.interval.ms=500", "group.share.heartbeat.interval.ms=500",
				"share.coordinator.state.topic.num.partitions=5",
				"share.coordinator.state.topic.prune.interval.ms=500", "share.coordinator.cold.partition.snapshot.interval.ms=700")
			q := newWorkQueue(t, c)
			args := []string{c.Seeds(), shareGroup, shareTopic}
			go q.follow(fixture.Launch(t, "java", append(fixture.JavaCommand("ShareWorker"), args...)))
			go q.follow(fixture.Launch(t, "librdkafka", append(fixture.Python("share_worker.py"), args...)))
			q.startFranz(c.Seeds(), q.note)
			q.startFranz(c.Seeds(), q.note)
			q.drain()
			q.judge(0)
			for kill := range nodes * fixture.Rounds(t) {
				q.produce(3000)
				c.Kill()
				q.drain()
				q.judge(kill + 1)
			}
		})
	}
}

// workQueue is the topic of the test, with what the workers have reported.
type workQueue struct {
	t    *testing.T
	cl   *kgo.Client
	jobs map[jobPlace]string // acknowledged to the producer
	calm map[jobPlace]bool   // finished before the first change of a leader

	mu        sync.Mutex
	counts    map[jobPlace][]int // the delivery count of each delivery
	confirmed map[jobPlace][]int // and of each that was confirmed
	working   map[string]bool    // libraries with a confirmation
}

type jobPlace struct{ partition, offset int }

func newWorkQueue(t *testing.T, c *fixture.Cluster) *workQueue {
	cl, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(c.Seeds(), ",")...), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()),
		kgo.ProducerBatchMaxBytes(1024), kgo.MetadataMinAge(100*time.Millisecond), kgo.AlwaysRetryEOF(), kgo.UnknownTopicRetries(-1))
	fixture.Check(t, err)
	t.Cleanup(cl.Close)
	if _, err := kadm.NewClient(cl).CreateTopic(t.Context(), sharePartitions, -1, nil, shareTopic); err != nil {
		t.Fatal(err)
	}
	start := &kmsg.AlterShareGroupOffsetsRequest{GroupID: shareGroup, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: shareTopic, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: 0}, {Partition: 1}, {Partition: 2}}},
	}}
	q := &workQueue{t: t, cl: cl,
		jobs: map[jobPlace]string{}, calm: map[jobPlace]bool{},
		counts: map[jobPlace][]int{}, confirmed: map[jobPlace][]int{}, working: map[string]bool{},
	}
	await.Until(t, "the group starts at offset 0", func() (bool, string) {
		if _, err := start.RequestWith(t.Context(), cl); err != nil {
			return false, err.Error()
		}
		return q.caughtUp()
	})
	return q
}

func (q *workQueue) produce(n int) {
	records := make([]*kgo.Record, n)
	for i := range records {
		job := cmp.Or(map[int]string{7: "release", 20: "reject", 21: "retry", 40: "retry"}[i%200], "accept")
		records[i] = &kgo.Record{Topic: shareTopic, Value: []byte(job)}
	}
	if err := q.cl.ProduceSync(q.t.Context(), records...).FirstErr(); err != nil {
		q.t.Fatal(err)
	}
	for _, r := range records {
		q.jobs[jobPlace{int(r.Partition), int(r.Offset)}] = string(r.Value)
	}
}

func (q *workQueue) follow(p *fixture.Program) {
	for l := range p.Lines {
		q.note(p.Name, l)
	}
}

func (q *workQueue) note(library string, l fixture.Line) {
	q.mu.Lock()
	defer q.mu.Unlock()
	at := jobPlace{l.P, l.O}
	if l.Step == "delivered" {
		q.counts[at] = append(q.counts[at], l.Count)
	} else {
		q.confirmed[at], q.working[library] = append(q.confirmed[at], l.Count), true
	}
}

// startFranz runs a worker of franz-go until the test ends.
func (q *workQueue) startFranz(seeds string, note func(library string, l fixture.Line)) {
	var failed atomic.Bool
	cl, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(seeds, ",")...), kgo.ShareGroup(shareGroup), kgo.ConsumeTopics(shareTopic),
		kgo.FetchMaxWait(200*time.Millisecond), kgo.MetadataMinAge(100*time.Millisecond), kgo.ShareMaxRecords(50), kgo.AlwaysRetryEOF(),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			for _, r := range results {
				failed.CompareAndSwap(false, r.Err != nil)
			}
		}))
	fixture.Check(q.t, err)
	var wg sync.WaitGroup
	q.t.Cleanup(func() { wg.Wait(); cl.Close() })
	wg.Go(func() {
		for ctx := q.t.Context(); ctx.Err() == nil; {
			var finished []fixture.Line
			for _, r := range cl.PollFetches(ctx).Records() {
				l := fixture.Line{Step: "delivered", P: int(r.Partition), O: int(r.Offset), Count: int(r.DeliveryCount())}
				note("franz-go", l)
				switch job := string(r.Value); {
				case job == "release" || (job == "retry" && l.Count == 1):
					r.Ack(kgo.AckRelease)
					continue
				case job == "reject":
					r.Ack(kgo.AckReject)
				default:
					r.Ack(kgo.AckAccept)
				}
				l.Step = "confirmed"
				finished = append(finished, l)
			}
			if cl.FlushAcks(ctx) == nil && !failed.Swap(false) {
				for _, l := range finished {
					note("franz-go", l)
				}
			}
		}
	})
}

// drain adds jobs until each library has finished one, and waits until the group has finished all.
func (q *workQueue) drain() {
	q.mu.Lock()
	clear(q.working)
	q.mu.Unlock()
	await.Until(q.t, "all libraries work", func() (bool, string) {
		q.produce(60)
		q.mu.Lock()
		defer q.mu.Unlock()
		return len(q.working) == 3, fmt.Sprint(q.working)
	})
	await.Until(q.t, "no lag", q.caughtUp)
	await.Until(q.t, "each record delivered at least once", func() (bool, string) {
		q.mu.Lock()
		defer q.mu.Unlock()
		for at, job := range q.jobs {
			if counts := q.counts[at]; len(counts) == 0 || ((job == "retry" || job == "release") && slices.Max(counts) < 2) {
				return false, fmt.Sprintf("%+v, to %s, has the delivery counts %v", at, job, counts)
			}
		}
		return true, ""
	})
}

func (q *workQueue) caughtUp() (bool, string) {
	req := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: shareGroup}}}
	cl, err := kgo.NewClient(q.cl.Opts()...) // which has not cached a former coordinator
	fixture.Check(q.t, err)
	defer cl.Close()
	resp, err := req.RequestWith(q.t.Context(), cl)
	if err != nil {
		return false, err.Error()
	}
	done := 0
	for _, t := range resp.Groups[0].Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 && p.Lag == 0 {
				done++
			}
		}
	}
	return done == sharePartitions, fmt.Sprintf("%+v", resp.Groups)
}

// judge checks the deliveries. One that is under way is not stored, so its count may come once more
// for each change of the leader, or restart of the only one. Records that were finished before any
// such change never come again. Confirmations of others may be for a delivery by a former leader.
func (q *workQueue) judge(kills int) {
	var topics kadm.TopicDetails
	await.Until(q.t, "the leader epochs", func() (bool, string) {
		var err error
		topics, err = kadm.NewClient(q.cl).ListTopics(q.t.Context(), shareTopic)
		return err == nil && len(topics[shareTopic].Partitions) == sharePartitions, fmt.Sprint(topics, err)
	})
	q.mu.Lock()
	defer q.mu.Unlock()
	deliveries, repeated, atLimit := 0, 0, 0
	for at, counts := range q.counts {
		changes := max(kills, int(topics[shareTopic].Partitions[int32(at.partition)].LeaderEpoch))
		q.calm[at] = q.calm[at] || changes == 0
		if q.calm[at] {
			changes = 0
		}
		last, again := slices.Max(counts), len(counts)-len(slices.Compact(slices.Sorted(slices.Values(counts))))
		switch confirmed := q.confirmed[at]; {
		case last > deliveryLimit || again > changes:
			q.t.Fatalf("%+v has the delivery counts %v after %d changes of its leader", at, counts, changes)
		case changes == 0 && (len(confirmed) > 1 || (len(confirmed) == 1 && last > confirmed[0])):
			q.t.Fatalf("%+v has the delivery counts %v, and was finished with %v", at, counts, confirmed)
		case last == deliveryLimit:
			atLimit++
		}
		deliveries, repeated = deliveries+len(counts), repeated+again
	}
	if atLimit == 0 {
		q.t.Error("no record reached the delivery limit")
	}
	q.t.Logf("%d kills: %d records, %d deliveries, %d with a repeated count, %d records at the limit", kills, len(q.jobs), deliveries, repeated, atLimit)
}
