// SPDX-License-Identifier: Apache-2.0

package file

// The runtime does not call Read while it cannot send. The files go on rotating, so the task keeps
// scanning: a file that is open can be read later, whatever happens to its name.

import (
	"fmt"
	"runtime/debug"
	"time"
)

const (
	retainSetting = "rotated.retain.bytes"
	// maxRetainedFiles bounds the descriptors and the size of the offsets.
	maxRetainedFiles = 1000
)

// keepWatching makes the scans that Read misses, until the task is closed.
func (t *tailer) keepWatching() {
	ticker := time.NewTicker(t.interval)
	defer ticker.Stop()
	for {
		select {
		case <-t.closing:
			return
		case <-ticker.C:
			t.scanIfOverdue(time.Now())
		}
	}
}

func (t *tailer) scanIfOverdue(now time.Time) {
	if !t.mu.TryLock() {
		return // Read is at work.
	}
	defer t.mu.Unlock()
	defer func() {
		// The runtime catches a panic only in its own goroutines.
		if cause := recover(); cause != nil {
			t.failure = fmt.Errorf("panic while scanning: %v\n%s", cause, debug.Stack())
		}
	}()
	if t.failure != nil || now.Sub(t.polled) < 2*t.interval || now.Before(t.nextScan) {
		return
	}

	t.disk.interrupt, t.disk.halted = t.closing, false
	t.disk.refresh()
	t.releaseDeleted()
	t.scanIfDue(now)
}

// releaseDeleted keeps deleted files from filling the disk. The oldest of each log stays open in any case. Newer
// ones are given up first, because the next scan may find their archives. Otherwise it reports them as missing.
func (t *tailer) releaseDeleted() {
	var bytes, files int64
	for _, l := range t.logs {
		isOldest := true
		for _, g := range l.generations {
			if !g.rotated || g.content == nil {
				continue
			}
			info, err := g.content.stat()
			if err != nil || !isDeleted(info) || info.Size() == g.DoneSize {
				continue
			}

			if isOldest || (bytes+info.Size() <= t.retainBytes && files < maxRetainedFiles) {
				bytes, files = bytes+info.Size(), files+1
			} else {
				g.close()
				g.DoneSize, l.stale = 0, true
			}
			isOldest = false
		}
	}
}
