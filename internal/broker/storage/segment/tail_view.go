// SPDX-License-Identifier: Apache-2.0

package segment

import (
	"io"

	"gregor/internal/base/vfs"
)

// View is a log file for the reader of a Range that ends in the memory of a tail. Those bytes stay as they are until
// Release, whatever becomes of the tail and the segment.
type View struct {
	vfs.File
	handle *Handle
	pool   *Pool
	pieces []*piece
	held   span
}

// Release gives the memory back. It does nothing for a nil View.
func (v *View) Release() {
	if v == nil || v.pieces == nil {
		return
	}

	v.pool.mu.Lock()
	defer v.pool.mu.Unlock()
	for _, p := range v.pieces {
		v.pool.releaseLocked(p)
	}
	v.pieces, v.held = nil, span{}
	v.pool.unmapIfUnusedLocked()
}

// SysFd returns no descriptor, because the file may lack the bytes.
func (v *View) SysFd() (uintptr, bool) { return 0, false }

// PrefixFd returns the descriptor for the bytes below InMemoryFrom.
func (v *View) PrefixFd() (uintptr, bool) { return v.File.SysFd() }

// InMemoryFrom returns the position of the first byte that the view holds.
func (v *View) InMemoryFrom() int64 { return v.held.from }

// AppendMemory appends the memory that it holds of [from, upTo), without a copy.
func (v *View) AppendMemory(parts [][]byte, from, upTo int64) [][]byte {
	return bytesOf(parts, v.pieces, span{max(from, v.held.from), min(upTo, v.held.upTo)})
}

// ReadAt reads any part of the segment.
func (v *View) ReadAt(b []byte, off int64) (int, error) {
	before := int(min(max(v.held.upTo-off, 0), int64(len(b))))
	n, err := v.readHeld(b[:before], off)
	if err != nil || n == len(b) {
		return n, err
	}

	n, err = v.handle.ReadAt(b[before:], off+int64(before))
	return before + n, err
}

// readHeld reads as if the segment ended with the held bytes.
func (v *View) readHeld(b []byte, off int64) (int, error) {
	n := int(min(max(v.held.from-off, 0), int64(len(b))))
	if n > 0 {
		if got, err := v.handle.ReadAt(b[:n], off); got < n {
			return got, err
		}
	}

	var few [8][]byte
	for _, part := range v.AppendMemory(few[:0], off, off+int64(len(b))) {
		n += copy(b[n:], part)
	}
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

// inMemoryFrom returns the position from which on a log file is read from the memory of a tail.
func inMemoryFrom(file vfs.File) int64 {
	if f, ok := file.(interface{ InMemoryFrom() int64 }); ok {
		return f.InMemoryFrom()
	}
	return notInMemory
}
