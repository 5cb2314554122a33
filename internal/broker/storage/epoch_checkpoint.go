// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"hash/crc32"
	"slices"

	"gregor/internal/broker/storage/epoch"
)

// epochCheckpoint is the state of a log's leader epoch checkpoint.
type epochCheckpoint struct {
	// writing is held while the file is written. It is taken before Log.mu, which guards the other fields.
	writing ioLock
	// content is what the file has.
	content epochsInFile
	// stale is set if the log's list of epochs has changed, so that the file is to be written.
	stale bool
	// unsynced is set if the file was written, and is not synced yet.
	unsynced bool
}

func (c *epochCheckpoint) listChanged() { c.stale = true }

// wrote notes that the file has the entries now. The list may have changed during the write.
func (c *epochCheckpoint) wrote(entries, list []epoch.Entry) {
	c.content = epochsInFile{entries: entries, sum: crc32.Checksum(epoch.Encode(entries), castagnoli)}
	c.stale = !slices.Equal(entries, list)
}

// writeFailed notes that the content of the file is unknown.
func (c *epochCheckpoint) writeFailed() {
	c.content = epochsInFile{}
	c.stale = true
	c.unsynced = true
}
