// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/wait"
	"gregor/internal/diagnose"
)

// Once returns a snapshot, with the verdicts of the first groups that are behind. The snapshot has the error too.
func Once(ctx context.Context, cl *kgo.Client) (*Snapshot, error) {
	s := newCollector(cl, DefaultTolerance).once(ctx)
	return s, s.Err
}

// ClusterOnce is Once without the requests about groups and transactions.
func ClusterOnce(ctx context.Context, cl *kgo.Client) *Snapshot {
	c := newCollector(cl, DefaultTolerance)
	c.clusterOnly = true
	return c.once(ctx)
}

func (c *collector) once(ctx context.Context) *Snapshot {
	first := c.collect(ctx)
	if first.Err != nil {
		return first
	}

	inspections := make(chan map[int32]Inspection, 1)
	go func() { inspections <- inspectAll(ctx, c.cl, first.Facts.Brokers) }()
	s := c.settle(ctx, first)
	s.AddInspections(<-inspections)
	return s
}

// settle takes further snapshots to tell an election from a lost majority, and until the brokers have checked their store.
func (c *collector) settle(ctx context.Context, s *Snapshot) *Snapshot {
	// The list of brokers may have come from one that is cut off, so it is fetched again.
	again := slices.ContainsFunc(c.brokers, func(b *broker) bool { return b.NoController })
	for s.Err == nil && (again || c.undecided(s)) {
		if err := wait.Sleep(ctx, electionTime/8); err != nil {
			s.Err = err
			return s
		}
		s = c.collect(ctx)
		again = false
	}

	// Waiting for coordinators or leaders that are gone or impaired would use up the caller's time.
	silent := slices.ContainsFunc(c.brokers, func(b *broker) bool { return b.Silent })
	impaired := slices.ContainsFunc(c.brokers, func(b *broker) bool {
		shown := s.Broker(b.ID)
		return b.GroupsIncomplete || (shown != nil && shown.Fault != nil)
	})
	if s.Err == nil && !c.clusterOnly && !s.Facts.Quorum.Leaderless && !silent && !impaired && c.examineSome(ctx) {
		s = c.collect(ctx)
	}
	return s
}

func (c *collector) undecided(s *Snapshot) bool {
	checking := slices.ContainsFunc(c.brokers, func(b *broker) bool { return !b.absent() && b.Tier != nil && b.Tier.Checking })
	return !s.Facts.Quorum.Leaderless && (c.quorumFailures > 0 || checking)
}

// examineSome tells whether there was a group to examine.
func (c *collector) examineSome(ctx context.Context) bool {
	const maxExamined, maxTime = 20, 5 * time.Second
	ctx, cancel := context.WithTimeout(ctx, maxTime)
	defer cancel()

	examined := 0
	for examined < maxExamined && ctx.Err() == nil && c.examiner.step(ctx) {
		examined++
	}
	return examined > 0
}

// AskBroker adds to the id, the address and the fencing of a broker what the broker reports of itself.
func AskBroker(ctx context.Context, cl *kgo.Client, known diagnose.Broker) diagnose.Broker {
	b := newBroker(cl, known.ID)
	b.Broker.Broker, b.clusterOnly = known, true
	b.poll(ctx, cl, false)
	return b.Broker.Broker
}
