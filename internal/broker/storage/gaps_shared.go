// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"math"
	"path/filepath"
	"slices"
	"sync/atomic"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/missing"
)

// sharedGaps covers the gaps that no replica could fill, with one range for each segment that has such gaps. A single range
// for the log would also cover a segment that is removed later, although other replicas have it.
//
// The file has the ranges one after the other.
type sharedGaps struct {
	log *Log
	// changing is held while the file is replaced. No other lock is taken while it is held.
	changing ioLock
	// value is nil until the file has been read. A published set never changes.
	value atomic.Pointer[missing.Set]
}

const encodedRangeBytes = 20

func (x *sharedGaps) path() string { return filepath.Join(x.log.dirPath(), sharedGapsName) }

// get reads the file at its first call. A file that is unreadable or damaged proves nothing.
func (x *sharedGaps) get() missing.Set {
	if x.value.Load() == nil {
		content, _ := vfs.ReadFile(x.log.dir.fs, x.path())
		var ranges []missing.Range
		for encoded := range slices.Chunk(content, encodedRangeBytes) {
			if r := decodeRange(encoded); r.Next < math.MaxInt64 {
				ranges = append(ranges, r)
			}
		}
		x.value.CompareAndSwap(nil, new(missing.NewSet(ranges)))
	}
	return *x.value.Load()
}

// add covers more ranges. If the file cannot be written, they still apply until the log is closed.
func (x *sharedGaps) add(more ...missing.Range) error {
	x.changing.lock()
	defer x.changing.unlock()
	old := x.get()
	all := missing.NewSet(slices.DeleteFunc(slices.Concat(old, more), missing.Range.IsEmpty))
	if slices.Equal(all, old) {
		return nil
	}

	x.value.Store(&all)
	var content []byte
	for _, r := range all {
		content = append(content, encodeRange(r)...)
	}
	return vfs.WriteFileAtomic(x.log.dir.fs, x.path(), content)
}
