// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/replica"
	"gregor/internal/protocol/wire"
)

// maxReplicaSessions bounds the sessions of one replica: one for each of its fetchers, and
// those whose connection has ended without the broker's knowledge.
const maxReplicaSessions = 32

// replicaSessions are the fetch sessions of all replicas.
type replicaSessions struct {
	mu   sync.Mutex // guards byID; no other lock is taken while it is held
	byID map[int32]*replicaSession
}

// replicaSession is one replica's session on one connection.
type replicaSession struct {
	id           int32
	forRepair    bool // there is no session: the request asks for records to repair a log
	replica      int32
	epoch        atomic.Int32 // of the last request
	conn         *wire.Conn
	created      time.Time
	stopWatching func() bool // stops closing the session with its connection

	mu         sync.Mutex
	partitions map[partitionKey]*replicaPartition
	requests   uint64 // number of requests, so that a partition is read once in each
	ended      bool
	turns      replicaTurns

	queueMu     sync.Mutex
	changed     []*replicaPartition // since they were read
	newBytes    int                 // that arrived while no request waited
	waiting     *replicaFetchWait
	respondUpTo int32 // requests up to this session epoch do not wait
}

// replicaPartition is one partition of a session. It is the replica.Waker for that partition.
type replicaPartition struct {
	session   *replicaSession
	key       partitionKey
	request   fetchPartition // as last named by a request
	partition Partition      // at which it waits; nil: not found yet

	queued      bool   // in session.changed; guarded by queueMu
	throttled   bool   // guarded by queueMu
	lastRequest uint64 // the number of the last one in which it was read
	servedAt    uint64 // the number of the last one in which it got records, or joined the session

	// room is the partition's limit, less the bytes that wait for the next response. It is guarded by queueMu.
	room replica.Room

	highWatermark, logStart int64 // as last reported
}

// Wake is called under the partition's mutex.
func (p *replicaPartition) Wake(newBytes int) {
	s := p.session
	s.queueMu.Lock()
	defer s.queueMu.Unlock()
	if p.throttled {
		return // it is read again when the throttle ends
	}
	if !p.queued {
		p.queued = true
		s.changed = append(s.changed, p)
	}
	newBytes = p.room.Fill(newBytes)
	if w := s.waiting; w != nil {
		if newBytes == 0 {
			w.respondSoon()
		} else {
			w.Wake(newBytes)
		}
	} else {
		s.newBytes = min(s.newBytes, replica.ManyBytes-newBytes) + newBytes
	}
}

// queueAgain has the partition read with the next response, without causing one. The last read of it had so many bytes.
func (p *replicaPartition) queueAgain(bytes int) {
	p.session.queueMu.Lock()
	p.room.Fill(bytes)
	if !p.queued {
		p.queued = true
		p.session.changed = append(p.session.changed, p)
	}
	p.session.queueMu.Unlock()
}

// throttle ignores changes of the partition for the time d, and then has it read again.
func (p *replicaPartition) throttle(d time.Duration) {
	p.session.queueMu.Lock()
	defer p.session.queueMu.Unlock()
	if p.throttled {
		return
	}
	p.throttled = true
	time.AfterFunc(d, func() {
		p.session.queueMu.Lock()
		p.throttled = false
		p.session.queueMu.Unlock()
		p.Wake(replica.ManyBytes) // The bytes that were held back have not been counted.
	})
}

// open creates a session. It closes the replica's oldest one if there are too many.
func (x *replicaSessions) open(ctx context.Context, c *Call, replica int32) *replicaSession {
	s := &replicaSession{replica: replica, conn: c.Conn, created: time.Now(), partitions: map[partitionKey]*replicaPartition{}}
	x.mu.Lock()
	var oldest *replicaSession
	n := 0
	for _, o := range x.byID {
		if o.replica == replica {
			n++
			if oldest == nil || o.created.Before(oldest.created) {
				oldest = o
			}
		}
	}
	for s.id == noSession || x.byID[s.id] != nil {
		s.id = rand.Int32()
	}
	x.byID[s.id] = s
	x.mu.Unlock()
	if n >= maxReplicaSessions {
		x.close(oldest)
	}
	s.stopWatching = context.AfterFunc(ctx, func() { x.close(s) })
	return s
}

// find returns the session that a request continues.
func (x *replicaSessions) find(c *Call, q *fetchRequest) (*replicaSession, error) {
	x.mu.Lock()
	s := x.byID[q.sessionID]
	x.mu.Unlock()
	switch {
	case s == nil || s.conn != c.Conn || s.replica != q.replica:
		return nil, kerr.FetchSessionIDNotFound
	case q.sessionEpoch != nextEpoch(s.epoch.Load()):
		return nil, kerr.InvalidFetchSessionEpoch
	}
	s.epoch.Store(q.sessionEpoch)
	return s, nil
}

// close ends a session, which no longer waits at its partitions.
func (x *replicaSessions) close(s *replicaSession) {
	x.mu.Lock()
	delete(x.byID, s.id)
	x.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended = true
	for _, p := range s.partitions {
		s.remove(p)
	}
}

// remove removes a partition from the session. mu is held.
func (s *replicaSession) remove(p *replicaPartition) {
	if p.partition != nil {
		p.partition.Forget(p)
		p.partition = nil
	}
	if s.partitions[p.key] == p {
		delete(s.partitions, p.key)
	}
}

// respondNow ends the wait of the session's request with the given epoch or an earlier one.
func (x *replicaSessions) respondNow(replica, id, epoch int32) {
	x.mu.Lock()
	s := x.byID[id]
	x.mu.Unlock()
	if s == nil || s.replica != replica {
		return
	}
	s.queueMu.Lock()
	s.respondUpTo = max(s.respondUpTo, epoch)
	if s.waiting != nil && s.epoch.Load() <= s.respondUpTo {
		s.waiting.finish()
	}
	s.queueMu.Unlock()
}

// endSession closes the session that a request names, if it belongs to the same replica.
func (f *Fetch) endSession(q *fetchRequest) {
	f.replicaSessions.mu.Lock()
	old := f.replicaSessions.byID[q.sessionID]
	f.replicaSessions.mu.Unlock()
	if old != nil && old.replica == q.replica {
		old.stopWatching()
		f.replicaSessions.close(old)
	}
}

// addChanged adds the partitions that have changed to those that the request names. mu is held.
func (s *replicaSession) addChanged(r *fetchState) {
	s.queueMu.Lock()
	defer s.queueMu.Unlock()
	for _, p := range s.changed {
		p.queued = false
		if p.lastRequest == s.requests || s.partitions[p.key] != p {
			continue
		}
		p.lastRequest = s.requests
		part := p.request
		part.inRequest = false
		r.partitions = append(r.partitions, part)
	}
	clear(s.changed)
	s.changed, s.newBytes = s.changed[:0], 0

	for i := range r.partitions {
		r.partitions[i].replicaPartition.room = replica.Room(r.partitions[i].maxBytes)
	}
}
