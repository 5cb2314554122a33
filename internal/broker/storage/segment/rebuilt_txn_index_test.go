// SPDX-License-Identifier: Apache-2.0

package segment

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/index"
	"gregor/internal/testing/assert"
)

// interruptedDisk calls before ahead of each write to a new transaction index. An error of it refuses the write.
type interruptedDisk struct {
	vfs.FS
	before func() error
}

func (d *interruptedDisk) Create(name string) (vfs.File, error) {
	file, err := d.FS.Create(name)
	if err != nil || !strings.Contains(name, TxnSuffix) {
		return file, err
	}
	return interruptedFile{File: file, before: d.before}, nil
}

type interruptedFile struct {
	vfs.File
	before func() error
}

func (f interruptedFile) WriteAt(b []byte, at int64) (int, error) {
	if err := f.before(); err != nil {
		return 0, err
	}
	return f.File.WriteAt(b, at)
}

// An empty or short file would say that the transactions were committed, so it must not exist. A missing one is rebuilt.
func TestAnInterruptedRebuildLeavesNoPartOfATransactionIndex(t *testing.T) {
	t.Parallel()
	entries := []index.AbortedTxn{{ProducerID: 7, FirstOffset: 100, LastOffset: 110, StableOffset: 111}}
	wantWholeOrNone := func(when string, disk vfs.FS, path string) {
		content, err := vfs.ReadFile(disk, path)
		if !errors.Is(err, fs.ErrNotExist) && len(content) != index.TxnEntrySize {
			t.Fatalf("%s: the index has %d bytes (%v), want no file or %d bytes", when, len(content), err, index.TxnEntrySize)
		}
	}

	for seed := range uint64(20) {
		mem, random := vfs.NewMem(), rand.New(rand.NewPCG(seed, 0))
		disk := &interruptedDisk{FS: mem}
		s := sealedOn(t, disk)
		path := s.Path(TxnSuffix)
		s.SetAborted(entries)

		errFull := errors.New("the disk is full")
		disk.before = func() error {
			wantWholeOrNone("after a kill", mem, path)
			wantWholeOrNone("after a power cut", mem.CrashClone(random.Int64N), path)
			return errFull
		}
		assert.Equal(t, "the write's error is returned", errors.Is(s.WriteAborted(), errFull), true)
		wantWholeOrNone("after a failed write", mem, path)

		disk.before = func() error { return nil }
		assert.NoError(t, s.WriteAborted())
		stored := assert.Must(index.ParseTxns(100, assert.Must(vfs.ReadFile(mem.CrashClone(random.Int64N), path))))
		if !slices.Equal(stored, entries) {
			t.Fatalf("seed %d: after the write and a power cut the index has %v, want %v", seed, stored, entries)
		}
	}
}
