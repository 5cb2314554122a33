// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"gregor/internal/broker/storage/points"
)

// Delete deletes a log: its directory is renamed at once, and removed after file.delete.delay.ms.
func (d *Dir) Delete(n Name) error {
	if err := d.Err(); err != nil {
		return err
	}
	id, _ := d.TopicID(n) // A log whose id cannot be read must be deleted all the same.

	l, exists, err := d.logs.remove(n)
	if err != nil {
		return err
	}
	d.memory.forget(n)
	delay := LogConfig{}.WithDefaults().FileDeleteDelay
	from := filepath.Join(d.path, n.String())
	to := filepath.Join(d.path, deletedDirName(n))
	switch {
	case l != nil:
		l.remove()
		delay = l.cfg.Load().FileDeleteDelay
	case !exists:
		return fmt.Errorf("delete %s: %w", n, ErrNotFound)
	default:
		d.durablePoints.Drop(points.Key{ID: id, Partition: n.Partition}) // A point without a folder is the proof of a loss.
	}
	if err := d.renameLog(l, from, to); errors.Is(err, fs.ErrNotExist) {
		return nil // it was removed by another process
	} else if err != nil {
		d.logs.noteOnDisk(n) // The log can be deleted again, and a new log of this name needs that.
		return err
	}
	d.maintenance.removeLater(to, time.Now().Add(max(delay, 0)))
	return nil
}

// remove closes a log that is about to be deleted, and removes its durable point, so that no commit or
// seal under way writes it again.
func (l *Log) remove() {
	l.mu.Lock()
	l.closed.Store(true)
	l.commits.removed = true
	l.memory.countLocked()
	l.dir.journal.noteRemoved(l.dir.folded(l.name), l.commits.lastEntry)
	l.mu.Unlock()
	l.dir.durablePoints.Drop(l.key())
	l.keys.close()
}

// deletedDirName returns topic-partition.<32 hex digits>-delete, with the topic shortened so that it is
// a valid file name.
func deletedDirName(n Name) string {
	id := randomID()
	suffix := fmt.Sprintf("-%d.%x%s", n.Partition, id, deleteSuffix)
	return n.Topic[:min(len(n.Topic), 255-len(suffix))] + suffix
}
