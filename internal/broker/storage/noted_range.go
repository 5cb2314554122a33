// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"math"
	"path/filepath"
	"sync/atomic"

	"gregor/internal/base/vfs"
)

// The files of a log's noted ranges. Earlier releases ignore them.
const (
	unknownEpochName = "gregor-unknown-epoch"
	recompactName    = "gregor-recompact"
)

// offsetSpan has the offsets [first, next).
type offsetSpan struct{ first, next int64 }

func (s offsetSpan) isEmpty() bool { return s.first >= s.next }

func (s offsetSpan) encode() []byte {
	b := binary.BigEndian.AppendUint64(nil, uint64(s.first))
	b = binary.BigEndian.AppendUint64(b, uint64(s.next))
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

// decodeSpan returns all offsets for damaged content, because a noted range only ever asks for more care.
func decodeSpan(b []byte) offsetSpan {
	if len(b) >= 16 {
		s := offsetSpan{int64(binary.BigEndian.Uint64(b)), int64(binary.BigEndian.Uint64(b[8:]))}
		if string(s.encode()) == string(b) {
			return s
		}
	}
	return offsetSpan{0, math.MaxInt64}
}

// notedRange is a range of offsets that must be remembered across restarts. Its file exists only while the range is not
// empty, and is read at the first use.
type notedRange struct {
	log  *Log
	name string
	// changing is a lock for changes of the file. No other lock is taken while it is held.
	changing ioLock
	// value is nil until the file has been read.
	value atomic.Pointer[offsetSpan]
}

func newNotedRange(l *Log, name string) *notedRange {
	return &notedRange{log: l, name: name, changing: newIOLock()}
}

func (n *notedRange) path() string { return filepath.Join(n.log.dirPath(), n.name) }

func (n *notedRange) get() offsetSpan {
	if s := n.value.Load(); s != nil {
		return *s
	}

	var s offsetSpan
	content, err := vfs.ReadFile(n.log.dir.fs, n.path())
	if !errors.Is(err, fs.ErrNotExist) {
		s = decodeSpan(content)
	}
	n.value.CompareAndSwap(nil, &s)
	return *n.value.Load()
}

// extend makes the range cover s too. If that cannot be stored, it still holds until the log is closed.
func (n *notedRange) extend(s offsetSpan) error {
	n.changing.lock()
	defer n.changing.unlock()

	if old := n.get(); !old.isEmpty() {
		s = offsetSpan{min(s.first, old.first), max(s.next, old.next)}
	}
	n.value.Store(&s)
	return vfs.WriteFileAtomic(n.log.dir.fs, n.path(), s.encode())
}

// forget empties the range if it is still s.
func (n *notedRange) forget(s offsetSpan) {
	n.changing.lock()
	defer n.changing.unlock()

	if s.isEmpty() || n.get() != s {
		return
	}
	n.value.Store(&offsetSpan{})
	_ = n.log.dir.fs.Remove(n.path()) // If the file stays, the next start only repeats some work.
}
