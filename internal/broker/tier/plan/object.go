// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"slices"

	"gregor/internal/broker/storage"
)

// Object is a data object of a partition, or a manifest, of which only the name is known.
type Object struct {
	Entry
	Manifest bool
}

// Key returns the key of the object.
func (o Object) Key(d Dir) string { return Removed{Name: o.Name, Manifest: o.Manifest}.Key(d) }

// ErrNotRebuilt means that a log no longer has the bytes of an object.
var ErrNotRebuilt = fmt.Errorf("%w, and the leader's log does not have the same records any more", ErrDamaged)

// OriginalFooter returns the footer of an entry's object, if the chunks are those that it had. aborted are the transactions that
// overlap it, in the order of their markers. Those that were aborted after the upload are left out.
func OriginalFooter(e Entry, chunks []Chunk, aborted []storage.AbortedTxn) ([]byte, error) {
	f := Footer{Chunks: chunks, Aborted: slices.Clip(aborted)}
	for {
		b, made := f.Finish(e.Name, Range{e.First, e.Next}, e.Uploaded)
		if made.Checksum == e.Checksum && made.Size == e.Size {
			return b, nil
		}

		last := len(f.Aborted) - 1
		if last < 0 || f.Aborted[last].LastOffset < e.Next {
			return nil, ErrNotRebuilt
		}
		f.Aborted = f.Aborted[:last]
	}
}
