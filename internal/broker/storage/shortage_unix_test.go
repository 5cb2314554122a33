// SPDX-License-Identifier: Apache-2.0

//go:build unix

package storage

import (
	"errors"
	"syscall"
	"testing"

	"gregor/internal/base/descriptors"
	"gregor/internal/base/vfs"
)

// The test does not run in parallel, because the limit is that of the process.
func TestMoreBusyLogsThanDescriptors(t *testing.T) {
	const limit, logs = 128, 200
	var usual syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &usual); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: limit, Max: usual.Max}); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &usual); err != nil {
			t.Error(err)
		}
		descriptors.Read()
	}()
	d := openTestDir(t, vfs.OS(), t.TempDir(), Events{})
	defer d.Abandon()
	for i := range int32(logs) {
		l, err := d.Open(Name{"t", i}, testID, LogConfig{Create: true}.WithDefaults())
		if err != nil {
			t.Fatal(err)
		}
		appendAt(t, l, simNow, 1)
		if open := d.OpenFiles(); open > limit/2 {
			t.Fatalf("%d files are open with %d logs, want at most half of the limit of %d", open, i+1, limit)
		}
	}
	if err := errors.Join(d.Err(), d.Close()); err != nil {
		t.Error(err)
	}
}
