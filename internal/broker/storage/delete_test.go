// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
)

// TestDelete: the log is renamed at once, removed later, and its name can be used again.
func TestDelete(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mem := vfs.NewMem()
		d, l := openOne(t, mem, LogConfig{Durable: true}.WithDefaults())
		appendAt(t, l, simNow, 2)
		s, err := l.Read(0, 2, 1000, true)
		if err != nil {
			t.Fatal(err)
		}
		if err := d.Delete(Name{"t", 0}); err != nil {
			t.Fatal(err)
		}
		if _, err := l.Append(testBatch(1, 1, 1), Append{}); !errors.Is(err, ErrClosed) {
			t.Fatal(err)
		}
		if n := d.Logs(); len(n) != 0 {
			t.Fatal(n)
		}
		l2, err := d.Open(Name{"t", 0}, [16]byte{7}, LogConfig{Create: true}.WithDefaults())
		if err != nil || l2.End() != 0 {
			t.Fatal(err)
		}
		b := make([]byte, s.N)
		if _, err := s.File.ReadAt(b, s.Off); err != nil {
			t.Fatal(err)
		}
		s.Release()
		dirs := func() (n int) {
			entries, err := mem.List("/data")
			if err != nil {
				t.Fatal(err)
			}
			for _, e := range entries {
				if e.IsDir() {
					n++
				}
			}
			return n
		}
		if n := dirs(); n != 2 {
			t.Fatalf("%d directories", n)
		}
		time.Sleep(61 * time.Second)
		synctest.Wait()
		if n := dirs(); n != 1 {
			t.Fatalf("%d directories after file.delete.delay.ms", n)
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
	})
}

// TestDeletedFilesAreClosed: the files of a deleted log are closed, so that the disk space is
// freed, and a new log with the same name does not use them.
func TestDeletedFilesAreClosed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mem := vfs.NewMem()
		d, l := openOne(t, mem, LogConfig{
			Durable: true, SegmentBytes: 1500, IndexInterval: 100, FileDeleteDelay: time.Second,
		}.WithDefaults())
		for range 30 {
			appendAt(t, l, simNow, 2)
		}
		if err := l.Flush(); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		s, err := l.Read(0, 2, 100, true) // of a sealed segment: its index is opened
		if err != nil {
			t.Fatal(err)
		}
		s.Release()
		if d.OpenFiles() == 0 {
			t.Fatal("nothing is open, so the test sees nothing")
		}
		if err := d.Delete(Name{"t", 0}); err != nil {
			t.Fatal(err)
		}
		for path := range d.files.Paths() {
			if !strings.Contains(path, deleteSuffix) {
				t.Errorf("%s is still open under its old name", path)
			}
		}
		time.Sleep(2 * time.Second)
		synctest.Wait()
		for path := range d.files.Paths() {
			t.Errorf("%s is still open", path)
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
	})
}
