// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"cmp"
	"io"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/wait"
	"gregor/internal/broker/storage/segment"
)

// maintenance is the queue of the directory's background work: segments to seal and files to
// delete. One goroutine carries it out (Dir.maintain).
type maintenance struct {
	sealing ioLock // One goroutine at a time seals segments.

	mu       sync.Mutex
	seals    []sealJob
	removals []removal
	reopened []*Log        // logs of an earlier process that releasePreallocated has yet to check
	wake     chan struct{} // capacity 1
}

// removal is a directory, file or segment to be deleted after file.delete.delay.ms.
type removal struct {
	at   time.Time
	path string // a directory or file
	seg  *segment.Segment
}

func (k *maintenance) wakeUp() {
	wait.Wake(k.wake)
}

func (k *maintenance) removeLater(path string, at time.Time) {
	k.mu.Lock()
	k.removals = append(k.removals, removal{at: at, path: path})
	k.mu.Unlock()
	k.wakeUp()
}

func (k *maintenance) removeSegmentLater(s *segment.Segment, at time.Time) {
	k.mu.Lock()
	k.removals = append(k.removals, removal{at: at, seg: s})
	k.mu.Unlock()
	k.wakeUp()
}

// renamed updates the path of segments that wait for their removal after their directory was
// renamed: a new log may have the old name, with files of the same names.
func (k *maintenance) renamed(from, to string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, r := range k.removals {
		if r.seg != nil && filepath.Dir(r.seg.Path(segment.LogSuffix)) == from {
			r.seg.Moved(to)
		}
	}
}

// maintain is the goroutine for background work: it seals segments, closes idle files, writes
// checkpoints, applies retention, scrubs, and removes deleted files. quit ends it.
func (d *Dir) maintain() {
	defer d.goroutines.running.Done()

	idle := time.NewTicker(max(d.cfg.IdleClose/2, time.Millisecond))
	defer idle.Stop()
	check := time.NewTicker(d.cfg.CheckpointInterval)
	defer check.Stop()
	var retain, scrub <-chan time.Time
	if d.cfg.RetentionInterval > 0 {
		t := time.NewTicker(d.cfg.RetentionInterval)
		defer t.Stop()
		retain = t.C
	}
	scrubTicker := time.NewTicker(scrubEvery)
	defer scrubTicker.Stop()

	for {
		if d.scrubber.rate.Load() > 0 {
			if scrub == nil {
				scrubTicker.Reset(scrubEvery)
			}
			scrub = scrubTicker.C
		} else {
			scrubTicker.Stop() // no needless wake-ups
			scrub = nil
		}

		var due <-chan time.Time
		var timer *time.Timer
		if at, ok := d.maintenance.nextRemoval(); ok {
			timer = time.NewTimer(time.Until(at))
			due = timer.C
		}

		select {
		case <-d.goroutines.quit:
			return
		case <-d.maintenance.wake:
			d.writeRolledSegments()
			d.sealAll()
		case <-due:
		case now := <-idle.C:
			d.closeIdle(now)
			d.writeRolledSegments()
			d.sealAll()
			d.releasePreallocated()
		case <-check.C:
			if d.Err() == nil {
				if err := d.checkpoints.write(); err != nil {
					d.durablePointsFailed(err)
				}
			}
		case <-retain:
			d.retainAll(d.cfg.Clock.ReadForRetention(d.cfg.Now()))
		case <-scrub:
			d.scrubber.step()
		}

		if timer != nil {
			timer.Stop()
		}
		d.removeDue(time.Now())
	}
}

func (k *maintenance) nextRemoval() (at time.Time, ok bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, r := range k.removals {
		if !ok || r.at.Before(at) {
			at, ok = r.at, true
		}
	}
	return at, ok
}

func (d *Dir) removeDue(now time.Time) {
	d.maintenance.mu.Lock()
	var due []removal
	d.maintenance.removals = slices.DeleteFunc(d.maintenance.removals, func(r removal) bool {
		if r.at.After(now) {
			return false
		}
		due = append(due, r)
		return true
	})
	d.maintenance.mu.Unlock()

	isSynced := map[string]bool{}
	for _, r := range due {
		if r.seg != nil {
			r.seg.Remove()
			continue
		}

		// A folder's new name must be durable before its files go. After a power cut, the log could
		// otherwise return under its former name without its first segments, and count as complete.
		if parent := filepath.Dir(r.path); !isSynced[parent] {
			err := d.fs.SyncDir(parent)
			if err != nil && !vfs.IsNoSpace(err) { // Only the removal can end a lack of space.
				continue
			}
			isSynced[parent] = true
		}
		d.files.ForgetIn(r.path)   // a file that is open keeps its disk space
		_ = d.fs.RemoveAll(r.path) // the next start tries again what is left
	}
}

func (l *Log) dirPath() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.path
}

// replaceFile replaces a file of the log. A file that a crash has left incomplete belongs to
// a part of the log above the recovery point, and is rebuilt.
func (l *Log) replaceFile(name string, b []byte, sync bool) error {
	return l.replaceFileBy(name, sync, func(f io.WriterAt) (err error) {
		if len(b) > 0 {
			_, err = f.WriteAt(b, 0)
		}
		return err
	})
}

// replaceFileBy is replaceFile for content that write produces.
func (l *Log) replaceFileBy(name string, sync bool, write func(io.WriterAt) error) error {
	fsys, path := l.dir.fs, filepath.Join(l.dirPath(), name)
	tmp := path + ".tmp"
	_ = fsys.Remove(tmp)
	f, err := fsys.Create(tmp)
	if err != nil {
		return err
	}
	err = write(f)
	if err == nil && sync {
		err = f.Sync()
	}
	err = cmp.Or(err, f.Close())
	if err == nil {
		err = fsys.Rename(tmp, path)
	}
	if err != nil {
		_ = fsys.Remove(tmp)
	}
	return err
}

// closeIdle closes files that have not been used for DirConfig.IdleClose, and requests the
// flushes that are due by flush.ms.
func (d *Dir) closeIdle(now time.Time) {
	for _, l := range d.busy.all() {
		if l.closeIfIdle(now) {
			l.markDirty()
		}
	}
	d.files.CloseIdle(now.Add(-d.cfg.IdleClose))
	if !d.space.reserved.Load() {
		d.space.keepReserve()
	}
}

// idleEnd is the end of a log as maintenance has last seen it, and since when it has been there.
type idleEnd struct {
	end   int64
	since time.Time
}

// observe returns for how long the log has had that end.
func (i *idleEnd) observe(end int64, now time.Time) time.Duration {
	if i.since.IsZero() || end != i.end {
		*i = idleEnd{end: end, since: now}
	}
	return now.Sub(i.since)
}

// closeIfIdle returns whether a flush is due.
func (l *Log) closeIfIdle(now time.Time) (flushDue bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed.Load() {
		l.dir.busy.remove(l)
		return false
	}

	if l.idle.observe(l.end.Load(), now) >= l.dir.cfg.IdleClose {
		_ = l.active.Trim() // zeroes that are left do no harm
		l.active.Rest()
		l.small = smallWrites{}
		l.dropHandleLocked()
		if l.commits.unflushed == 0 {
			l.dir.busy.remove(l)
		}
	}
	every := l.cfg.Load().FlushEvery
	return every >= 0 && l.commits.unflushed > 0 && now.Sub(l.commits.unflushedFrom) >= every
}
