// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
)

// If another process removes files from an open directory, it goes offline, whether or not anything
// is written.
func TestMissingFileFailsDirectory(t *testing.T) {
	t.Parallel()
	cases := []string{
		"/data",
		"/data/meta.properties",
		"/data/t-0",
		"/data/t-0/00000000000000000000.log",
		"/data/t-0/00000000000000000003.log",
	}
	for _, path := range cases {
		for _, grows := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				mem := vfs.NewMem()
				told := make(chan error, 1)
				d := openTestDir(t, mem, "/data", Events{DirFailed: func(_ string, err error) { told <- err }})
				defer d.Abandon()
				l, err := d.Open(Name{"t", 0}, testID, LogConfig{Create: true, Durable: true, SegmentBytes: 600}.WithDefaults())
				if err != nil {
					t.Fatal(err)
				}
				appendAt(t, l, simNow, 1)
				for l.SegmentCount() < 2 {
					appendAt(t, l, simNow, 1)
				}
				time.Sleep(10 * time.Second)
				if err := d.Err(); err != nil {
					t.Fatalf("offline for no reason: %v", err)
				}
				if _, err := mem.Stat(path); err != nil {
					t.Fatal(err)
				}
				if err := mem.RemoveAll(path); err != nil {
					t.Fatal(err)
				}
				if grows {
					// Written to the deleted file, or refused.
					if _, err := l.Append(testBatch(1, simNow, 10), Append{}); err != nil && !errors.Is(err, ErrDirFailed) {
						t.Errorf("%s is gone: %v", path, err)
					}
				}
				// One of several segments that do not grow is checked each second.
				time.Sleep(30 * time.Second)
				if err := d.Err(); !errors.Is(err, ErrDirFailed) || !strings.Contains((<-told).Error(), "removed") {
					t.Errorf("%s is gone, grows %v: %v", path, grows, err)
				}
			})
		}
	}
}

// Files that the directory itself removes and renames are not reported as missing: a log is checked
// all the time while it is truncated, retained, cleaned, moved and deleted.
func TestOwnDeletionsDoNotFailDirectory(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	d := openTestDir(t, mem, "/data", Events{})
	other := openTestDir(t, mem, "/other", Events{})
	defer d.Abandon()
	defer other.Abandon()
	stop := make(chan struct{})
	var looking sync.WaitGroup
	looks := 0
	looking.Go(func() {
		for {
			select {
			case <-stop:
				return
			default:
			}
			for _, x := range []*Dir{d, other} {
				for _, l := range x.openLogs() {
					x.failIfMissing(l)
					looks++
				}
			}
		}
	})
	name := Name{"t", 0}
	c := LogConfig{Create: true, SegmentBytes: 600, Compact: true, FileDeleteDelay: -1}.WithDefaults()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Error(err)
		}
	}
	for range 50 {
		l, err := d.Open(name, testID, c)
		if err != nil {
			t.Fatal(err)
		}
		for range 12 {
			appendAt(t, l, simNow, 1)
		}
		must(l.Flush())
		l.SetHighWatermark(12)
		d.sealAll()
		must(compactSome(l))
		must(l.IncrementStart(6))
		_, err = l.Retain(steady.At(time.UnixMilli(simNow)))
		must(err)
		must(l.TruncateTo(9))
		must(l.TruncateFully(20))
		next, err := other.OpenFuture(name, testID, c)
		if err != nil {
			t.Fatal(err)
		}
		must(next.TruncateFully(20))
		must(next.Promote(l))
		must(d.Delete(name))
		must(other.Delete(name))
	}
	close(stop)
	looking.Wait()
	if d.Err() != nil || other.Err() != nil || looks < 100 {
		t.Errorf("after %d looks: %v, %v", looks, d.Err(), other.Err())
	}
}

// Another directory at the same path is not the one whose files are open.
func TestReplacedDirectoryFails(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "data")
	d := openTestDir(t, vfs.OS(), path, Events{})
	defer d.Abandon()
	if err := d.pathChanged(); err != nil {
		t.Fatal(err)
	}
	// A file that was written again does not make it another directory.
	meta := filepath.Join(path, metaPropertiesName)
	b, err := os.ReadFile(meta)
	if err != nil {
		t.Fatal(err)
	}
	if err := vfs.WriteFileAtomic(vfs.OS(), meta, b); err != nil {
		t.Fatal(err)
	}
	if err := d.pathChanged(); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(path, path+"-old"); err != nil {
		t.Fatal(err)
	}
	if err := d.pathChanged(); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("renamed: %v", err)
	}
	if err := os.CopyFS(path, os.DirFS(path+"-old")); err != nil {
		t.Fatal(err)
	}
	if err := d.pathChanged(); err == nil {
		t.Error("a copy is taken for the directory")
	}
}

// Callers get an error of this package for every error of the disk.
func TestDiskErrorsBecomeStorageErrors(t *testing.T) {
	t.Parallel()
	for _, fault := range []error{syscall.EIO, syscall.EROFS, syscall.ENOENT, syscall.ESTALE, syscall.ENOTDIR, io.EOF} {
		for name, call := range map[string]func(*Log) error{
			"append": func(l *Log) error { _, err := l.Append(testBatch(1, simNow, 10), Append{}); return err },
			"roll":   func(l *Log) error { return l.Roll() },
			"read": func(l *Log) error {
				l.dir.files.CloseAll()
				s, err := l.Read(0, 1, 1000, true)
				if err == nil && s.Release != nil {
					s.Release()
				}
				return err
			},
			"search": func(l *Log) error {
				l.dir.files.CloseAll()
				_, _, err := l.MaxTimestamp()
				return err
			},
			"truncate": func(l *Log) error { return l.TruncateFully(0) },
		} {
			f := vfs.NewFaulty(vfs.NewMem())
			d, l := openOne(t, f, LogConfig{SegmentBytes: 10_000}.WithDefaults())
			appendAt(t, l, simNow, 2)
			f.Add(vfs.Rule{Path: "*.log", Err: fault})
			if err := call(l); err != nil && !errors.Is(err, ErrDirFailed) {
				t.Errorf("%s, %v: %v", name, fault, err)
			}
			d.Abandon()
		}
	}
	// os.Rename wraps in a type of its own.
	d, l := openOne(t, vfs.NewFaulty(vfs.NewMem()), LogConfig{}.WithDefaults())
	defer d.Abandon()
	linkErr := &os.LinkError{Op: "rename", Old: "a", New: "b", Err: syscall.EROFS}
	if err := l.ioError(linkErr); !errors.Is(err, ErrDirFailed) || d.Err() == nil {
		t.Errorf("a rename: %v", err)
	}
}

// Deleting a topic whose directory was removed by another process is no error.
func TestDeleteRemovedLog(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	d, l := openOne(t, mem, LogConfig{}.WithDefaults())
	defer d.Abandon()
	if err := mem.RemoveAll(l.dirPath()); err != nil {
		t.Fatal(err)
	}
	if err := d.Delete(l.Name()); err != nil || d.Err() != nil {
		t.Error(err, d.Err())
	}
}
