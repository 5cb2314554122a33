// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"sync/atomic"
	"time"
)

// metadataCommitter makes the appends to the metadata log durable, at the same time as the commits
// of the other logs.
//
// One commit of the other logs can be a series of ten syncs, for the journal, new epochs, segments
// and names. With syncs of a second, a controller that waited for such a commit would lose its
// leadership. The election would give partitions new epochs, and so cause more of those commits.
// A commit of the metadata log alone is usually one sync.
type metadataCommitter struct {
	dir *Dir
	logQueue
	// began is when the running commit began, as a duration since Dir.opened, or 0 if there is none.
	began atomic.Int64
}

func (c *metadataCommitter) init(d *Dir) {
	c.dir = d
	c.logQueue.init()
}

// run is the loop of the goroutine. Close or Abandon ends the loop by closing quit.
func (c *metadataCommitter) run() {
	for {
		select {
		case <-c.dir.goroutines.quit:
			return
		case <-c.wake:
		}

		logs, done := c.take(nil)
		for _, l := range logs {
			if err := c.commit(l); err != nil {
				c.dir.fail(err)
				c.dir.boot.noteFailure() // The other committer would do that too, but it may hang on the same disk.
			}
		}
		close(done)
	}
}

// pending returns how long the running commit has taken so far, or 0 if there is none.
func (c *metadataCommitter) pending(now time.Time) time.Duration {
	if began := c.began.Load(); began != 0 {
		return now.Sub(c.dir.opened) - time.Duration(began)
	}
	return 0
}

// commit is a direct commit of one log, because the metadata log never uses the journal.
func (c *metadataCommitter) commit(l *Log) error {
	d := c.dir
	l.mu.Lock()
	if d.Err() != nil || !l.commits.due() {
		l.mu.Unlock()
		return nil
	}
	jobs := []commitJob{l.newCommitJobLocked()}
	l.mu.Unlock()
	defer jobs[0].release()

	began := time.Now()
	c.began.Store(int64(max(1, began.Sub(d.opened))))
	defer c.began.Store(0)
	if err := d.syncJobs(jobs); err != nil {
		return err
	}
	if d.committer.flushing.Load() == 0 {
		d.backlog.addCommitted(jobs[0].bytes)
	}
	d.publish(jobs, publishing{writePoints: true, fewDirect: true})
	d.committer.noteCommitted(jobs)
	d.committer.planPointsSync()
	d.cfg.Events.committed(began)
	return nil
}
