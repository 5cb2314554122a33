// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/vfs"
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
// One dirty file is synced by fdatasync, and so are a few with new names. Several are synced
// by one syncfs, whose cost hardly grows with their number, on file systems where
// vfs.FS.SyncFS is reliable; on others each file is synced, up to 16 at a time.
//
// A sync that fails takes the directory offline. It is not repeated, and the next start does
// not trust the page cache (boot_id.go).

// nonDurableAppendsMax is the number of appends to logs that are not durable, since the
// last syncfs, above which a few durable files are synced one by one: syncfs
// would write out the others' data too.
const nonDurableAppendsMax = 256

// markDirty puts the log into the committer's queue.
func (d *Dir) markDirty(l *Log) {
	d.commitMu.Lock()
	if l.queued {
		d.commitMu.Unlock()
		return
	}
	l.queued = true
	d.queue = append(d.queue, l)
	d.commitMu.Unlock()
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
	for {
		var due <-chan time.Time
		if d.durablePoints.unsynced() {
			if d.durablePointsTimer == nil {
				d.durablePointsTimer = time.NewTimer(durablePointsSyncEvery)
			}
			due = d.durablePointsTimer.C
		}
		select {
		case <-d.quit:
			if d.durablePointsTimer != nil {
				d.durablePointsTimer.Stop()
			}
			return
		case <-due:
			d.durablePointsTimer = nil
			if err := d.durablePoints.sync(); err != nil {
				d.fail(err)
			}
		case <-d.wakeCommit:
			d.commitQueue()
			if d.Err() != nil && !failureNoted {
				d.noteFailure()
				failureNoted = true
			}
		}
	}
}

// commitQueue makes the content of the queued logs durable.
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
	if len(d.jobs) == 0 {
		return
	}
	began := time.Now()
	d.flushing.Store(int64(max(1, began.Sub(d.opened))))
	err := d.syncJobs(d.jobs)
	d.flushing.Store(0)
	d.committed.Store(int64(max(1, time.Since(d.opened))))
	select {
	case d.commitEnded <- struct{}{}:
	default:
	}
	if err != nil {
		d.fail(err)
		return
	}
	d.cfg.Events.committed(began)
	for i := range d.jobs {
		j := &d.jobs[i]
		j.rose = j.log.noteFlushed(j, len(d.jobs) <= fewLogs)
	}
	if err := d.durablePoints.write(d.jobs); err != nil {
		d.durablePointsFailed(err)
	}
	for i := range d.jobs {
		if j := &d.jobs[i]; j.rose {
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
	rose   bool
	slot   int // the slot of the log's durable point, if it rose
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
	l.uncommitted = 0
	l.dirty, l.dirtyDir = nil, false
	l.unflushed = 0
	return j, true
}

// noteFlushed raises the flushed end, and the durable point in memory, unless
// the log was truncated or removed meanwhile.
func (l *Log) noteFlushed(j *commitJob, amongFew bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if amongFew && j.bytes <= smallCommitBytes {
		l.smallCommits = min(l.smallCommits+1, smallCommitsInARow)
	} else {
		l.smallCommits = 0
	}
	if l.removed || l.truncations != j.truncations || j.end <= l.flushed.Load() {
		return false
	}
	l.flushed.Store(j.end)
	j.slot = l.dir.durablePoints.put(l.key(), l.durablePointLocked(j.end))
	return true
}

// syncJobs syncs the files of jobs, together where that is possible.
func (d *Dir) syncJobs(jobs []commitJob) error {
	files, dirs := 0, 0
	for i := range jobs {
		files += len(jobs[i].segs)
		if jobs[i].dirs || jobs[i].epochs {
			dirs++
		}
	}
	// New names are rare, so a few of them are synced one by one: the first sync commits the
	// file system's journal for all, without waiting for the data of other programs.
	acts := files + 2*dirs
	single := acts <= 1 || acts <= 4 && (dirs > 0 || d.nonDurableAppends.Load() > nonDurableAppendsMax)
	for i := range jobs {
		if jobs[i].epochs {
			// Before the first batches of the new epoch are synced. If this fails (the disk is
			// full, the log was deleted meanwhile) it is written later.
			if err := jobs[i].log.writeEpochs(single); err != nil && !vfs.IsNoSpace(err) && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
	}
	if !single {
		err := d.syncWhole(jobs)
		if !errors.Is(err, vfs.ErrUnsupported) {
			return err
		}
		for i := range jobs {
			if jobs[i].epochs { // written, but not durable yet
				if err := jobs[i].log.writeEpochs(true); err != nil && !vfs.IsNoSpace(err) && !errors.Is(err, fs.ErrNotExist) {
					return err
				}
			}
		}
	}
	if len(jobs) > 1 {
		for i := range jobs {
			jobs[i].writeBack()
		}
	}
	if err := inParallel(len(jobs), func(i int) error { return d.syncEach(&jobs[i]) }); err != nil {
		return err
	}
	if !slices.ContainsFunc(jobs, func(j commitJob) bool { return j.dirs }) {
		return nil
	}
	return d.syncDir(d.path)
}

// syncWhole syncs the whole file system.
func (d *Dir) syncWhole(jobs []commitJob) error {
	if err := d.fs.SyncFS(d.path); err != nil {
		return fmt.Errorf("sync %s: %w", d.path, err)
	}
	d.durablePoints.synced()
	// A failed write-back is reported once to each process that had the file system open, and
	// to one later process if none had. So a failure for data of an earlier process may have
	// been reported to another program already. A sync of each file still reports it.
	found := slices.DeleteFunc(slices.Clone(jobs), func(j commitJob) bool { return !j.found })
	if err := inParallel(len(found), func(i int) error { return found[i].syncSegments() }); err != nil {
		return err
	}
	d.nonDurableAppends.Store(0)
	for i := range jobs {
		jobs[i].epochsSynced()
	}
	return nil
}

// syncEach syncs the files of one job, but not the name of its directory.
func (d *Dir) syncEach(j *commitJob) error {
	path := j.log.dirPath()
	var id vfs.File // of a new log
	if j.dirs && j.log.isNew.Load() {
		f, err := d.fs.OpenRW(filepath.Join(path, partitionMetaName))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err == nil {
			id = f
			defer func() { _ = f.Close() }()
			f.WriteBack() // at the same time as the records
		}
	}
	if err := j.syncSegments(); err != nil || !j.dirs {
		return err
	}
	if id != nil {
		if err := id.Datasync(); err != nil {
			return fmt.Errorf("sync %s: %w", id.Name(), err)
		}
	}
	return d.syncDir(path)
}

func (j *commitJob) syncSegments() error {
	for _, s := range j.segs {
		if err := s.Sync(); err != nil && !errors.Is(err, fs.ErrNotExist) { // deleted meanwhile, with the whole log
			return err
		}
	}
	return nil
}

// writeBack lets the system begin to write the records to the disk.
func (j *commitJob) writeBack() {
	for _, s := range j.segs {
		if h, err := s.File(); err == nil { // the sync reports the error again
			h.WriteBack()
			h.Release()
		}
	}
}

// syncDir syncs a directory, if it still exists.
func (d *Dir) syncDir(path string) error {
	if err := d.fs.SyncDir(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("sync %s: %w", path, err)
	}
	return nil
}

// syncsAtOnce is how many syncs of single files run at a time: the file system and the disk
// combine simultaneous ones.
const syncsAtOnce = 16

// inParallel calls do with 0 to n-1, several at a time, and returns when all calls have
// ended. After an error no further calls are made.
func inParallel(n int, do func(i int) error) error {
	if n == 1 {
		return do(0)
	}
	var next atomic.Int64
	var failed atomic.Pointer[error]
	var running sync.WaitGroup
	for range min(n, syncsAtOnce) {
		running.Go(func() {
			for i := next.Add(1) - 1; i < int64(n) && failed.Load() == nil; i = next.Add(1) - 1 {
				if err := do(int(i)); err != nil {
					failed.CompareAndSwap(nil, &err)
				}
			}
		})
	}
	running.Wait()
	if err := failed.Load(); err != nil {
		return *err
	}
	return nil
}

func (d *Dir) syncFile(path string) error {
	f, err := d.fs.OpenRW(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	err = f.Datasync()
	err = cmp.Or(err, f.Close())
	if err != nil {
		return fmt.Errorf("sync %s: %w", path, err)
	}
	return nil
}

// CommitSince returns when the commit under way began; the zero time if there is none.
func (d *Dir) CommitSince() time.Time {
	if ns := d.flushing.Load(); ns != 0 {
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
