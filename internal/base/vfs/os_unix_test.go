// SPDX-License-Identifier: Apache-2.0

//go:build unix

package vfs

import (
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// A child process has copies of all descriptors between its fork and its exec.
func TestALockEndsAlthoughItsDescriptorHasACopy(t *testing.T) {
	path := filepath.Join(t.TempDir(), ".lock")
	first, err := lock(path)
	if err != nil {
		t.Fatal(err)
	}
	copied, err := unix.Dup(int(first.Fd()))
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(copied)
	if err := unlock(first); err != nil {
		t.Fatal(err)
	}
	second, err := lock(path)
	if err != nil {
		t.Fatalf("the second lock: %v, want none", err)
	}
	if err := unlock(second); err != nil {
		t.Fatal(err)
	}
}
