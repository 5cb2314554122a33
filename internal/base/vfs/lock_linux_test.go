// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestALockExcludesKafkaAndEarlierReleases(t *testing.T) {
	for name, take := range map[string]func(fd uintptr) error{
		"Kafka":                func(fd uintptr) error { return unix.FcntlFlock(fd, unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}) },
		"a program with flock": func(fd uintptr) error { return unix.Flock(int(fd), unix.LOCK_EX|unix.LOCK_NB) },
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), ".lock")
			own, err := OS().Lock(path)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := ReadFile(OS(), path); err != nil { // Closing another descriptor must not end the lock.
				t.Fatal(err)
			}
			other, err := os.OpenFile(path, os.O_RDWR, 0)
			if err != nil {
				t.Fatal(err)
			}
			defer other.Close()

			if take(other.Fd()) == nil {
				t.Error("the other program got its lock beside ours")
			}
			if err := own.Close(); err != nil {
				t.Fatal(err)
			}
			if err := take(other.Fd()); err != nil {
				t.Fatalf("the other program's lock after the end of ours: %v, want no error", err)
			}
			if _, err := OS().Lock(path); !errors.Is(err, ErrLocked) {
				t.Errorf("our lock beside that of the other program: %v, want %v", err, ErrLocked)
			}
		})
	}
}
