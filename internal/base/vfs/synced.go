// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"errors"
	"io"
	"unsafe"
)

// BlockSize is the unit of the writes to a SyncedFile. It is a multiple of the sector size of every usual disk.
const BlockSize = 4096

// SyncedFile is a file whose WriteAt returns when the bytes are durable. Such a write makes nothing
// else durable, not even earlier writes to the same file through another descriptor.
//
// Offsets and lengths must be multiples of BlockSize, and the bytes must begin at such a multiple in
// the result of Blocks. After an error for which IsNoSpace is false, the file must not be written again.
type SyncedFile interface {
	io.WriterAt
	io.Closer
}

// OpenSynced opens an existing file of at least one block. Where the system can, its writes bypass the page
// cache and need one system call; elsewhere each is followed by a Datasync.
func OpenSynced(fsys FS, name string) (SyncedFile, error) {
	if _, system := unwrapped(fsys).(*osFS); system {
		f, err := openDirect(name)
		if !errors.Is(err, ErrUnsupported) {
			return f, err
		}
	}
	f, err := fsys.OpenRW(name)
	if err != nil {
		return nil, err
	}
	return syncingFile{f}, nil
}

// syncingFile is the portable SyncedFile.
type syncingFile struct{ File }

func (f syncingFile) WriteAt(b []byte, off int64) (int, error) {
	n, err := f.File.WriteAt(b, off)
	if err != nil {
		return n, err
	}
	return n, f.Datasync()
}

// Blocks returns size zeroes whose address is a multiple of BlockSize, as direct writes require.
func Blocks(size int) []byte {
	b := make([]byte, size+BlockSize)
	skip := int(-uintptr(unsafe.Pointer(unsafe.SliceData(b))) % BlockSize)
	return b[skip : skip+size : skip+size]
}
