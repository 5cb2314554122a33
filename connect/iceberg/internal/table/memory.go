// SPDX-License-Identifier: Apache-2.0

package table

import "fmt"

// A Writer holds the buffer that its caller has reserved, and asks Options.Memory for all that grows with the table.

// reservation is a changing part of a Memory.
type reservation struct {
	memory Memory
	bytes  int
}

// resize returns false, and changes nothing, if the memory has no room.
func (r *reservation) resize(bytes int) bool {
	const step = 1 << 10
	bytes = (bytes + step - 1) / step * step
	if bytes > r.bytes && !r.memory.Reserve(bytes-r.bytes) {
		return false
	}
	if bytes < r.bytes {
		r.memory.Release(r.bytes - bytes)
	}
	r.bytes = bytes
	return true
}

// reserveDeletes makes room for the table's sets of deleted rows, and for the copy that a merge of delete files makes.
func (w *Writer) reserveDeletes() error {
	if w.deletesMemory.resize(2 * w.contents.deletedBytes) {
		return nil
	}
	return fmt.Errorf("%w: its deleted rows need more than the %d bytes that they have got", ErrIndexFull, w.deletesMemory.bytes)
}

// mergeBuffers are the sizes with which a merge reads and writes.
type mergeBuffers struct {
	read, write int
	// extra is what they exceed Options.BufferBytes by.
	extra reservation
}

// borrowBuffer empties the batch's buffer for a merge. A full budget makes the merge slower, but does not prevent it.
func (w *Writer) borrowBuffer() (*mergeBuffers, error) {
	if w.batch != nil {
		if err := w.batch.shrink(0); err != nil {
			return nil, w.giveUp(err)
		}
	}

	whole := w.options.BufferBytes
	b := &mergeBuffers{read: whole / 2, write: whole, extra: reservation{memory: w.options.Memory}}
	if !b.extra.resize(b.read) {
		b.read, b.write = whole/4, whole-whole/4
	}
	return b, nil
}
