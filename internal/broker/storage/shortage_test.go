// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
)

// The life of a log is run once for each of its calls of the file system, of which that one fails.
func TestShortageIsNoFailedDisk(t *testing.T) {
	t.Parallel()
	const opens = vfs.OpCreate | vfs.OpOpen | vfs.OpList
	for shortage, ops := range map[error]vfs.Op{
		syscall.EMFILE: opens | vfs.OpSyncDir,
		syscall.ENFILE: opens | vfs.OpSyncDir,
		syscall.ENOMEM: opens | vfs.OpRead | vfs.OpWrite | vfs.OpTruncate | vfs.OpRename | vfs.OpRemove | vfs.OpMkdir,
	} {
		for call, failed := int64(1), true; failed; call++ {
			var reports atomic.Int32
			disk := vfs.NewFaulty(vfs.NewMem())
			d := openTestDir(t, disk, "/data", Events{Shortage: func(string, error) { reports.Add(1) }})
			var hit atomic.Bool
			disk.Add(vfs.Rule{Ops: ops, From: call, Times: 1, Err: shortage, Partial: true, Before: func(vfs.Call) { hit.Store(true) }})
			if err := errors.Join(writeAndRoll(t, d), d.Close()); err != nil {
				t.Fatalf("%v at call %d: %v", shortage, call, err)
			}
			failed = hit.Load()
			if failed != (reports.Load() == 1) {
				t.Fatalf("%v at call %d: %d reports, want one for a failure", shortage, call, reports.Load())
			}
		}
	}
}

func writeAndRoll(t *testing.T, d *Dir) error {
	l, err := d.Open(Name{"t", 0}, testID, LogConfig{Create: true, Durable: true}.WithDefaults())
	if err != nil {
		return err
	}
	for range 2 {
		if _, err := l.Append(testBatch(3, simNow, 100), Append{}); err != nil {
			return err
		}
		if err := errors.Join(l.Roll(), l.Flush()); err != nil {
			return err
		}
	}
	if records := readAll(t, l, 0, l.End()); records != 6 {
		t.Errorf("%d records were read, want 6", records)
	}
	return nil
}

func TestSyncWithoutMemoryFailsTheDirectory(t *testing.T) {
	t.Parallel()
	disk := vfs.NewFaulty(vfs.NewMem())
	d, l := openOne(t, disk, LogConfig{Durable: true}.WithDefaults())
	defer d.Abandon()
	disk.Add(vfs.Rule{Ops: vfs.OpSync | vfs.OpSyncFS, Times: 1, Err: syscall.ENOMEM})
	appendAt(t, l, simNow, 1)
	if err := l.Flush(); !errors.Is(err, ErrDirFailed) {
		t.Errorf("the flush returned %v, want ErrDirFailed", err)
	}
}

func TestShortageIsAwaitedUntilTheStop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		disk, stopping := vfs.NewFaulty(vfs.NewMem()), make(chan struct{})
		disk.Add(vfs.Rule{Ops: vfs.OpCreate, Err: syscall.EMFILE})
		reports := 0
		shortage := &Shortage{Stopping: stopping, Report: func(error) { reports++ }}
		began := time.Now()
		time.AfterFunc(100*time.Second, func() { close(stopping) })
		_, err := shortage.FS(disk).Create("/file")
		if waited := time.Since(began).Round(time.Second); !errors.Is(err, syscall.EMFILE) || waited != 100*time.Second || reports != 4 {
			t.Errorf("error %v after %v and %d reports, want EMFILE after 100 s and 4", err, waited, reports)
		}
	})
}
