// SPDX-License-Identifier: Apache-2.0

package storage

// CallersCommit returns the setting of that name.
func (d *Dir) CallersCommit() bool { return d.cfg.CallersCommit }

// RequestCommit is like Commit, but never runs the commit on its caller's goroutine.
func (d *Dir) RequestCommit() {
	d.commitMu.Lock()
	queued := len(d.queue) > 0
	d.commitMu.Unlock()
	if queued {
		d.wakeCommitter()
	}
}
