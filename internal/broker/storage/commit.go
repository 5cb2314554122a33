// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"cmp"
	"slices"
	"time"

	"gregor/internal/broker/storage/segment"
)

// Group commit. One goroutine for each directory makes appends durable. An append puts its
// log into the queue; the committer commits the whole queue, and what is appended meanwhile
// waits for the next commit. So an idle directory commits at once, a busy one in groups, and
// nothing waits for a timer:
//
//	append a ──┐                ┌ append b, c, d ┐
//	           └─ commit {a} ───┴────────────────┴─ commit {b, c, d} ──
//
// Most commits are one write to the journal (journal_entries.go). The logs that it does not cover are
// committed directly, by syncs of their files (sync_segments.go). A caller may run a commit itself (Dir.Commit).
//
// A sync that fails takes the directory offline. It is not repeated, and the next start does
// not trust the page cache (boot_id.go).

// markDirty puts the log into the committer's queue.
func (d *Dir) markDirty(l *Log) {
	d.enqueue(l)
	d.wakeCommitter()
}

func (d *Dir) enqueue(l *Log) {
	d.commitMu.Lock()
	defer d.commitMu.Unlock()
	if !l.queued {
		l.queued = true
		d.queue = append(d.queue, l)
	}
}

// A commit runs on its caller's goroutine only after several quick ones in a row.
const (
	quickCommit        = 2 * time.Millisecond
	quickCommitsInARow = 3
)

// Commit starts the commit of appends with Append.CallerCommits. If no commit is under way and the last ones were
// quick writes to the journal, it runs on the caller's goroutine, which saves waking a thread and being woken by
// it. So the caller must hold no lock that Events.Flushed takes.
func (d *Dir) Commit() {
	d.commitMu.Lock()
	queued := len(d.queue) > 0
	d.commitMu.Unlock()
	if !queued {
		return
	}
	if !d.cfg.CallersCommit || d.quickCommits.Load() < quickCommitsInARow {
		d.wakeCommitter()
		return
	}
	select {
	case d.committing <- struct{}{}:
	default:
		d.wakeCommitter()
		return
	}
	d.commitQueue()
	<-d.committing
	if !d.pointsSyncPlanned.Load() {
		d.wakeCommitter()
	}
}

func (d *Dir) wakeCommitter() {
	select {
	case d.wakeCommit <- struct{}{}:
	default:
	}
}

// commitDone returns a channel that is closed when a commit that begins after
// now has ended.
func (d *Dir) commitDone() <-chan struct{} {
	d.commitMu.Lock()
	defer d.commitMu.Unlock()
	return d.nextDone
}

// committer is the goroutine that commits; Close or Abandon ends it by closing quit.
func (d *Dir) committer() {
	defer d.running.Done()
	failureNoted := false
	var pointsDue <-chan time.Time
	for {
		if pointsDue == nil && d.durablePoints.unsynced() {
			pointsDue = time.After(durablePointsSyncEvery)
			d.pointsSyncPlanned.Store(true)
		}
		select {
		case <-d.quit:
			return
		case <-pointsDue:
			pointsDue = nil
			d.pointsSyncPlanned.Store(false)
			d.syncPoints()
		case <-d.wakeCommit:
			d.committing <- struct{}{}
			d.commitQueue()
			<-d.committing
			if d.Err() != nil && !failureNoted {
				d.noteFailure()
				failureNoted = true
			}
		}
	}
}

// syncPoints syncs the durable points. Commits wait meanwhile, so CommitSince counts this time too.
func (d *Dir) syncPoints() {
	d.syncingPoints.Store(int64(max(1, time.Since(d.opened))))
	defer d.syncingPoints.Store(0)
	if err := d.durablePoints.sync(); err != nil {
		d.durablePointsFailed(err)
	}
}

// commitQueue makes the content of the queued logs durable. The caller holds committing.
func (d *Dir) commitQueue() {
	d.commitMu.Lock()
	logs := d.queue
	d.queue, d.spareQueue = d.spareQueue[:0], logs
	done := d.nextDone
	d.nextDone = make(chan struct{})
	for _, l := range logs {
		l.queued = false
	}
	d.commitMu.Unlock()
	defer close(done)
	if d.Err() != nil {
		return
	}
	d.jobs = d.jobs[:0]
	for _, l := range logs {
		if j, ok := l.newCommitJob(); ok {
			d.jobs = append(d.jobs, j)
		}
	}
	defer func() {
		for i := range d.jobs {
			d.jobs[i].release()
			d.jobs[i] = commitJob{}
		}
		clear(logs)
	}()
	if err := d.commit(d.jobs, d.journal.take()); err != nil {
		d.fail(err)
	}
}

// commit makes the jobs durable: first those that the journal covers, then the others.
func (d *Dir) commit(jobs []commitJob, taken *entries) error {
	began := time.Now()
	d.flushing.Store(int64(max(1, began.Sub(d.opened))))
	defer d.noteCommitEnded(len(jobs) > 0)
	journalled := journalledFirst(jobs)
	result, err := d.writeJournal(taken, journalled > 0)
	if err != nil || len(jobs) == 0 {
		return err
	}
	if result == journalDropped {
		journalled = 0
	}
	direct := jobs[journalled:]
	d.noteSpeed(len(direct) == 0 && time.Since(began) < quickCommit)
	d.publish(jobs[:journalled], result != journalWritten, false)
	if len(direct) > 0 {
		if err := d.syncJobs(direct); err != nil {
			return err
		}
		d.publish(direct, true, len(direct) <= fewLogs)
	}
	if slices.ContainsFunc(direct, func(j commitJob) bool { return j.mayJournal }) {
		d.journal.noteRefused()
	}
	d.chooseWay(jobs, began)
	d.cfg.Events.committed(began)
	return nil
}

// chooseWay pauses the journal while direct commits are faster.
func (d *Dir) chooseWay(jobs []commitJob, began time.Time) {
	var bytes int64
	for i := range jobs {
		bytes += jobs[i].bytes
	}
	now := time.Now()
	if d.choice.note(now, now.Sub(began), bytes) {
		d.journal.setPaused(d.choice.paused())
	}
}

func (d *Dir) noteSpeed(quick bool) {
	if quick {
		d.quickCommits.Store(min(d.quickCommits.Load()+1, quickCommitsInARow))
	} else {
		d.quickCommits.Store(0)
	}
}

// journalledFirst moves the jobs that the journal covers to the front, and returns their number.
func journalledFirst(jobs []commitJob) (n int) {
	for i := range jobs {
		if jobs[i].journalled {
			jobs[n], jobs[i] = jobs[i], jobs[n]
			n++
		}
	}
	return n
}

func (d *Dir) noteCommitEnded(hadJobs bool) {
	d.flushing.Store(0)
	if !hadJobs {
		return
	}
	d.committed.Store(int64(max(1, time.Since(d.opened))))
	select {
	case d.commitEnded <- struct{}{}:
	default:
	}
}

// publish raises the flushed ends and durable points of jobs that are durable now.
func (d *Dir) publish(jobs []commitJob, writePoints, fewDirect bool) {
	for i := range jobs {
		j := &jobs[i]
		j.rose = j.log.noteFlushed(j, fewDirect)
	}
	if writePoints && len(jobs) > 0 {
		if err := d.durablePoints.write(); err != nil {
			d.durablePointsFailed(err)
		}
	}
	for i := range jobs {
		if j := &jobs[i]; j.rose {
			d.cfg.Events.flushed(j.log, j.end)
		}
	}
}

// commitJob is one log's part of a commit.
type commitJob struct {
	log         *Log
	end         int64
	start       int64
	truncations uint64
	bytes       int64
	segs        []*segment.Segment
	dirs        bool
	// found: recovery found the data, in the page cache or on disk, and no commit has synced
	// it since.
	found bool
	// epochs: the leader epoch checkpoint is to be synced too, because the durable point
	// cannot hold everything that is missing in it.
	epochs bool
	// journalled: entries cover its bytes and its durable point. mayJournal: they could.
	journalled, mayJournal bool
	rose                   bool
}

// epochsSynced notes that a syncfs has synced the checkpoint that the job wrote before.
func (j *commitJob) epochsSynced() {
	if !j.epochs {
		return
	}
	j.log.mu.Lock()
	j.log.epochsUnsynced = false // others than the committer sync their writes themselves
	j.log.mu.Unlock()
}

func (j *commitJob) release() {
	for _, s := range j.segs {
		s.Release()
	}
}

// newCommitJob returns what must be synced for the log's end to be durable, and marks the log
// clean.
func (l *Log) newCommitJob() (commitJob, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.truncating || len(l.dirty) == 0 && !l.dirtyDir {
		return commitJob{}, false
	}
	j := commitJob{log: l, end: l.end.Load(), start: l.start.Load(), truncations: l.truncations,
		bytes: l.uncommitted, segs: l.dirty, dirs: l.dirtyDir, epochs: l.epochsDueLocked(l.end.Load()),
		found: l.flushed.Load() < l.recovery.End}
	j.mayJournal = l.mayJournalLocked(l.cfg.Load())
	if !l.direct && !j.dirs && !j.epochs && !j.found && !l.removed {
		j.journalled = l.journalPointLocked(j.end)
	}
	// A large commit is usually followed by another, whose first bytes need not be copied.
	l.direct, l.syncingNames = j.bytes > largeCommitBytes, j.dirs
	l.uncommitted = 0
	l.dirty, l.dirtyDir = nil, false
	l.unflushed = 0
	return j, true
}

// noteFlushed raises the flushed end, and the durable point in memory, unless
// the log was truncated or removed meanwhile.
func (l *Log) noteFlushed(j *commitJob, fewDirect bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.syncingNames = false
	if fewDirect && j.bytes <= smallCommitBytes {
		l.smallCommits = min(l.smallCommits+1, smallCommitsInARow)
	} else {
		l.smallCommits = 0
	}
	if l.removed || l.truncations != j.truncations || j.end <= l.flushed.Load() {
		return false
	}
	l.flushed.Store(j.end)
	l.dir.durablePoints.put(l.key(), l.durablePointLocked(j.end))
	return true
}

// CommitSince returns when the commit under way began, or else the sync that delays the next one; the zero time if there is none.
func (d *Dir) CommitSince() time.Time {
	if ns := cmp.Or(d.flushing.Load(), d.syncingPoints.Load()); ns != 0 {
		return d.opened.Add(time.Duration(ns))
	}
	return time.Time{}
}

// setNoSpace notes whether the disk is full.
func (d *Dir) setNoSpace(full bool) {
	if d.noSpace.Load() == full {
		return
	}
	if d.noSpace.CompareAndSwap(!full, full) {
		d.cfg.Events.noSpace(d.path, full)
	}
}
