// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/wire"
	"gregor/internal/security/acl"
)

// Fetch requests of replicas have a replica state and version 15 or later; what Kafka has no
// field for is in our own tagged fields (docs/formats/replication.md). They differ from those
// of consumers:
//
//   - They read up to the log end. The fetch offset tells the leader what the follower has
//     written, and a tag what it has flushed.
//   - A session belongs to a connection and ends with it. It stays registered as a waiter at
//     all its partitions, so the cost of a request depends on the partitions that it names and
//     on those that have changed, not on the size of the session.
//   - A waiting request is answered at once when min bytes have arrived, and highWatermarkDelay after
//     the high watermark has risen: followers serve reads up to it, but a response for each
//     change would double the number of fetches.
//   - A partition whose replication is throttled returns no records and wakes no request until
//     the throttle ends. Its fetch offset and high watermark are still exchanged.
//   - FlushNotice (key 32004) is served while a fetch waits. It reports what the follower has
//     flushed since, or asks for the response because the follower has partitions to add.
//   - OFFSET_MOVED_TO_TIERED_STORAGE has a tag with the offset at which the follower begins anew, and the producers there.
//   - A fetch without a session asks for records to repair a log. Every replica serves it, not
//     only the leader, and does not count it as the follower's position. Where the replica has
//     no records, the response has the first offset at which there may be some. With negative
//     partitions it is a probe of the link, whose only purpose is the size of the response.
//
// A partition of a session is read when the request names it, which also updates the
// follower's position, or when it has changed. It is in the response if there are records or
// new offsets. If the response is full, the partition is read again for the next one, and
// fetch_order.go has the order. After an error it is in the response and leaves the session.
//
// Concurrency: the request that a session serves holds the session's mu, and may take a
// partition's mutex meanwhile. queueMu is taken last, also with a partition's mutex held.

// serveReplica serves a replica's request, whose partitions are in s.
func (f *Fetch) serveReplica(ctx context.Context, c *Call, s *fetchState) (wire.Reply, wire.Pending) {
	if f.cfg.Inner != nil && !f.cfg.Inner(c.Listener()) && !c.rights.Super() {
		return s.failRequest(kerr.ClusterAuthorizationFailed), nil
	}
	q := &s.request
	if !c.MayOnCluster(acl.ClusterAction) {
		q.sessionEpoch = finalEpoch // no session begins
		for i := range s.partitions {
			s.fail(c, &s.partitions[i], kerr.TopicAuthorizationFailed)
		}
		return s.reply(), nil
	}

	switch q.sessionEpoch {
	case finalEpoch: // a request without a session
		if q.sessionID != noSession {
			f.endSession(q)
		}
		s.replicaSession = &replicaSession{replica: q.replica, forRepair: true, partitions: map[partitionKey]*replicaPartition{}}
		defer func(x *replicaSession) { f.replicaSessions.close(x) }(s.replicaSession)
	case initialEpoch:
		f.endSession(q)
		s.replicaSession = f.replicaSessions.open(ctx, c, q.replica)
	default:
		session, err := f.replicaSessions.find(c, q)
		if err != nil {
			return s.failRequest(err), nil
		}
		s.replicaSession = session
	}

	x := s.replicaSession
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.ended {
		return s.failRequest(kerr.FetchSessionIDNotFound), nil
	}
	x.requests++

	for _, key := range s.forgotten {
		if p := x.partitions[key]; p != nil {
			x.remove(p)
		}
	}
	for i := range s.partitions {
		asked := &s.partitions[i]
		p := x.partitions[asked.key]
		if p == nil {
			p = &replicaPartition{session: x, key: asked.key, servedAt: x.requests - 1, highWatermark: -1, logStart: -1}
			x.partitions[asked.key] = p
		}
		asked.inRequest, asked.replicaPartition = true, p
		p.request, p.lastRequest = *asked, x.requests
	}

	x.addChanged(s)
	s.readForReplica(c)

	wait := time.Duration(q.maxWait) * time.Millisecond
	if wait <= 0 || s.respondNow || s.missingBytes() == 0 || len(x.partitions) == 0 || q.sessionEpoch == finalEpoch {
		return s.reply(), nil
	}

	w := &replicaFetchWait{state: s, delay: min(wait, s.f.highWatermarkDelay()), done: make(chan struct{})}
	w.missingBytes.Store(int64(s.missingBytes()))
	for i := range s.partitions {
		if p := &s.partitions[i]; p.result.Slice.N > 0 || p.offsetsChanged() {
			p.replicaPartition.queueAgain(p.result.Slice.N) // it is read again for the response
			w.delayed = true
		}
	}

	s.dropRecords()
	s.claim.Release()
	s.partitions, x.turns.order = s.partitions[:0], x.turns.order[:0]

	x.queueMu.Lock()
	defer x.queueMu.Unlock()
	if x.respondUpTo >= q.sessionEpoch {
		wait = 0
	}
	w.timer = time.AfterFunc(wait, w.finish)
	switch {
	case x.newBytes > 0: // they arrived after the read
		w.Wake(x.newBytes)
		fallthrough
	case w.delayed, len(x.changed) > 0:
		w.delayed = false
		w.respondSoon()
	}
	x.waiting = w
	return wire.Reply{}, w
}

// failRequest returns a response with a top-level error.
func (s *fetchState) failRequest(err error) wire.Reply {
	s.errorCode = apierror.Code(err)
	s.partitions = s.partitions[:0]
	s.replicaSession = nil
	return s.reply()
}

// readForReplica reads the partitions in s. The session's mu is held.
func (s *fetchState) readForReplica(c *Call) {
	s.tally, s.respondNow = replica.Tally{}, false
	s.leaders = s.leaders[:0]
	for i := range s.partitions {
		s.watchPartition(c, &s.partitions[i])
	}

	left := s.maxBytes()
	var at replica.FollowerPosition
	for _, next := range s.replicaSession.turns.arrange(s.partitions, s.request.replica) {
		p := &s.partitions[next.index]
		if p.code != 0 {
			continue
		}

		r := replica.ReadRequest{
			From: p.offset, MaxBytes: max(0, min(int(p.maxBytes), left)), MinOne: s.tally.Bytes == 0, Isolation: replica.ReadAll,
			CurrentLeaderEpoch: p.leaderEpoch, LastFetchedEpoch: p.lastFetchedEpoch, Copies: true, Replica: s.request.replica,
			Recheck: p.recheck || s.replicaSession.forRepair,
		}
		if s.replicaSession.forRepair {
			r.AnyReplica = true
		} else if p.inRequest {
			at = replica.FollowerPosition{
				Replica:     s.request.replica,
				BrokerEpoch: s.request.replicaEpoch,
				Cut:         p.lastTruncation,
				Flushed:     p.flushed,
				Start:       p.logStart,
				Cleaned:     p.cleaned,
			}
			r.Follower = &at
		}
		var err error
		if p.result, err = p.partition.Read(r); err != nil {
			s.failForReplica(c, p, err)
			continue
		}

		s.tally.Add(&p.result, p.offset, int(p.maxBytes))
		switch n := p.result.Slice.N; {
		case n > 0:
			left = max(0, left-n)
		case s.replicaSession.forRepair:
			p.leaderLogEnd = p.result.Bound
		case p.result.Diverging != nil:
			s.respondNow = true
		case p.result.Rest > 0:
			p.replicaPartition.throttle(p.result.Rest)
		case p.result.Bound > p.offset:
			p.replicaPartition.queueAgain(0) // the response was full
		}
	}
}

// watchPartition looks a partition up, and has it wake the session from now on.
func (s *fetchState) watchPartition(c *Call, p *fetchPartition) {
	p.code, p.leader = 0, -1
	if p.key.index < 0 && s.replicaSession.forRepair { // This is the padding of a probe, so no error is counted.
		p.code, p.result = kerr.UnknownTopicID.Code, replica.Read{HighWatermark: -1, LastStable: -1, LogStart: -1}
		return
	}

	var err error
	if p.partition, err = s.findPartition(&p.key); err != nil {
		s.failForReplica(c, p, err)
		return
	}

	watcher := p.replicaPartition
	if p.partition == watcher.partition || s.replicaSession.forRepair {
		return
	}
	if watcher.partition != nil {
		watcher.partition.Forget(watcher)
		watcher.partition = nil
	}
	if p.partition.Watch(watcher) {
		watcher.partition = p.partition
	}
}

// failForReplica sets a partition's error, with the offsets that the replica needs to go on, and removes it from the session.
func (s *fetchState) failForReplica(c *Call, p *fetchPartition, err error) {
	start, end, restart := p.result.LogStart, p.result.Bound, p.result.Restart
	s.fail(c, p, err)
	p.result.Restart = restart

	var damage *storage.CorruptError
	if p.code == kerr.OffsetOutOfRange.Code { // the follower continues within these offsets
		p.result.LogStart, p.leaderLogEnd = start, end
	} else if s.replicaSession.forRepair && errors.As(err, &damage) {
		p.leaderLogEnd = damage.Next
	}
	s.replicaSession.remove(p.replicaPartition)
}

// findPartition returns the partition with the given key.
func (s *fetchState) findPartition(k *partitionKey) (Partition, error) {
	if s.request.version >= 13 {
		return s.f.cfg.Partitions.GetByID(k.id, k.index)
	}
	return s.f.cfg.Partitions.GetName(k.topic, k.index)
}

// offsetsChanged tells whether the follower does not know the current high watermark and log
// start offset.
func (p *fetchPartition) offsetsChanged() bool {
	return p.replicaPartition.highWatermark != p.result.HighWatermark || p.replicaPartition.logStart != p.result.LogStart
}

// markReported decides which partitions are in the response, and remembers the offsets that
// it reports.
func (s *fetchState) markReported() {
	s.replicaSession.turns.note(s.partitions, s.replicaSession.requests)
	for i := range s.partitions {
		p := &s.partitions[i]
		nothingRead := p.code == 0 && p.result.Slice.N == 0 && p.result.Diverging == nil
		p.omit = s.replicaSession.id != noSession && nothingRead && !p.offsetsChanged()
		switch {
		case p.omit || p.code != 0:
		case p.result.Diverging != nil:
			// The follower truncates its log first and cannot use the offsets yet.
			// Differs from Kafka, where they count as reported: a follower that
			// truncated to the leader's log end gets them only when they change next.
			p.replicaPartition.highWatermark, p.replicaPartition.logStart = -1, -1
		default:
			p.replicaPartition.highWatermark, p.replicaPartition.logStart = p.result.HighWatermark, p.result.LogStart
		}
	}
}
