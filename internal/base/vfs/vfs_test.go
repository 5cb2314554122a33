// SPDX-License-Identifier: Apache-2.0

package vfs

// Goal: the three file systems behave the same. Method: the same operations on each, chosen
// by hand and at random.

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func each(t *testing.T, f func(t *testing.T, fsys FS, root string)) {
	t.Run("os", func(t *testing.T) { t.Parallel(); f(t, OS(), t.TempDir()) })
	t.Run("mem", func(t *testing.T) { t.Parallel(); f(t, NewMem(), ".") })
	t.Run("faulty", func(t *testing.T) { t.Parallel(); f(t, NewFaulty(NewMem()), "/") })
}

func TestFiles(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, fsys FS, root string) {
		name := filepath.Join(root, "a")
		f := assert.Must(fsys.Create(name))
		if _, err := fsys.Create(name); !errors.Is(err, fs.ErrExist) {
			t.Fatalf("create twice: %v", err)
		}
		assert.Must(f.WriteAt([]byte("world"), 6))
		assert.Must(f.WriteAt([]byte("hello"), 0))
		assert.NoError(t, f.Preallocate(0, 1<<16))
		assert.NoError(t, f.Datasync())
		assert.NoError(t, f.Sync())
		f.DropCache(0, 11)
		if n := assert.Must(f.Size()); n != 11 {
			t.Fatalf("size %d", n)
		}
		b := make([]byte, 20)
		if n, err := f.ReadAt(b, 0); n != 11 || err != io.EOF || string(b[:n]) != "hello\x00world" {
			t.Fatalf("%q %v", b[:n], err)
		}
		if n, err := f.ReadAt(b[:5], 6); n != 5 || err != nil {
			t.Fatal(n, err)
		}
		assert.NoError(t, f.Truncate(3))
		assert.NoError(t, f.Truncate(5))
		if got := assert.Must(ReadFile(fsys, name)); string(got) != "hel\x00\x00" {
			t.Fatalf("%q", got)
		}
		assert.NoError(t, fsys.Rename(name, filepath.Join(root, "b")))
		assert.Must(f.WriteAt([]byte("H"), 0)) // still the same file
		r := assert.Must(fsys.Open(filepath.Join(root, "b")))
		if _, err := r.WriteAt([]byte("x"), 0); err == nil {
			t.Fatal("written through a file opened for reading")
		}
		assert.NoError(t, fsys.Remove(filepath.Join(root, "b")))
		if _, err := r.ReadAt(b[:1], 0); err != nil || b[0] != 'H' {
			t.Fatalf("removed while open: %q %v", b[:1], err)
		}
		assert.NoError(t, r.Close())
		if _, err := r.ReadAt(b[:1], 0); !errors.Is(err, fs.ErrClosed) {
			t.Fatal(err)
		}
		assert.NoError(t, f.Close())
		for what, err := range map[string]error{
			"remove": fsys.Remove(name), "open": second(fsys.Open(name)), "stat": second(fsys.Stat(name)),
			"rename": fsys.Rename(name, name+"2"), "list": second(fsys.List(name)), "syncdir": fsys.SyncDir(name),
			"create": second(fsys.Create(filepath.Join(name, "x"))),
		} {
			if !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("%s of what is not there: %v", what, err)
			}
		}
		assert.NoError(t, fsys.RemoveAll(name))
	})
}

func second[T any](_ T, err error) error { return err }

func TestDirectories(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, fsys FS, root string) {
		dir := filepath.Join(root, "d", "e")
		assert.NoError(t, fsys.MkdirAll(dir))
		assert.NoError(t, fsys.MkdirAll(dir))
		assert.NoError(t, WriteFileAtomic(fsys, filepath.Join(dir, "two"), []byte("22")))
		assert.NoError(t, WriteFileAtomic(fsys, filepath.Join(dir, "one"), []byte("1")))
		assert.NoError(t, WriteFileAtomic(fsys, filepath.Join(dir, "one"), []byte("111")))
		assert.NoError(t, fsys.MkdirAll(filepath.Join(dir, "sub")))
		got := ""
		for _, e := range assert.Must(fsys.List(dir)) {
			info := assert.Must(e.Info())
			got += e.Name()
			if e.IsDir() {
				got += "/ "
			} else {
				got += fmt.Sprintf("=%d ", info.Size())
			}
		}
		if got != "one=3 sub/ two=2 " {
			t.Fatal(got)
		}
		if err := fsys.Remove(dir); err == nil {
			t.Fatal("removed a directory that is not empty")
		}
		assert.NoError(t, fsys.Rename(dir, filepath.Join(root, "moved")))
		if got := assert.Must(ReadFile(fsys, filepath.Join(root, "moved", "two"))); string(got) != "22" {
			t.Fatalf("%q", got)
		}
		assert.NoError(t, fsys.SyncDir(root))
		if err := fsys.SyncFS(root); err != nil && !errors.Is(err, ErrUnsupported) {
			t.Fatal(err)
		}
		assert.NoError(t, fsys.RemoveAll(filepath.Join(root, "moved")))
		if left := assert.Must(fsys.List(root)); len(left) != 1 {
			t.Fatal(left)
		}
		u := assert.Must(fsys.Usage(root))
		if u.Total <= 0 || u.Free <= 0 || u.Free > u.Total {
			t.Fatalf("%+v", u)
		}
	})
}

func TestLock(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, fsys FS, root string) {
		name := filepath.Join(root, ".lock")
		l := assert.Must(fsys.Lock(name))
		if _, err := fsys.Lock(name); !errors.Is(err, ErrLocked) {
			t.Fatal(err)
		}
		assert.NoError(t, l.Close())
		assert.NoError(t, assert.Must(fsys.Lock(name)).Close())
	})
}

// tree returns all names and contents below root.
func tree(fsys FS, root string) string {
	var b bytes.Buffer
	var walk func(dir, shown string)
	walk = func(dir, shown string) {
		for _, e := range assert.Must(fsys.List(dir)) {
			name, show := filepath.Join(dir, e.Name()), shown+"/"+e.Name()
			if e.IsDir() {
				fmt.Fprintf(&b, "%s/\n", show)
				walk(name, show)
			} else {
				fmt.Fprintf(&b, "%s %x\n", show, assert.Must(ReadFile(fsys, name)))
			}
		}
	}
	walk(root, "")
	return b.String()
}

// class returns the kind of an error, which programs may check.
func class(err error) string {
	switch {
	case err == nil:
		return "ok"
	case errors.Is(err, fs.ErrNotExist):
		return "not exist"
	case errors.Is(err, fs.ErrExist):
		return "exist"
	}
	return "other"
}

// step does a random operation on a file system with a few names.
func step(fsys FS, root string, rng *rand.Rand) string {
	name := func() string {
		n := root
		for range 1 + rng.IntN(2) {
			n = filepath.Join(n, string(rune('a'+rng.IntN(3))))
		}
		return n
	}
	withFile := func(n string, act func(File) error) string {
		f, err := fsys.OpenRW(n)
		if err != nil {
			return class(err)
		}
		defer func() { _ = f.Close() }()
		return class(act(f))
	}
	n, off, data := name(), rng.Int64N(2000), make([]byte, rng.IntN(1500))
	for i := range data {
		data[i] = byte(rng.Uint32())
	}
	switch rng.IntN(13) {
	case 0:
		f, err := fsys.Create(n)
		if err != nil {
			return "create " + class(err)
		}
		return "create " + class(f.Close())
	case 1:
		return "mkdir " + class(fsys.MkdirAll(n))
	case 2:
		return "remove " + class(fsys.Remove(n))
	case 3:
		return "rename " + class(fsys.Rename(n, name()))
	case 4:
		if rng.IntN(5) == 0 {
			return "removeall " + class(fsys.RemoveAll(n))
		}
	case 5:
		return "truncate " + withFile(n, func(f File) error { return f.Truncate(off) })
	case 6:
		return "sync " + withFile(n, File.Sync)
	case 7:
		return "syncdir " + class(fsys.SyncDir(filepath.Dir(n)))
	case 8:
		return "syncfs " + class(fsys.SyncFS(filepath.Dir(n)))
	}
	return "write " + withFile(n, func(f File) error { return second(f.WriteAt(data, off)) })
}

func TestSimMemSeesWhatTheSystemSees(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 10, 20) {
		mem, dir := NewMem(), t.TempDir()
		a, b := rand.New(rand.NewPCG(seed, 0)), rand.New(rand.NewPCG(seed, 0))
		for i := range 120 {
			x, y := step(mem, ".", a), step(OS(), dir, b)
			if x != y && !systemsVary(x, y) {
				t.Fatalf("seed %d step %d: mem %q, system %q", seed, i, x, y)
			}
		}
		if x, y := tree(mem, "."), tree(OS(), dir); x != y {
			t.Fatalf("seed %d: mem\n%s\nsystem\n%s", seed, x, y)
		}
		sum := treeSize(mem, ".")
		if u := assert.Must(mem.Usage(".")); u.Total-u.Free != sum {
			t.Fatalf("seed %d: %d bytes used, usage says %d", seed, sum, u.Total-u.Free)
		}
	}
}

// systemsVary returns whether operating systems differ in the result of an operation: in the
// error of an invalid rename of a directory, in SyncDir of a regular file, and in SyncFS.
func systemsVary(x, y string) bool {
	op, _, _ := strings.Cut(x, " ")
	return op == "syncdir" || op == "syncfs" || (op == "rename" && x != "rename ok" && y != "rename ok")
}

func TestIsNoSpace(t *testing.T) {
	t.Parallel()
	if !IsNoSpace(fmt.Errorf("append: %w", &fs.PathError{Err: syscall.ENOSPC})) || IsNoSpace(syscall.EIO) || IsNoSpace(nil) {
		t.Fatal("wrong")
	}
	// A failed sync loses its writes: it cannot be repeated.
	f := NewFaulty(NewMem())
	h := assert.Must(f.Create("a"))
	f.Add(Rule{Ops: OpSync | OpSyncFS | OpSyncDir, Err: syscall.ENOSPC})
	for _, err := range []error{h.Sync(), h.Datasync(), f.SyncFS("."), f.SyncDir(".")} {
		if !errors.Is(err, syscall.ENOSPC) || IsNoSpace(err) {
			t.Errorf("%v: %v", err, IsNoSpace(err))
		}
	}
	// WriteFileAtomic can be repeated, because it writes the whole file again.
	if err := WriteFileAtomic(f, "b", nil); !IsNoSpace(err) {
		t.Errorf("%v", err)
	}
}

// TestFailedSync: writes whose sync failed are visible until DropCache, and no later sync
// makes them durable.
func TestFailedSync(t *testing.T) {
	t.Parallel()
	for _, whole := range []bool{true, false} {
		mem := NewMem()
		f := NewFaulty(mem)
		h := assert.Must(f.Create("a"))
		assert.Must(h.WriteAt([]byte("one"), 0))
		assert.NoError(t, f.SyncFS("."))
		assert.Must(h.WriteAt([]byte("two"), 3))
		lift := f.Add(Rule{Ops: OpSync | OpSyncFS, Err: syscall.EIO, Times: 1})
		sync := h.Datasync
		if whole {
			sync = func() error { return f.SyncFS(".") }
		}
		if err := sync(); !errors.Is(err, syscall.EIO) {
			t.Fatal(err)
		}
		lift()
		if sync() == nil && !whole {
			t.Error("a sync passed after one of the same open file had failed")
		}
		h = assert.Must(f.OpenRW("a"))
		assert.Must(h.WriteAt([]byte("x"), 6))
		assert.NoError(t, h.Sync())
		if got := string(assert.Must(ReadFile(f, "a"))); got != "onetwox" {
			t.Errorf("in memory: %q", got)
		}
		const want = "one\x00\x00\x00x"
		for seed := range uint64(20) {
			if got := string(assert.Must(ReadFile(mem.CrashClone(seeded(seed)), "a"))); got != want {
				t.Fatalf("after a power cut: %q", got)
			}
		}
		h.DropCache(0, 0)
		if got := string(assert.Must(ReadFile(f, "a"))); got != want {
			t.Errorf("dropped from memory: %q", got)
		}
		if u := assert.Must(mem.Usage(".")); u.Total-u.Free != int64(len(want)) {
			t.Errorf("usage %+v", u)
		}
	}
}
