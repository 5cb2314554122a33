// SPDX-License-Identifier: Apache-2.0

package delivery

import (
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"gregor/internal/broker/replica/inflight"
)

// Stats are the numbers of a Service, for metrics.
type Stats struct {
	inflight.Events
	Sessions, SessionPartitions           int64
	WaitingFetches                        int64
	Letters, LetterWrites, LetterFailures int64
	Loads                                 int64
	LoadTime                              time.Duration // of all loads
	Partitions                            []PartitionStats
}

// PartitionStats describe a share partition.
type PartitionStats struct {
	Group, Topic string
	Index        int32
	inflight.Stats
}

type counters struct {
	acknowledged                          [inflight.Renew + 1]atomic.Int64
	timedOut, expired, discarded          atomic.Int64
	letters, letterWrites, letterFailures atomic.Int64
	waitingFetches                        atomic.Int64
	loads, loadTime                       atomic.Int64
}

func (c *counters) add(e inflight.Events) {
	if e == (inflight.Events{}) {
		return
	}
	for t, n := range e.Acknowledged {
		c.acknowledged[t].Add(n)
	}
	c.timedOut.Add(e.TimedOut)
	c.expired.Add(e.Expired)
	c.discarded.Add(e.Discarded)
}

// Stats returns the present numbers.
func (s *Service) Stats() Stats {
	s.mu.Lock()
	sessions, partitions := len(s.sessions), slices.Collect(maps.Values(s.partitions))
	s.mu.Unlock()
	c := &s.counts
	out := Stats{
		Events:   inflight.Events{TimedOut: c.timedOut.Load(), Expired: c.expired.Load(), Discarded: c.discarded.Load()},
		Sessions: int64(sessions), SessionPartitions: s.slots.Load(), WaitingFetches: c.waitingFetches.Load(),
		Letters: c.letters.Load(), LetterWrites: c.letterWrites.Load(), LetterFailures: c.letterFailures.Load(),
		Loads: c.loads.Load(), LoadTime: time.Duration(c.loadTime.Load()),
	}
	for t := range out.Acknowledged {
		out.Acknowledged[t] = c.acknowledged[t].Load()
	}
	for _, p := range partitions {
		p.mu.Lock()
		if p.window != nil && p.ended() == nil {
			out.Partitions = append(out.Partitions, PartitionStats{
				Group: p.key.Group, Topic: p.log.Topic(), Index: p.key.Partition, Stats: p.window.Stats(),
			})
		}
		p.mu.Unlock()
	}
	return out
}

// PartitionDeliveries are those of a group in one partition.
type PartitionDeliveries struct {
	Topic string
	Index int32
	inflight.Deliveries
}

// Deliveries describes the loaded partitions of a group.
func (s *Service) Deliveries(group string) (all []PartitionDeliveries) {
	for _, p := range slices.DeleteFunc(s.allPartitions(), func(p *partition) bool { return p.key.Group != group }) {
		p.mu.Lock()
		if p.window != nil && p.ended() == nil {
			all = append(all, PartitionDeliveries{p.log.Topic(), p.key.Partition, p.window.Deliveries()})
		}
		p.mu.Unlock()
	}
	return all
}
