// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"fmt"
	"sync/atomic"

	"gregor/internal/base/vfs"
)

// dirFailure is why a log directory is offline. A directory fails as a whole, at the first failed write or
// sync or the first missing file. It stays offline until the process restarts.
type dirFailure struct {
	cause   atomic.Pointer[error]
	offline chan struct{} // closed when cause is set
}

// fail takes the directory offline, once.
func (d *Dir) fail(err error) {
	e := fmt.Errorf("%w: %w", ErrDirFailed, err)
	if d.failure.cause.CompareAndSwap(nil, &e) {
		close(d.failure.offline)
		d.committer.wakeUp() // to note it
		d.cfg.Events.dirFailed(d.path, err)
	}
}

// Err is nil while the directory is online.
func (d *Dir) Err() error {
	if e := d.failure.cause.Load(); e != nil {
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
