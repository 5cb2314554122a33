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
// also probed, over a new connection, and is unreachable only if that gets no answer either. The probes go on after its
// partitions have moved, so that it does not get them back before the link works.
//
// A link with a wrong MTU carries only small packets. So a probe's request and answer are larger than a jumbo frame, and a
// small answer to another fetch neither excuses one that waits nor ends the condition.
//
// A probe also fails if only new connections do, as when this node has no file descriptor left. That must not count against
// a leader that serves the old ones. So a large answer is as good as a probe's, and so is any answer once a probe has
// failed at once, which lost packets cannot cause.

const (
	probeLinkAfter   = 2 * time.Second
	linkProbeTimeout = 4 * time.Second
	unreachableAfter = 6 * time.Second
	// probePartitions makes an answer of about probeBytes.
	probePartitions, probeBytes = 400, 15_000
)

// link is the way to one broker from which this one has fetched.
type link struct {
	// proven reports that a large answer has arrived since the last tick.
	proven atomic.Bool
	// refused reports that the last probe has failed at once, and that no fetch was answered since.
	refused, probing atomic.Bool

	// These are guarded by Monitor.mu. staleName explains why the probes fail, unless it is the zero value.
	lanes     map[int]*lane
	staleName condition.StaleName
}

// lane is one of the fetchers that share a link.
type lane struct {
	// fetching counts the fetches under way.
	fetching atomic.Int32
	// failed reports that nothing was answered since a fetch failed, and answered that something was since the last tick.
	failed, answered atomic.Bool
	// silence belongs to the monitor's goroutine.
	silence time.Duration
}

// advance adds a tick to the silence, or ends it. Once it is a condition, only proof that the link works ends it.
func (l *lane) advance(proven bool) {
	answered := l.answered.Swap(false)
	if proven {
		l.failed.Store(false)
	}

	waiting := !answered && (l.fetching.Load() > 0 || l.failed.Load())
	l.silence = lasted(l.silence, !proven && (waiting || l.silence >= unreachableAfter))
}

type watchedSource struct {
	replica.Source
	link *link
	lane *lane
}

func (s watchedSource) Fetch(ctx context.Context, q *replica.FetchRequest) (*replica.FetchAnswer, error) {
	s.lane.fetching.Add(1)
	defer s.lane.fetching.Add(-1)

	answer, err := s.Source.Fetch(ctx, q)
	s.lane.failed.Store(err != nil)
	if err != nil {
		return nil, err
	}

	s.lane.answered.Store(true)
	if s.link.refused.CompareAndSwap(true, false) || isLarge(answer) {
		s.link.proven.Store(true)
	}
	return answer, nil
}

func isLarge(answer *replica.FetchAnswer) bool {
	size := 0
	for i := 0; i < len(answer.Partitions) && size < probeBytes; i++ {
		size += len(answer.Partitions[i].Records)
	}
	return size >= probeBytes
}

// Source is Config.Source with connections that the monitor watches.
func (m *Monitor) Source(leader int32, number int) replica.Source {
	source := m.cfg.Source(leader, number)

	m.mu.Lock()
	defer m.mu.Unlock()
	if m.links[leader] == nil {
		m.links[leader] = &link{lanes: map[int]*lane{}}
	}
	lanes := m.links[leader].lanes
	if lanes[number] == nil {
		lanes[number] = &lane{}
	}
	return watchedSource{source, m.links[leader], lanes[number]}
}

// checkLinks returns the conditions of the brokers that are unreachable.
func (m *Monitor) checkLinks(ctx context.Context) (conditions []condition.Condition) {
	img := m.cfg.Image()
	m.mu.Lock()
	defer m.mu.Unlock()

	for _, peer := range slices.Sorted(maps.Keys(m.links)) {
		l, broker := m.links[peer], img.Broker(peer)
		inService, proven := broker != nil && broker.Active(), l.proven.Swap(false)
		var silence time.Duration
		for _, lane := range l.lanes {
			lane.advance(proven)
			if !inService {
				lane.silence = 0
			}
			silence = max(silence, lane.silence)
		}

		if silence == 0 {
			l.staleName = condition.StaleName{}
		}
		if silence >= probeLinkAfter && !l.probing.Load() {
			l.probing.Store(true)
			m.running.Go(func() { m.probeLink(ctx, peer, l) })
		}
		if silence >= unreachableAfter {
			conditions = append(conditions, condition.Condition{
				Kind: condition.Unreachable, Node: m.cfg.Node, Peer: peer, Delay: silence, StaleName: l.staleName,
			})
		}
	}
	return conditions
}

// probeLink asks for partitions that cannot exist. A broker refuses each one at once, without its disks.
func (m *Monitor) probeLink(ctx context.Context, peer int32, l *link) {
	defer l.probing.Store(false)
	// A name that has become right still explains the silence, until a probe has failed with that name.
	stale := m.staleName(ctx, peer)
	if stale.Host != "" {
		m.noteName(l, stale)
	}

	ctx, cancel := context.WithTimeout(ctx, linkProbeTimeout)
	defer cancel()
	source := m.cfg.Source(peer, 0)
	defer source.Close()

	probe := &replica.FetchRequest{
		BrokerEpoch: -1, SessionEpoch: replica.NoSession, Partitions: make([]replica.FetchPartition, probePartitions),
	}
	for i := range probe.Partitions {
		probe.Partitions[i].Index = int32(-1 - i)
	}
	began := time.Now()
	answer, err := source.Fetch(ctx, probe)
	l.refused.Store(err != nil && time.Since(began) < linkProbeTimeout/2)
	if err != nil {
		m.noteName(l, stale)
		return
	}

	l.proven.Store(true)
	if answer.Release != nil {
		answer.Release()
	}
}

func (m *Monitor) noteName(l *link, stale condition.StaleName) {
	m.mu.Lock()
	defer m.mu.Unlock()
	l.staleName = stale
}
