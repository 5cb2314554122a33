// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"fmt"

	"gregor/internal/base/vfs"
)

// A log directory fails as a whole, at the first failed write or sync or the first missing file. It
// stays offline until the process restarts.

// fail takes the directory offline, once.
func (d *Dir) fail(err error) {
	e := fmt.Errorf("%w: %w", ErrDirFailed, err)
	if d.failed.CompareAndSwap(nil, &e) {
		close(d.offline)
		d.committer.wakeUp() // to note it
		d.cfg.Events.dirFailed(d.path, err)
	}
}

// Err is nil while the directory is online.
func (d *Dir) Err() error {
	if e := d.failed.Load(); e != nil {
		return *e
	}
	return nil
}

// durablePointsFailed handles an error of writing durable points. They may lag behind, so a
// full disk is no reason to go offline.
func (d *Dir) durablePointsFailed(err error) {
	if vfs.IsNoSpace(err) {
		d.space.setFull(true)
		return
	}
	d.fail(err)
}
