// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestSameFile(t *testing.T) {
	t.Parallel()
	fsys, dir := OS(), t.TempDir()
	name, other := filepath.Join(dir, "a"), filepath.Join(dir, "b")
	for _, p := range []string{name, other} {
		if err := os.WriteFile(p, []byte("x"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	stat := func() fs.FileInfo {
		t.Helper()
		fi, err := fsys.Stat(name)
		if err != nil {
			t.Fatal(err)
		}
		return fi
	}
	was := stat()
	if err := os.WriteFile(name, []byte("longer"), 0o644); err != nil {
		t.Fatal(err)
	}
	if !SameFile(was, stat()) {
		t.Error("a file that was written to is another")
	}
	if err := fsys.Rename(other, name); err != nil {
		t.Fatal(err)
	}
	if SameFile(was, stat()) {
		t.Error("another file of that name is the same")
	}
}

func TestIsSystem(t *testing.T) {
	t.Parallel()
	for _, fsys := range []FS{OS(), NewMem()} {
		missing := filepath.Join(t.TempDir(), "missing")
		if err := fsys.Rename(missing, missing+"2"); !IsSystem(err) || !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("rename: %v", err)
		}
		if _, err := fsys.Open(missing); !IsSystem(err) {
			t.Errorf("open: %v", err)
		}
	}
	if IsSystem(errors.New("storage: closed")) {
		t.Error("an error of nobody's")
	}
}

func TestWritable(t *testing.T) {
	t.Parallel()
	f := NewFaulty(NewMem())
	f.Limit(5000)
	if u, err := Writable(f, "/"); err != nil || u.Free != 5000 {
		t.Errorf("under a limit: %+v, %v", u, err)
	}
	dir := t.TempDir()
	plain, err := OS().Usage(dir)
	if err != nil {
		t.Fatal(err)
	}
	// Other processes write to this disk, so the free space is only approximate.
	if u, err := Writable(OS(), dir); err != nil || u.Total != plain.Total || u.Free > u.Total || u.Free < plain.Free/2 {
		t.Errorf("%+v, %v; without the reserve %+v", u, err, plain)
	}
}
