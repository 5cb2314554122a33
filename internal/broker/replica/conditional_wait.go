// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"context"
	"errors"
	"time"

	"gregor/internal/broker/storage/keyindex"
)

// lookupWait lets the look-up of a condition wait, at most as long as its request may wait for a disk.
// The zero value never waits, and is for a caller that holds a lock.
type lookupWait struct {
	pacer Pacer
	turn  *Turn
}

// After a burst of records the index is behind for a moment, while some clients pause for seconds before a retry.
const (
	maxIndexWait  = time.Second
	indexInterval = 5 * time.Millisecond
)

// forIndex brings the index to the end of the log.
func (w lookupWait) forIndex(p *Partition) error {
	if err := p.IndexKeysToEnd(); w.pacer == nil || !errors.Is(err, keyindex.ErrBehind) {
		return err
	}

	err := keyindex.ErrBehind
	w.hold(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, maxIndexWait)
		defer cancel()
		for errors.Is(err, keyindex.ErrBehind) && ctx.Err() == nil && p.role.Load().leads {
			time.Sleep(indexInterval)
			err = p.IndexKeysToEnd()
		}
	})
	return err
}

// forDownload tells whether the download has ended in time.
func (w lookupWait) forDownload(pending Pending) (inTime bool) {
	if w.pacer == nil {
		return false
	}

	ended := make(signal, 1)
	pending.Notify(ended)
	w.hold(func(ctx context.Context) {
		select {
		case <-ended:
		case <-ctx.Done():
		}
		inTime = ctx.Err() == nil
	})
	return inTime
}

func (w lookupWait) hold(wait func(context.Context)) {
	if w.turn != nil {
		w.turn.End() // Other writers can use the disk meanwhile.
	}
	w.pacer.Hold(wait)
}
