// SPDX-License-Identifier: Apache-2.0

package segment

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/index"
)

// txnIndex is what a segment knows of its aborted transactions. Segment.mu guards it.
type txnIndex struct {
	// entries is the index while inMemory is set. Readers share it, so it is only appended to.
	entries []index.AbortedTxn
	// inMemory is set until the segment is sealed, and again after a rebuild. Otherwise the index is in its file.
	inMemory bool
	// filed is the number of entries that the file had when this process last read or wrote it.
	filed int
	// changes counts the renames and rebuilds. What was read from the file during one of them says nothing.
	changes int
}

// maxAborted is the number of aborted transactions at which a segment is rolled. Their entries take 512 KiB.
const maxAborted = 1 << 14

func (s *Segment) setAbortedLocked(entries []index.AbortedTxn) {
	s.txns.entries = entries
	s.txnIndexFull.Store(len(entries) >= maxAborted)
}

func (s *Segment) truncateAbortedLocked(end int64) {
	s.setAbortedLocked(slices.DeleteFunc(slices.Clone(s.txns.entries), func(t index.AbortedTxn) bool { return t.LastOffset >= end }))
}

// BadIndexError is a transaction index that must be rebuilt.
type BadIndexError struct {
	Path string
	Err  error
}

func (e *BadIndexError) Error() string { return e.Path + ": " + e.Err.Error() }
func (e *BadIndexError) Unwrap() error { return e.Err }

var errTxnIndexLost = errors.New("transaction index: it is missing or has lost entries")

func (s *Segment) txnIndexNow() (_ txnIndex, path string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.txns.inMemory {
		return s.txns, ""
	}
	return s.txns, s.pathLocked(TxnSuffix)
}

// Aborted returns the transaction index. The error is a *BadIndexError if that must be rebuilt, and wraps fs.ErrNotExist
// if the segment is removed.
func (s *Segment) Aborted() ([]index.AbortedTxn, error) {
	if !s.Acquire() {
		return nil, fmt.Errorf("segment %d is removed: %w", s.base, fs.ErrNotExist)
	}
	defer s.Release()

	for {
		before, path := s.txnIndexNow()
		if before.inMemory {
			return slices.Clip(before.entries), nil
		}

		entries, err := s.readAborted(path, before.filed)
		s.mu.Lock()
		unchanged := s.txns.changes == before.changes
		if unchanged && err == nil {
			s.txns.filed = len(entries)
		}
		s.mu.Unlock()

		if unchanged {
			return entries, err
		}
	}
}

// AbortedSearch is the result of SearchAborted.
type AbortedSearch struct {
	Found []index.AbortedTxn
	// Done means that later segments have no more entries for the range.
	Done bool
}

// SearchAborted is index.Aborted for a long transaction index in its file, without reading all of it. If ok is false, the caller
// must use Aborted, which also tells what is wrong with the file.
//
// The first search of each process goes that way, so that the whole file is checked once, and its length is known.
func (s *Segment) SearchAborted(found []index.AbortedTxn, from, upTo int64) (result AbortedSearch, ok bool) {
	s.mu.Lock()
	isLong := !s.txns.inMemory && s.txns.filed > index.TxnBlock
	s.mu.Unlock()
	if !isLong || !s.Acquire() {
		return result, false
	}
	defer s.Release()

	before, path := s.txnIndexNow()
	err := s.readFileAt(path, func(file vfs.File, size int64) (err error) {
		if size != int64(before.filed)*index.TxnEntrySize {
			return errTxnIndexLost
		}
		result.Found, result.Done, err = index.AbortedInFile(found, file, size, s.base, from, upTo)
		return err
	})

	s.mu.Lock()
	defer s.mu.Unlock()
	return result, err == nil && s.txns.changes == before.changes
}

// readAborted reads a file that must have at least filed entries.
//
// Differs from Kafka, for which a missing file always means that no transaction was aborted.
func (s *Segment) readAborted(path string, filed int) ([]index.AbortedTxn, error) {
	content, err := vfs.ReadFile(s.cfg.Files.fs, path)
	missing := errors.Is(err, fs.ErrNotExist)
	if err != nil && !missing {
		return nil, err
	}

	entries, err := index.ParseTxns(s.base, content)
	if err != nil {
		return nil, &BadIndexError{Path: path, Err: err}
	}
	if len(entries) < filed || (missing && s.cfg.needsTxnIndex(s.base)) {
		return nil, &BadIndexError{Path: path, Err: errTxnIndexLost}
	}
	return entries, nil
}

// AddAborted adds an entry to the transaction index of an active segment.
func (s *Segment) AddAborted(t index.AbortedTxn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.setAbortedLocked(append(s.txns.entries, t))
}

// SetAborted replaces the transaction index, when it was rebuilt.
func (s *Segment) SetAborted(entries []index.AbortedTxn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.setAbortedLocked(slices.Clip(entries))
	s.txns.inMemory = true
	s.txns.changes++
}

// HasAbortedInMemory tells whether the next writing of the indexes makes a transaction index with entries.
func (s *Segment) HasAbortedInMemory() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.txns.entries) > 0
}

// WriteAborted durably replaces the transaction index, if it is in memory. It is for segments that recovery may no longer read:
// there an empty or short file would pass for the whole index, and aborted records for committed ones.
func (s *Segment) WriteAborted() error {
	s.wmu.Lock()
	defer s.wmu.Unlock()
	return s.writeAbortedLocked(func(content []byte) error {
		if err := s.replaceIndex(TxnSuffix, content); err != nil {
			return err
		}
		return s.cfg.Files.fs.SyncDir(filepath.Dir(s.Path(TxnSuffix)))
	})
}

func (s *Segment) writeAbortedLocked(write func(content []byte) error) error {
	x, _ := s.txnIndexNow()
	if !x.inMemory {
		return nil
	}
	s.mu.Lock()
	s.txns.filed = len(x.entries)
	s.mu.Unlock()

	if len(x.entries) == 0 && !s.cfg.needsTxnIndex(s.base) {
		err := s.cfg.Files.fs.Remove(s.Path(TxnSuffix))
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	}

	var content []byte
	for _, e := range x.entries {
		content = index.AppendTxn(content, e)
	}
	return write(content)
}
