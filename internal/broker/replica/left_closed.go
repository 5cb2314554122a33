// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"errors"
	"fmt"

	"gregor/internal/base/memory"
	"gregor/internal/broker/storage"
)

// leftClosedError makes its text only on demand, because each of tens of thousands of partitions keeps one.
type leftClosedError struct {
	name  storage.Name
	limit *memory.LimitError
}

func (e leftClosedError) Error() string {
	return fmt.Sprintf("open %s: %v: %v", e.name, storage.ErrNoMemory, e.limit)
}

func (e leftClosedError) Unwrap() []error { return []error{storage.ErrNoMemory, e.limit} }

// mayBeRepeated tells whether the opening has failed for lack of something that a deletion can free.
func (o *opening) mayBeRepeated() bool {
	return errors.Is(o.err, storage.ErrNoSpace) || errors.Is(o.err, storage.ErrNoMemory)
}

// deleteIfLeftClosed deletes a log that is on disk, but was not opened for lack of memory. One of another topic with that name stays.
func (o *opening) deleteIfLeftClosed() error {
	if !errors.Is(o.err, storage.ErrNoMemory) {
		return nil
	}
	if id, err := o.dir.TopicID(o.name); err != nil || id != o.place.topic {
		return err
	}

	if err := o.dir.Delete(o.name); err != nil && !errors.Is(err, storage.ErrDirFailed) {
		return fmt.Errorf("delete %s: %w", o.name, err)
	}
	return nil
}

// joinOpenErrors names only the first log that is left closed. There may be tens of thousands, in a process that is short of memory.
func joinOpenErrors(errs []error) error {
	var named []error
	closed := 0
	for _, err := range errs {
		if errors.Is(err, storage.ErrNoMemory) {
			closed++
			if closed > 1 {
				continue
			}
		}
		named = append(named, err)
	}

	if closed > 1 {
		named = append(named, fmt.Errorf("%d logs are left closed in all", closed))
	}
	return errors.Join(named...)
}

// LeftClosed returns how many logs are not opened for lack of memory. It does not wait for a disk.
func (t *Table) LeftClosed() (logs int) {
	for _, d := range t.Dirs() {
		logs += d.LeftClosed()
	}
	return logs
}
