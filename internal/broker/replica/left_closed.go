// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"errors"
	"fmt"

	"gregor/internal/broker/storage"
)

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
