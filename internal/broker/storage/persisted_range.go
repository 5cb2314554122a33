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
	"gregor/internal/broker/storage/missing"
)

// The files of a log's persisted ranges.
const (
	unknownEpochName = "gregor-unknown-epoch"
	recompactName    = "gregor-recompact"
	compactedName    = "gregor-compacted"
	txnIndexedName   = "gregor-txn-indexed"
	takenOverName    = "gregor-taken-over"
)

func encodeRange(s missing.Range) []byte {
	b := binary.BigEndian.AppendUint64(nil, uint64(s.First))
	b = binary.BigEndian.AppendUint64(b, uint64(s.Next))
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

// decodeRange returns the range of all offsets if the content is damaged. For most files, a wider
// range only causes more work. For gregor-compacted it makes every existing gap count as
// compaction, so that the log stays readable. Known losses are not affected, because they have loss
// markers.
func decodeRange(b []byte) missing.Range {
	if len(b) >= 16 {
		s := missing.Between(int64(binary.BigEndian.Uint64(b)), int64(binary.BigEndian.Uint64(b[8:])))
		if string(encodeRange(s)) == string(b) {
			return s
		}
	}
	return missing.Between(0, math.MaxInt64)
}

// persistedRange is a range of offsets that must be remembered across restarts. Its file exists
// only while the range is not empty, and is read at the first use.
type persistedRange struct {
	log  *Log
	name string
	// changing is a lock for changes of the file. No other lock is taken while it is held.
	changing ioLock
	// value is nil until the file has been read.
	value atomic.Pointer[missing.Range]
}

func newPersistedRange(l *Log, name string) *persistedRange {
	return &persistedRange{log: l, name: name, changing: newIOLock()}
}

func (n *persistedRange) path() string { return filepath.Join(n.log.dirPath(), n.name) }

func (n *persistedRange) get() missing.Range {
	if s := n.value.Load(); s != nil {
		return *s
	}

	if err := n.load(); err != nil {
		n.value.CompareAndSwap(nil, new(decodeRange(nil)))
	}
	return *n.value.Load()
}

// load reads the file, unless the range is already known. Afterwards get needs no system call.
func (n *persistedRange) load() error {
	if n.value.Load() != nil {
		return nil
	}

	var s missing.Range
	content, err := vfs.ReadFile(n.log.dir.fs, n.path())
	if err == nil {
		s = decodeRange(content)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	n.value.CompareAndSwap(nil, &s)
	return nil
}

// update replaces the range with the result of change. In contrast to extend, the new range takes
// effect only once it is durable.
func (n *persistedRange) update(change func(missing.Range) missing.Range) error {
	if old := n.get(); change(old) == old {
		return nil
	}
	n.changing.lock()
	defer n.changing.unlock()

	s := change(n.get())
	if err := vfs.WriteFileAtomic(n.log.dir.fs, n.path(), encodeRange(s)); err != nil {
		return err
	}
	n.value.Store(&s)
	return nil
}

// extend widens the range to cover s. If the file cannot be written, the wider range still applies
// until the log is closed.
func (n *persistedRange) extend(s missing.Range) error {
	n.changing.lock()
	defer n.changing.unlock()

	s = n.get().With(s)
	n.value.Store(&s)
	return vfs.WriteFileAtomic(n.log.dir.fs, n.path(), encodeRange(s))
}

// forget empties the range, unless the range has changed since the caller read s.
func (n *persistedRange) forget(s missing.Range) {
	n.changing.lock()
	defer n.changing.unlock()

	if s.IsEmpty() || n.get() != s {
		return
	}
	n.value.Store(&missing.Range{})
	_ = n.log.dir.fs.Remove(n.path()) // If the file stays, the next start only repeats some work.
}
