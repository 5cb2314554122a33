// SPDX-License-Identifier: Apache-2.0

package health

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"gregor/internal/broker/replica"
	"gregor/internal/diagnose/condition"
)

// A fetch may be unanswered because it is large, or waits for records or for the leader's disk. So a silent leader is
// also asked for nothing, over a new connection, and is unreachable only if that gets no answer either. The probes go on
// after its partitions have moved, so that it does not get them back before the link works.

const (
	probeLinkAfter   = 2 * time.Second
	linkProbeTimeout = 4 * time.Second
	unreachableAfter = 6 * time.Second
)

// link is the way to one broker from which this one has fetched.
type link struct {
	// fetching counts the fetches under way.
	fetching atomic.Int32
	// failed reports that nothing was answered since a fetch failed, and answered that something was since the last tick.
	failed, answered atomic.Bool
	probing          atomic.Bool
	// silence belongs to the monitor's goroutine.
	silence time.Duration
}

func (l *link) noteAnswer() {
	l.failed.Store(false)
	l.answered.Store(true)
}

type watchedSource struct {
	replica.Source
	link *link
}

func (s watchedSource) Fetch(ctx context.Context, q *replica.FetchRequest) (*replica.FetchAnswer, error) {
	s.link.fetching.Add(1)
	defer s.link.fetching.Add(-1)

	answer, err := s.Source.Fetch(ctx, q)
	if err != nil {
		s.link.failed.Store(true)
		return nil, err
	}
	s.link.noteAnswer()
	return answer, nil
}

// Source is Config.Source with connections that the monitor watches.
func (m *Monitor) Source(leader int32, lane int) replica.Source {
	source := m.cfg.Source(leader, lane)

	m.mu.Lock()
	defer m.mu.Unlock()
	if m.links[leader] == nil {
		m.links[leader] = &link{}
	}
	return watchedSource{source, m.links[leader]}
}

// checkLinks returns the conditions of the brokers that are unreachable.
func (m *Monitor) checkLinks(ctx context.Context) (conditions []condition.Condition) {
	m.mu.Lock()
	links := maps.Clone(m.links)
	m.mu.Unlock()

	for _, peer := range slices.Sorted(maps.Keys(links)) {
		l, broker := links[peer], m.cfg.Image().Broker(peer)
		answered := l.answered.Swap(false)
		waiting := l.fetching.Load() > 0 || l.failed.Load()
		if answered || !waiting || broker == nil || !broker.Active() {
			l.silence = 0
			continue
		}

		l.silence += tick
		if l.silence >= probeLinkAfter && !l.probing.Load() {
			l.probing.Store(true)
			m.running.Go(func() { m.probeLink(ctx, peer, l) })
		}
		if l.silence >= unreachableAfter {
			conditions = append(conditions, condition.Condition{
				Kind: condition.Unreachable, Node: m.cfg.Node, Peer: peer, Delay: l.silence,
			})
		}
	}
	return conditions
}

func (m *Monitor) probeLink(ctx context.Context, peer int32, l *link) {
	defer l.probing.Store(false)
	ctx, cancel := context.WithTimeout(ctx, linkProbeTimeout)
	defer cancel()
	source := m.cfg.Source(peer, 0)
	defer source.Close()

	answer, err := source.Fetch(ctx, &replica.FetchRequest{BrokerEpoch: -1, SessionEpoch: replica.NoSession})
	if err != nil {
		return
	}
	l.noteAnswer()
	if answer.Release != nil {
		answer.Release()
	}
}
