// SPDX-License-Identifier: Apache-2.0

//go:build unix

package vfs

import (
	"path/filepath"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// linked makes a file dir/kafka, and a durable link to it at dir/log/own.
func linked(t *testing.T, fsys FS, dir string) (kafkas, own string) {
	kafkas, own = filepath.Join(dir, "kafka"), filepath.Join(dir, "log", "own")
	assert.NoError(t, fsys.MkdirAll(filepath.Dir(own)))
	assert.NoError(t, WriteFileAtomic(fsys, kafkas, []byte("0123456789")))
	assert.NoError(t, fsys.Link(kafkas, own))
	assert.NoError(t, fsys.SyncDir(filepath.Dir(own)))
	return kafkas, own
}

func textOf(fsys FS, name string) string { return string(assert.Must(ReadFile(fsys, name))) }

func TestALinkedFileIsCopiedBeforeItsFirstChange(t *testing.T) {
	write := func(text string, at int64) func(File) error {
		return func(f File) error { _, err := f.WriteAt([]byte(text), at); return err }
	}
	for name, c := range map[string]struct {
		change func(File) error
		want   string
	}{
		"a write":             {write("ab", 2), "01ab456789"},
		"an append":           {write("9x", 9), "0123456789x"},
		"a truncation":        {func(f File) error { return f.Truncate(4) }, "0123"},
		"the same bytes":      {write("23", 2), "0123456789"},
		"the same size":       {func(f File) error { return f.Truncate(10) }, "0123456789"},
		"an allocation ahead": {func(f File) error { return f.Preallocate(10, 4096) }, "0123456789"},
	} {
		for dir, below := range map[string]FS{t.TempDir(): OS(), "/": NewMem()} {
			kafkas, own := linked(t, below, dir)
			fsys := CopyOnWrite(below)
			reader, writer := assert.Must(fsys.OpenRW(own)), assert.Must(fsys.OpenRW(own))
			assert.NoError(t, fsys.Rename(filepath.Dir(own), filepath.Join(dir, "moved")))
			own = filepath.Join(dir, "moved", "own")

			assert.NoError(t, c.change(writer))
			assert.NoError(t, writer.Close())
			seen := make([]byte, 20)
			n, _ := reader.ReadAt(seen, 0)
			assert.NoError(t, reader.Close())

			assert.Equal(t, name+": the other link", textOf(below, kafkas), "0123456789")
			assert.Equal(t, name+": the own link", textOf(below, own), c.want)
			assert.Equal(t, name+": what an earlier handle reads", string(seen[:n]), c.want)
			assert.Equal(t, name+": still linked", IsLinked(assert.Must(below.Stat(own))), c.want == "0123456789")
		}
	}
}

func TestAWriteToARemovedLinkBringsNoFileBack(t *testing.T) {
	mem := NewMem()
	kafkas, own := linked(t, mem, "/")
	fsys := CopyOnWrite(mem)
	f := assert.Must(fsys.OpenRW(own))
	assert.NoError(t, fsys.Remove(own))

	if _, err := f.WriteAt([]byte("x"), 0); err == nil {
		t.Error("the write succeeded, want an error")
	}
	assert.Equal(t, "files of the log", len(assert.Must(mem.List("/log"))), 0)
	assert.Equal(t, "the other link", textOf(mem, kafkas), "0123456789")
}

func TestAPowerCutDuringTheCopyLeavesAWholeFile(t *testing.T) {
	random := seeds.Random(t)
	mem := NewMem()
	kafkas, own := linked(t, mem, "/")
	faulty := NewFaulty(mem)
	cut := func(allowed ...string) {
		for range 20 {
			after := mem.CrashClone(random.Int64N)
			assert.Equal(t, "the other link", textOf(after, kafkas), "0123456789")
			got := textOf(after, own)
			if got != allowed[0] && got != allowed[len(allowed)-1] {
				t.Fatalf("the own link has %q, want one of %q", got, allowed)
			}
			assert.Equal(t, "linked", IsLinked(assert.Must(after.Stat(own))), got == "0123456789")
		}
	}
	faulty.Trace(func(Call) { cut("0123456789", "0123") })

	f := assert.Must(CopyOnWrite(faulty).OpenRW(own))
	assert.NoError(t, f.Truncate(4))
	assert.NoError(t, f.Sync())
	cut("0123")
}
