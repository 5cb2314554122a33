// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"io"
	"io/fs"
)

// DirectFile adds blocks to the end of a file without the page cache. Like other writes, they are visible at once
// and durable after a sync of the File. No other write to the file may run at the same time.
type DirectFile interface {
	io.Closer
	// Alignment is the number of which positions and lengths must be multiples.
	Alignment() int64
	// Reserve allocates [off, off+n) without changing the size, so that writes of either kind find space there.
	// Unlike File.Preallocate it returns ErrUnsupported if it cannot. Any truncation cancels the reservation.
	Reserve(off, n int64) error
	// WriteBlocks writes parts of the result of MapMemory, one after the other. A short write is an error.
	WriteBlocks(blocks [][]byte, off int64) error
}

const opWriteBack = "write back"

// WriteBackError wraps the failure to write bytes that were accepted earlier. As with a failed sync, neither
// IsNoSpace nor IsShortage is true of it.
func WriteBackError(name string, err error) error {
	return &fs.PathError{Op: opWriteBack, Path: name, Err: err}
}
