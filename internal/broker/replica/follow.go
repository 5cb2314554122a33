// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica/partition"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
)

// The follower's side of a partition: a fetcher appends what the leader sends, and
// truncates the log where it differs from the leader's. Only the fetcher that the
// partition was added to writes to its log, and only in the leader epoch for which it was
// added; roleMu keeps the leadership from changing during a write.

// errNotFollowing: this node does not follow the partition in that leader epoch any more.
var errNotFollowing = errors.New("replica: does not follow in that epoch")

// errBadBatch: a batch that the leader sent cannot be appended.
var errBadBatch = errors.New("replica: fetched batch is damaged")

// beginsBelowEnd is returned if the first batch that the leader sent begins below the end of
// this log and ends above it: see truncateToBatch.
type beginsBelowEnd struct{ base int64 }

func (e beginsBelowEnd) Error() string {
	return fmt.Sprintf("replica: the first batch begins at %d, below the end of the log", e.base)
}

// fetchState is what a follower reports with its next fetch.
type fetchState struct {
	end            int64
	lastEpoch      int32 // of the last record, NoEpoch when there is none
	start          int64
	flushed        int64
	lastTruncation int64
	hw             int64
}

// fetchState returns the follower's position, if it follows in epoch.
func (p *Partition) fetchState(epoch int32) (fetchState, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.role.Load()
	log := p.log.Load()
	if p.follower == nil || r.epoch != epoch || log == nil {
		return fetchState{}, errNotFollowing
	}
	p.following.toldFlushed = p.follower.Flushed()
	return fetchState{
		end:            log.End(),
		lastEpoch:      p.lastFetchedEpochLocked(log, epoch),
		start:          p.startOf(log),
		flushed:        p.following.toldFlushed,
		lastTruncation: p.following.lastTruncation,
		hw:             p.follower.HW(),
	}, nil
}

// agrees notes that the leader of epoch found no divergence of the logs.
func (p *Partition) agrees(epoch int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.follower != nil && p.role.Load().epoch == epoch {
		p.follower.Agreed()
	}
}

// takeFlushedEnd returns the flushed end if the leader has not been told of it yet, and
// notes it as told.
func (p *Partition) takeFlushedEnd() (n FlushedEnd, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.following.noticeQueued = false
	if p.follower == nil || p.following.truncating != nil || p.follower.Flushed() <= p.following.toldFlushed || p.fillsGapsBeforeJoining() {
		return n, false
	}
	p.following.toldFlushed = p.follower.Flushed()
	return FlushedEnd{
		Topic: p.id, Index: p.index, LeaderEpoch: p.role.Load().epoch, Cut: p.following.lastTruncation, Flushed: p.following.toldFlushed,
	}, true
}

// hasUntoldFlush is called for a queued partition. If a fetch has reported its flushed end, it leaves the queue.
func (p *Partition) hasUntoldFlush() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.following.noticeQueued = p.follower != nil && p.follower.Flushed() > p.following.toldFlushed
	return p.following.noticeQueued
}

// requeueFlushedEnd queues a flushed end again that the leader did not accept.
func (p *Partition) requeueFlushedEnd(n FlushedEnd) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.following.fetcher == nil || p.following.lastTruncation != n.Cut || p.following.toldFlushed > n.Flushed {
		return // a newer one was sent, or the log was truncated
	}
	p.following.toldFlushed = -1
	if !p.following.noticeQueued {
		p.following.noticeQueued = true
		p.following.fetcher.queueFlushed(p)
	}
}

// startFollowing adds the partition to the fetcher of its leader; roleMu and mu are held.
func (p *Partition) startFollowing(leader, epoch int32, log *storage.Log) {
	hw := max(p.hw.Load(), log.HighWatermark())
	p.follower = partition.Follow(p.config.Load().Log.Durable, log.End(), log.Flushed(), hw)
	p.hw.Store(p.follower.HW())
	p.lso.Store(p.lastStableLocked(log))
	p.following.countFrom(p.table.truncations.Add(1))
	p.lag.Store(0)
	p.following.fetcher = p.table.fetchers.forPartition(leader, p)
	if p.following.fetcher != nil {
		p.following.fetcher.add(p, epoch)
	}
}

// reportAgain lets a replica that is not in sync report its position to the leader again,
// which may have reset it (partition.Leader.Changed); mu is held.
func (p *Partition) reportAgain() {
	if s := p.membership.Load(); p.following.fetcher != nil && s != nil && !s.inSync {
		p.following.fetcher.refetch(p)
	}
}

// maxReminders bounds the work of one call of RemindLeaders, here and at the leaders. Further partitions wait for Tick.
const maxReminders = 1000

// RemindLeaders lets the followers that have caught up, and are not in sync, report their positions again. A leader repeats a
// proposal that the controller has refused only after such a report, and an idle partition sends none by itself.
// Call it about once a second.
func (t *Table) RemindLeaders() {
	if !t.outOfSync.Swap(false) {
		return
	}

	r, reminders := t.newRound(), 0
	for _, p := range t.All() {
		if s := p.membership.Load(); s == nil || s.inSync {
			continue
		}
		t.outOfSync.Store(true)
		if p.lag.Load() > 0 || p.fetchFails.Load() || p.onFullDisk() {
			continue
		}

		r.addPeriodic(p, func() {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.reportAgain()
		})
		reminders++
		if reminders == maxReminders {
			break
		}
	}
	r.wait()
}

// stopFollowing removes the partition from its fetcher; mu is held.
func (p *Partition) stopFollowing() {
	if p.following.fetcher != nil {
		p.following.fetcher.remove(p)
	}
	p.follower, p.following.fetcher = nil, nil
	p.lag.Store(0)
	p.fetchFails.Store(false)
}

func (p *Partition) lastStableLocked(log *storage.Log) int64 {
	stable := p.hw.Load()
	if b := log.StableBound(); b >= 0 {
		stable = min(stable, b)
	}
	return stable
}

// appendFromLeader appends the batches that the leader of epoch sent, unchanged, after
// checking each. It may be called without records, to apply the leader's high watermark
// and log start offset. It also applies those if the disk is too full for the records, because a trim
// waits for this replica. The caller starts the commit, by storage.Dir.Commit.
func (p *Partition) appendFromLeader(epoch int32, part *FetchedPartition, views *[]batch.View) error {
	records, leaderStart := part.Records, part.Start
	p.roleMu.RLock()
	defer p.roleMu.RUnlock()

	r := p.role.Load()
	log := p.log.Load()
	if !r.follows || r.epoch != epoch || log == nil {
		return errNotFollowing
	}

	var refused error
	if len(records) > 0 {
		refused = p.appendFetched(log, epoch, part, views)
	}
	if refused != nil && !errors.Is(refused, storage.ErrNoSpace) {
		return refused
	}

	p.mu.Lock()
	f := p.follower
	if f == nil {
		p.mu.Unlock()
		return errNotFollowing
	}
	end := log.End()
	if end > p.end {
		p.growLocked(end, len(records))
	}

	// Each of the two may raise the high watermark: the leader's may have been known
	// before the records below it were written here.
	wrote, heard := f.Wrote(end, log.Flushed()), f.Heard(part.HighWatermark)
	p.applyFollowerEffects(partition.Effects{HW: heard.HW, Wake: wrote.Wake || heard.Wake})
	p.lag.Store(f.Lag())

	starts := leaderStart > log.Start() && leaderStart <= end
	if starts {
		p.applyFollowerEffects(f.Started(leaderStart))
	}
	p.mu.Unlock()

	var err error
	switch {
	case starts:
		err = log.IncrementStart(leaderStart)
	case (len(records) == 0 || refused != nil) && heard.Wake:
		err = log.NoteHighWatermark() // No commit follows that would write it.
	}
	if err != nil {
		p.failed(err)
		return translate(err)
	}
	return refused
}

// appendFetched writes the batches of records that the log does not have yet.
func (p *Partition) appendFetched(log *storage.Log, epoch int32, part *FetchedPartition, views *[]batch.View) error {
	records := part.Records
	limit := p.config.Load().Log.SegmentBytes
	if limit <= 0 {
		limit = 1 << 30
	}

	vs := (*views)[:0]
	defer func() { clear(vs[:cap(vs)]); *views = vs[:0] }()

	var size int64
	end := log.End()
	for len(records) > 0 {
		v, rest, err := batch.Next(records)
		if errors.Is(err, batch.ErrIncomplete) {
			break // the leader sends whole batches; an incomplete one is fetched again
		}
		if err == nil {
			err = v.CheckCRC()
		}
		if err != nil {
			return fmt.Errorf("%w: from offset %d: %w", errBadBatch, end, err)
		}
		records = rest

		if v.NextOffset() <= end {
			continue // it lies before the requested offset
		}
		if len(vs) == 0 && v.BaseOffset() < end {
			return beginsBelowEnd{v.BaseOffset()}
		}
		if v.BaseOffset() < end || v.LeaderEpoch() > epoch {
			return fmt.Errorf("%w: offsets %d to %d of epoch %d, at log end %d in epoch %d", errBadBatch, v.BaseOffset(), v.LastOffset(), v.LeaderEpoch(), end, epoch)
		}

		if size > 0 && size+int64(len(v)) > limit {
			if err := p.appendChecked(log, vs, part); err != nil {
				return err
			}
			vs, size = vs[:0], 0
		}
		vs = append(vs, v)
		size += int64(len(v))
		end = v.NextOffset()
	}

	if len(vs) == 0 {
		return nil
	}
	return p.appendChecked(log, vs, part)
}

func (p *Partition) appendChecked(log *storage.Log, vs []batch.View, part *FetchedPartition) error {
	a := storage.Append{
		Origin: storage.Replication, CallerCommits: true, Verified: true, AwaitsCommit: true,
		TimesRight: part.TimesRight, History: part.History,
	}
	end := log.End()
	if _, err := log.AppendAll(vs, a); err != nil {
		p.failed(err)
		return translate(err)
	}

	p.noteCopiedGaps(log, end, vs)
	return nil
}

// diverged truncates the log at the offset where, as the leader answered, the two diverge.
func (p *Partition) diverged(epoch int32, leader EpochEnd) error {
	if err := p.keepDiverging(epoch, leader); err != nil {
		return err
	}
	return p.truncate(epoch, func(f *partition.Follower, log *storage.Log) (func() error, error) {
		ownEpoch, ownEnd := log.EpochEnd(leader.Epoch)
		cut, _ := f.Diverged(leader.Epoch, leader.End, ownEpoch, ownEnd)
		return cutAt(f, log, cut), nil
	})
}

// cutAt changes the follower's state for a truncation at an offset, and returns the truncation.
func cutAt(f *partition.Follower, log *storage.Log, cut int64) func() error {
	if cut <= log.Start() {
		f.Restarted(cut)
		return func() error { return log.TruncateFully(cut) }
	}
	f.Truncated(cut)
	return func() error { return log.TruncateTo(cut) }
}

// outOfRange truncates or restarts the log after the leader answered that it does not
// have the follower's log end: the leader's log begins above it or ends below it.
func (p *Partition) outOfRange(epoch int32, leaderStart, leaderEnd int64) error {
	if err := p.keepTruncated(epoch, leaderEnd); err != nil {
		return err
	}
	return p.truncate(epoch, func(f *partition.Follower, log *storage.Log) (func() error, error) {
		end := log.End()
		switch {
		case end > leaderEnd && leaderEnd > log.Start():
			f.Truncated(leaderEnd)
			return func() error { return log.TruncateTo(leaderEnd) }, nil
		case end < leaderStart, end > leaderEnd:
			f.Restarted(leaderStart)
			return func() error { return log.TruncateFully(leaderStart) }, nil
		}
		return nil, nil // the leader's log has changed meanwhile
	})
}

// restartEmptyLog lets a log that has lost everything begin again at the start offset that
// it had before.
func (p *Partition) restartEmptyLog(epoch int32) error {
	return p.truncate(epoch, func(f *partition.Follower, log *storage.Log) (func() error, error) {
		start := log.Recovery().From
		if log.Start() < log.End() {
			start = log.Start() // The log has kept its start, and has a hole from there on.
		}
		if !log.WasRecoveredEmpty() || start >= log.End() {
			return nil, nil // it has records, which perhaps no other replica has
		}
		f.Restarted(start)
		return func() error { return log.TruncateFully(start) }, nil
	})
}

// truncate truncates or restarts the log, as decide says. decide changes the follower's
// state first, so that no offset is reported that is about to be removed. The truncation
// waits for the disk, so roleMu is not held during it; the field truncating keeps others
// from writing to the log.
func (p *Partition) truncate(epoch int32, decide func(*partition.Follower, *storage.Log) (func() error, error)) error {
	cut, f, log, err := p.beginTruncation(epoch, decide)
	if cut == nil || err != nil {
		return err
	}
	return p.endTruncation(f, log, cut())
}

func (p *Partition) beginTruncation(
	epoch int32, decide func(*partition.Follower, *storage.Log) (func() error, error),
) (func() error, *partition.Follower, *storage.Log, error) {
	p.roleMu.RLock()
	defer p.roleMu.RUnlock()
	log := p.log.Load()
	p.mu.Lock()
	defer p.mu.Unlock()
	f := p.follower
	if f == nil || p.following.truncating != nil || p.role.Load().epoch != epoch || log == nil {
		return nil, nil, nil, errNotFollowing
	}
	cut, err := decide(f, log)
	if cut == nil || err != nil {
		return nil, nil, nil, err
	}
	p.following.countFrom(p.table.truncations.Add(1))
	p.following.truncating = make(chan struct{})
	p.lowerHWLocked(min(f.HW(), p.hw.Load())) // That of a log that continues at a later offset rises when it is empty.
	return cut, f, log, nil
}

// endTruncation publishes the log's new end, and applies the committed state that came
// during the truncation.
func (p *Partition) endTruncation(f *partition.Follower, log *storage.Log, err error) error {
	p.roleMu.Lock()
	defer p.roleMu.Unlock()
	if next := p.afterTruncation(f, log, err); next != nil {
		err = errors.Join(err, p.beginRole(next, p.table.config.NodeID, time.Now()))
	}
	if err != nil {
		p.failed(err)
		return translate(err)
	}
	return nil
}

func (p *Partition) afterTruncation(f *partition.Follower, log *storage.Log, err error) (next *meta.Partition) {
	p.mu.Lock()
	defer p.mu.Unlock()
	next = p.following.endTruncation()
	if log.End() < p.end {
		p.compaction.truncated(log.End())
	}
	p.end, p.unseenBytes = log.End(), 0
	if p.follower == f && err == nil {
		// The log is truncated at the base offset of a batch, which may be lower than
		// what was decided.
		f.Truncated(min(p.end, f.End()))
		p.applyFollowerEffects(f.Wrote(p.end, log.Flushed()))
		p.lowerHWLocked(f.HW())
		p.lso.Store(p.lastStableLocked(log))
	}
	return next
}

// lowerHWLocked lowers the high watermark and the last stable offset, and wakes the
// readers, which then notice the truncation.
func (p *Partition) lowerHWLocked(hw int64) {
	p.hw.Store(hw)
	p.lso.Store(min(p.lso.Load(), hw))
	for _, r := range p.waiters.readers {
		r.waker.Wake(ManyBytes)
	}
}

// applyFollowerEffects carries out what partition.Follower decided; mu is held.
func (p *Partition) applyFollowerEffects(e partition.Effects) {
	if e.Wake {
		p.publishHW(e.HW)
	}
}

// flushedFollower applies a raised flushed end, and queues it to be reported to the
// leader; mu is held.
func (p *Partition) flushedFollower() {
	log := p.log.Load()
	if p.following.truncating != nil || log == nil {
		return
	}
	p.applyFollowerEffects(p.follower.Wrote(log.End(), log.Flushed()))
	mayQueue := p.following.fetcher != nil && !p.following.noticeQueued
	if mayQueue && p.follower.Flushed() > p.following.toldFlushed && p.config.Load().Log.Durable {
		p.following.noticeQueued = true
		p.following.fetcher.queueFlushed(p)
	}
}

// FollowerPosition is what a follower reports with a fetch.
type FollowerPosition struct {
	Replica     int32
	BrokerEpoch int64
	Cut         int64 // number of its log's last truncation, see partition.Incarnation
	Flushed     int64 // everything below is flushed; its log ends at the fetch offset
	Start       int64 // its log start offset, -1: not reported
	Cleaned     int64 // its log is compacted up to here
}

// followerFetched applies the position of a follower that fetches from at on. A position
// reported for another leader epoch than the present one is refused.
func (p *Partition) followerFetched(f FollowerPosition, at int64, epoch int32) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.leader == nil {
		return p.role.Load().refusal
	}
	if now := p.leader.State().LeaderEpoch; epoch != NoEpoch && epoch != now {
		return &Error{kerr.NotLeaderForPartition, fmt.Errorf("leader epoch %d has begun since a fetch in epoch %d came", now, epoch)}
	}
	who := partition.Replica(f.Replica)
	if !p.leader.IsReplica(who) {
		return &Error{kerr.NotLeaderForPartition, fmt.Errorf("broker %d is no replica of %s-%d", f.Replica, p.topic, p.index)}
	}
	life := partition.Incarnation{BrokerEpoch: f.BrokerEpoch, Truncation: f.Cut}
	p.requireStartLocked()
	if f.Start >= 0 {
		p.leader.StartedIn(who, life, f.Start)
	}
	e, ok := p.leader.Fetched(who, partition.Position{End: at, Flushed: f.Flushed, Incarnation: life}, time.Now())
	if !ok {
		return &Error{kerr.NotLeaderForPartition, fmt.Errorf("a fetch of broker %d that another has overtaken", f.Replica)}
	}
	p.applyEffects(e)
	if p.leader.Inherited() != p.role.Load().inherited {
		p.publishRole()
		p.version.Raise()
	}
	return nil
}

// FlushedEnd is a follower's report that it has flushed everything below Flushed since the
// truncation with number Cut.
type FlushedEnd struct {
	Topic       [16]byte
	Index       int32
	LeaderEpoch int32
	Cut         int64
	Flushed     int64
}

// FollowerFlushed applies a follower's flushed end. It returns false and changes nothing
// if the report arrived before the fetch that it belongs to, or the leadership has changed.
func (t *Table) FollowerFlushed(replica int32, brokerEpoch int64, n FlushedEnd) bool {
	p := t.ByID(n.Topic, n.Index)
	if p == nil || p.Unavailable() {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.leader == nil || p.leader.State().LeaderEpoch != n.LeaderEpoch {
		return false
	}
	incarnation := partition.Incarnation{BrokerEpoch: brokerEpoch, Truncation: n.Cut}
	e, ok := p.leader.Flushed(partition.Replica(replica), incarnation, n.Flushed, time.Now())
	p.applyEffects(e)
	return ok
}
