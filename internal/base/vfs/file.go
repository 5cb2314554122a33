// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
)

func writeFileAtomic(fsys FS, name string, write func(io.WriterAt) error) error {
	tmp := name + ".tmp"
	if err := fsys.Remove(tmp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove stale %s: %w", tmp, err)
	}
	f, err := fsys.Create(tmp)
	if err != nil {
		return err
	}
	err = write(f)
	if err == nil {
		err = f.Sync()
		var path *fs.PathError
		if errors.As(err, &path) {
			path.Op = "write" // a repeated call writes everything again, so IsNoSpace may be true
		}
	}
	err = cmp.Or(err, f.Close())
	if err == nil {
		err = fsys.Rename(tmp, name)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return fsys.SyncDir(filepath.Dir(name))
}

func readFile(fsys FS, name string) ([]byte, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	b := make([]byte, size)
	n, err := f.ReadAt(b, 0)
	if err != nil && !(errors.Is(err, io.EOF) && int64(n) == size) {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return b, nil
}

// syncs runs one sync of an open file at a time, and none after one has failed. The system
// reports a failed write-back once for each open file: of two concurrent syncs, one would
// succeed without the data being durable.
type syncs struct {
	turn chan struct{} // capacity 1; not a mutex, because syncs may wait in a synctest bubble
	err  error         // guarded by turn
}

func newSyncs() *syncs { return &syncs{turn: make(chan struct{}, 1)} }

func (s *syncs) do(sync func() error) error {
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	if s.err == nil {
		s.err = sync()
	}
	return s.err
}
