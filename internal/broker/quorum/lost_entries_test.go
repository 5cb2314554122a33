// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
)

const metadataDir = "/d/__cluster_metadata-0"

// damages are ways in which a metadata directory goes bad. Those that cost
// something name the features that are gone at most, of f0 to f19.
var damages = []struct {
	name string
	make func(t *testing.T, fs *vfs.Mem)
	gone int
}{
	{"a flipped bit in a record", func(t *testing.T, fs *vfs.Mem) { flip(t, fs, segmentOf(t, fs), entryAt(t, fs, 10)+80) }, 1},
	{"a flipped bit in the header of a batch", func(t *testing.T, fs *vfs.Mem) { flip(t, fs, segmentOf(t, fs), entryAt(t, fs, 10)+30) }, 1},
	{"a flipped bit in the offset", func(t *testing.T, fs *vfs.Mem) { flip(t, fs, segmentOf(t, fs), entryAt(t, fs, 10)+7) }, 1},
	{"a flipped bit in the length", func(t *testing.T, fs *vfs.Mem) { flip(t, fs, segmentOf(t, fs), entryAt(t, fs, 10)+9) }, 1},
	{"a cut end", func(t *testing.T, fs *vfs.Mem) { resize(t, fs, segmentOf(t, fs), entryAt(t, fs, 15)+5) }, 10},
	{"a file of zeroes", func(t *testing.T, fs *vfs.Mem) { zero(t, fs, segmentOf(t, fs)) }, 20},
	{"a missing segment", func(t *testing.T, fs *vfs.Mem) { remove(t, fs, segmentOf(t, fs)) }, 20},
	{"a state file of zeroes", func(t *testing.T, fs *vfs.Mem) { zero(t, fs, filepath.Join(metadataDir, StateFile)) }, 0},
	{"a cut state file", func(t *testing.T, fs *vfs.Mem) { resize(t, fs, filepath.Join(metadataDir, StateFile), 100) }, 0},
	{"a missing state file", func(t *testing.T, fs *vfs.Mem) { remove(t, fs, filepath.Join(metadataDir, StateFile)) }, 0},
}

func segmentOf(t *testing.T, fs *vfs.Mem) string {
	t.Helper()
	entries, err := fs.List(metadataDir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), ".log") {
			return filepath.Join(metadataDir, e.Name())
		}
	}
	t.Fatal("no segment")
	return ""
}

// entryAt is where the batch of an index begins.
func entryAt(t *testing.T, fs *vfs.Mem, index uint64) int64 {
	t.Helper()
	b, err := vfs.ReadFile(fs, segmentOf(t, fs))
	if err != nil {
		t.Fatal(err)
	}
	for rest := b; ; {
		v, after, err := batch.Next(rest)
		if err != nil {
			t.Fatal(err)
		}
		e, err := decodeEntry(v)
		if err != nil {
			t.Fatal(err)
		}
		if e.GetIndex() == index {
			return int64(len(b) - len(rest))
		}
		rest = after
	}
}

func resize(t *testing.T, fs *vfs.Mem, path string, size int64) {
	t.Helper()
	f, err := fs.OpenRW(path)
	if err == nil {
		err = errors.Join(f.Truncate(size), f.Sync(), f.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
}

func zero(t *testing.T, fs *vfs.Mem, path string) {
	t.Helper()
	b, err := vfs.ReadFile(fs, path)
	if err == nil {
		err = vfs.WriteFileAtomic(fs, path, make([]byte, len(b)))
	}
	if err != nil {
		t.Fatal(err)
	}
}

func remove(t *testing.T, fs *vfs.Mem, path string) {
	t.Helper()
	if err := errors.Join(fs.Remove(path), fs.SyncDir(metadataDir)); err != nil {
		t.Fatal(err)
	}
}

// TestDamagedLog: each kind of damage is told as a loss, and never begins a
// cluster again; what still reads is salvaged, and a log made of that is gone on
// with.
func TestDamagedLog(t *testing.T) {
	t.Parallel()
	for _, clean := range []bool{true, false} {
		for _, c := range damages {
			t.Run(fmt.Sprintf("%s, clean stop %v", c.name, clean), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					d := &disk{fs: vfs.NewMem()}
					d.write(t, 20)
					d.stop(t, clean)
					c.make(t, d.fs)
					err := d.open(Config{})
					var lost *LostLogError
					if !errors.As(err, &lost) || lost.Dir != metadataDir || len(lost.Voters) != 1 {
						t.Fatalf("it opens with %v", err)
					}
					s, err := ReadSalvage(d.fs, metadataDir)
					if err != nil || (len(s.Damage) == 0 && c.name == damages[0].name) {
						t.Fatalf("%+v, %v", s, err)
					}
					name := storage.Name{Topic: "__cluster_metadata"}
					if _, err := d.dir.SetAside(name, [16]byte{15: 1}); err != nil {
						t.Fatal(err)
					}
					me := meta.UUID{7}
					if err := s.Restore(d.fs, metadataDir, Bootstrap{Node: 1, Directory: me, Voters: []Voter{{ID: 1}}}); err != nil {
						t.Fatal(err)
					}
					if err := d.dir.Close(); err != nil {
						t.Fatal(err)
					}
					d.as = me
					if err := d.open(Config{}); err != nil {
						t.Fatal(err)
					}
					if err := d.set("after"); err != nil {
						t.Fatal(err)
					}
					if gone := d.missing(20); gone > c.gone {
						t.Errorf("%d of 20 changes are gone, at most %d should be; %+v", gone, c.gone, s)
					}
					d.stop(t, clean)
					if err := d.open(Config{}); err != nil {
						t.Fatalf("the start after: %v", err)
					}
					if err := d.set("again"); err != nil {
						t.Fatal(err)
					}
					if d.node.Image().Feature("after") != 1 {
						t.Error("what was written after the repair is gone")
					}
					d.stop(t, true)
				})
			})
		}
	}
}

// write opens a node and makes changes f0 and on.
func (d *disk) write(t *testing.T, changes int) {
	t.Helper()
	if err := d.open(Config{}); err != nil {
		t.Fatal(err)
	}
	for i := range changes {
		if err := d.set(fmt.Sprint("f", i)); err != nil {
			t.Fatal(err)
		}
	}
}

func (d *disk) missing(of int) (gone int) {
	for i := range of {
		if d.node.Image().Feature(fmt.Sprint("f", i)) != 1 {
			gone++
		}
	}
	return gone
}

func (d *disk) stop(t *testing.T, clean bool) {
	t.Helper()
	if !clean {
		d.dir.Abandon()
	}
	_ = d.node.Close() // its log may have been taken from under it
	d.ctl.Close()
	if clean {
		if err := d.dir.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestDamageBeforeSnapshot: a snapshot holds what the damaged entries did, so
// the log begins there, and the node goes on as who it was.
func TestDamageBeforeSnapshot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := &disk{fs: vfs.NewMem()}
		d.write(t, 0)
		for i := range 25 {
			if err := d.set(fmt.Sprint("f", i)); err != nil {
				t.Fatal(err)
			}
			if i == 5 || i == 20 {
				d.snapshot()
			}
		}
		d.stop(t, true)
		flip(t, d.fs, segmentOf(t, d.fs), entryAt(t, d.fs, 10)+80)
		for life := range 2 {
			var warnings []error
			if err := d.open(Config{Events: Events{Warning: func(err error) { warnings = append(warnings, err) }}}); err != nil {
				t.Fatal(err)
			}
			if err := d.set(fmt.Sprint("life", life)); err != nil {
				t.Fatal(err)
			}
			if gone := d.missing(25); gone > 0 {
				t.Errorf("%d changes are gone", gone)
			}
			if told := len(warnings) == 1 && strings.Contains(warnings[0].Error(), "nothing is lost"); told != (life == 0) {
				t.Errorf("life %d was told %v", life, warnings)
			}
			d.stop(t, true)
		}
	})
}

// snapshot has one written, as SnapshotBytes would.
func (d *disk) snapshot() {
	done := make(chan struct{})
	_ = d.node.do(func() {
		d.node.core.bytes = 1 << 40
		_ = d.node.maybeSnapshot()
		close(done)
	})
	<-done
	synctest.Wait()
}

// TestDamagedSnapshots: the newest does not read, and the one before makes up for
// it; when neither does, what was before the log is lost.
func TestDamagedSnapshots(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := &disk{fs: vfs.NewMem()}
		d.write(t, 0)
		for i := range 25 {
			if err := d.set(fmt.Sprint("f", i)); err != nil {
				t.Fatal(err)
			}
			if i%7 == 6 {
				d.snapshot()
			}
		}
		d.stop(t, true)
		entries, err := d.fs.List(metadataDir)
		if err != nil {
			t.Fatal(err)
		}
		var files []string
		for _, e := range entries {
			if strings.HasSuffix(e.Name(), snapshotSuffix) {
				files = append(files, filepath.Join(metadataDir, e.Name()))
			}
		}
		if len(files) != keepSnapshots {
			t.Fatalf("snapshots %v", files)
		}
		flip(t, d.fs, files[1], 200)
		if err := d.open(Config{}); err != nil {
			t.Fatal(err)
		}
		if err := d.set("last"); err != nil || d.missing(25) > 0 {
			t.Errorf("%v, %d changes are gone", err, d.missing(25))
		}
		d.stop(t, true)
		flip(t, d.fs, files[0], 200)
		var lost *LostLogError
		if err := d.open(Config{}); !errors.As(err, &lost) {
			t.Errorf("without a snapshot: %v", err)
		}
		s, err := ReadSalvage(d.fs, metadataDir)
		// The segment still has what lies before the log's first offset.
		if err != nil || s.Image.Feature("f0") != 1 || s.Image.Feature("last") != 1 || len(s.Damage) != 2 {
			t.Errorf("salvaged %+v, %v", s, err)
		}
		if err := d.dir.Close(); err != nil {
			t.Fatal(err)
		}
	})
}

func TestASalvageEndsWithTheImageThatIsEnough(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := &disk{fs: vfs.NewMem()}
		d.write(t, 5)
		d.stop(t, true)
		s, err := ReadSalvageUntil(d.fs, metadataDir, func(img *meta.Image) bool { return img.Feature("f2") == 1 })
		if err != nil || s.Image.Feature("f2") != 1 || s.Image.Feature("f3") != 0 {
			t.Errorf("got %+v and %v, want the entries up to f2", s, err)
		}
	})
}

// TestBadSector: the disk does not give a part of the log. That is damage like
// any other, and costs no more than what lies there.
func TestBadSector(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := &disk{fs: vfs.NewMem()}
		d.write(t, 100)
		d.stop(t, true)
		bad := vfs.NewFaulty(d.fs)
		// The whole file at once, and then its first part, fail.
		bad.Add(vfs.Rule{Ops: vfs.OpRead, Path: "*.log", Times: 2, Err: syscall.EIO})
		s, err := ReadSalvage(bad, metadataDir)
		if err != nil || s.Missing == 0 || s.Missing > 60 || s.Image.Feature("f99") != 1 || len(s.Damage) < 2 {
			t.Errorf("%+v, %v", s, err)
		}
	})
	r := newRig()
	if err := r.open(); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(r.set(t.Context(), "one"), r.close()); err != nil {
		t.Fatal(err)
	}
	r.log.unreadable = func(int64, int64) error { return &fs.PathError{Op: "read", Path: "x", Err: syscall.EIO} }
	var lost *LostLogError
	if err := r.open(); !errors.As(err, &lost) {
		t.Errorf("it opens with %v", err)
	}
	r.ctl.Close()
}
