// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/broker/storage"
)

// diskCheckInterval is how often a call that waits for a disk checks whether that is unresponsive.
const diskCheckInterval = 250 * time.Millisecond

var errDiskUnresponsive = errors.New("its disk does not answer")

// watchedDisk keeps the cache and the rounds from waiting for an unresponsive disk, because they also serve the
// partitions of all others.
type watchedDisk struct {
	dir atomic.Pointer[storage.Dir] // nil: there is none

	mu        sync.Mutex // a leaf
	postponed []func() error
}

func (d *watchedDisk) unresponsive() bool {
	dir := d.dir.Load()
	return dir != nil && dir.Unresponsive()
}

// call runs use, or returns errDiskUnresponsive while that may still be running. If call fails, undo runs when use has
// ended and the disk answers. undo may be nil.
func (d *watchedDisk) call(use, undo func() error) error {
	if d.unresponsive() {
		d.cleanUp(undo)
		return errDiskUnresponsive
	}
	return d.await(use, undo)
}

func (d *watchedDisk) await(use, undo func() error) error {
	ended, abandoned := make(chan error), make(chan struct{})
	go func() {
		err := use()
		select {
		case ended <- err:
		case <-abandoned:
			d.cleanUp(undo)
		}
	}()

	ticker := time.NewTicker(diskCheckInterval)
	defer ticker.Stop()
	for !d.unresponsive() {
		select {
		case err := <-ended:
			if err != nil {
				d.cleanUp(undo)
			}
			return err
		case <-ticker.C:
		}
	}
	close(abandoned)
	return errDiskUnresponsive
}

// cleanUp runs remove, which may be nil, now or after the stall.
func (d *watchedDisk) cleanUp(remove func() error) {
	if remove == nil {
		return
	}
	if !d.unresponsive() {
		_ = d.await(remove, nil) // The next start removes what is left.
		return
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	d.postponed = append(d.postponed, remove)
}

// runPostponed cleans up after a stall that has ended.
func (d *watchedDisk) runPostponed() {
	d.mu.Lock()
	postponed := d.postponed
	d.postponed = nil
	d.mu.Unlock()

	for _, remove := range postponed {
		d.cleanUp(remove)
	}
}

// viewForRound returns the view of a partition, and has its log follow the tiered start. Both take locks that a hanging write holds.
func (s *Service) viewForRound(l *ledPartition) (*view, error) {
	var disk watchedDisk
	if log := l.partition.Log(); log != nil {
		disk.dir.Store(log.Dir())
	}

	var v *view
	err := disk.call(func() (err error) {
		// This comes first, because a log under repair has no view, and the repair may wait for the new start.
		_ = l.partition.FollowTieredStart() // A directory reports its failure itself.
		v, err = s.view(l)
		return err
	}, nil)
	if err != nil {
		return nil, err
	}
	return v, nil
}
