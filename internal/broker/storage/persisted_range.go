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

// The files of a log's persisted ranges. Earlier releases ignore them.
const (
	unknownEpochName = "gregor-unknown-epoch"
	recompactName    = "gregor-recompact"
	compactedName    = "gregor-compacted"
	txnIndexedName   = "gregor-txn-indexed"
)

// offsetSpan has the offsets [first, next).
type offsetSpan struct{ first, next int64 }

func (s offsetSpan) isEmpty() bool { return s.first >= s.next }

func (s offsetSpan) encode() []byte {
	b := binary.BigEndian.AppendUint64(nil, uint64(s.first))
	b = binary.BigEndian.AppendUint64(b, uint64(s.next))
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

// decodeSpan returns all offsets for damaged content, because a persisted range only ever asks for more care.
func decodeSpan(b []byte) offsetSpan {
	if len(b) >= 16 {
		s := offsetSpan{int64(binary.BigEndian.Uint64(b)), int64(binary.BigEndian.Uint64(b[8:]))}
		if string(s.encode()) == string(b) {
			return s
		}
	}
	return offsetSpan{0, math.MaxInt64}
}

// persistedRange is a range of offsets that must be remembered across restarts. Its file exists only while the range is not
// empty, and is read at the first use.
type persistedRange struct {
	log  *Log
	name string
	// changing is a lock for changes of the file. No other lock is taken while it is held.
	changing ioLock
	// value is nil until the file has been read.
	value atomic.Pointer[offsetSpan]
}

func newPersistedRange(l *Log, name string) *persistedRange {
	return &persistedRange{log: l, name: name, changing: newIOLock()}
}

func (n *persistedRange) path() string { return filepath.Join(n.log.dirPath(), n.name) }

func (n *persistedRange) get() offsetSpan {
	if s := n.value.Load(); s != nil {
		return *s
	}

	if err := n.load(); err != nil {
		n.value.CompareAndSwap(nil, new(decodeSpan(nil)))
	}
	return *n.value.Load()
}

// load reads the file, unless the range is known. From then on get takes no lock.
func (n *persistedRange) load() error {
	if n.value.Load() != nil {
		return nil
	}

	var s offsetSpan
	content, err := vfs.ReadFile(n.log.dir.fs, n.path())
	if err == nil {
		s = decodeSpan(content)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	n.value.CompareAndSwap(nil, &s)
	return nil
}

// update replaces the range by what change makes of it. Unlike with extend, the new range holds only once it is durable.
func (n *persistedRange) update(change func(offsetSpan) offsetSpan) error {
	if old := n.get(); change(old) == old {
		return nil
	}
	n.changing.lock()
	defer n.changing.unlock()

	s := change(n.get())
	if err := vfs.WriteFileAtomic(n.log.dir.fs, n.path(), s.encode()); err != nil {
		return err
	}
	n.value.Store(&s)
	return nil
}

// extend makes the range cover s too. If that cannot be stored, it still holds until the log is closed.
func (n *persistedRange) extend(s offsetSpan) error {
	n.changing.lock()
	defer n.changing.unlock()

	if old := n.get(); !old.isEmpty() {
		s = offsetSpan{min(s.first, old.first), max(s.next, old.next)}
	}
	n.value.Store(&s)
	return vfs.WriteFileAtomic(n.log.dir.fs, n.path(), s.encode())
}

// forget empties the range if it is still s.
func (n *persistedRange) forget(s offsetSpan) {
	n.changing.lock()
	defer n.changing.unlock()

	if s.isEmpty() || n.get() != s {
		return
	}
	n.value.Store(&offsetSpan{})
	_ = n.log.dir.fs.Remove(n.path()) // If the file stays, the next start only repeats some work.
}
