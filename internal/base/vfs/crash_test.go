// SPDX-License-Identifier: Apache-2.0

package vfs

// Goal: CrashClone returns everything that the contract in the package's doc permits, and
// nothing else. Method: properties over many seeds, and outcomes that must occur among them.

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func seeded(seed uint64) func(int64) int64 { return rand.New(rand.NewPCG(seed, 1)).Int64N }

func TestSimSyncedSurvives(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 60, 3) {
		m, rng := NewMem(), rand.New(rand.NewPCG(seed, 0))
		for range 60 {
			step(m, ".", rng)
		}
		assert.NoError(t, m.SyncFS("."))
		want := tree(m, ".")
		for c := range uint64(10) {
			clone := m.CrashClone(seeded(c))
			if got := tree(clone, "."); got != want {
				t.Fatalf("seed %d: synced\n%s\nafter the crash\n%s", seed, want, got)
			}
			if u := assert.Must(clone.Usage(".")); u.Total-u.Free != treeSize(clone, ".") {
				t.Fatalf("seed %d: usage %+v", seed, u)
			}
		}
	}
}

// A second power cut changes nothing, and a clone shares no memory with the original.
func TestSimCloneIsDurableAndIndependent(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 60, 3) {
		m, rng := NewMem(), rand.New(rand.NewPCG(seed, 0))
		for range 60 {
			step(m, ".", rng)
		}
		before := tree(m, ".")
		one := m.CrashClone(seeded(seed))
		if two := m.CrashClone(seeded(seed)); tree(one, ".") != tree(two, ".") {
			t.Fatalf("seed %d: same draws, other disk", seed)
		}
		after := tree(one, ".")
		again := one.CrashClone(seeded(seed + 1))
		if tree(again, ".") != after {
			t.Fatalf("seed %d: clone was not durable", seed)
		}
		for range 60 {
			step(again, ".", rng)
		}
		if tree(m, ".") != before || tree(one, ".") != after {
			t.Fatalf("seed %d: a clone shares memory", seed)
		}
	}
}

// Every byte after a power cut is durable, was written there, or is zero in a gap.
func TestSimBytesComeFromWrites(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 200, 2) {
		m, rng := NewMem(), rand.New(rand.NewPCG(seed, 0))
		f := assert.Must(m.Create("f"))
		assert.NoError(t, m.SyncDir("."))
		var last []map[byte]bool
		write := func(mark byte) {
			off, data := rng.IntN(3000), bytes.Repeat([]byte{mark}, 1+rng.IntN(2000))
			assert.Must(f.WriteAt(data, int64(off)))
			for len(last) < off+len(data) {
				last = append(last, map[byte]bool{0: true})
			}
			for i := range data {
				last[off+i][mark] = true
			}
		}
		write(1)
		write(2)
		assert.NoError(t, f.Datasync())
		synced := assert.Must(ReadFile(m, "f"))
		for i := range last {
			last[i] = map[byte]bool{synced[i]: true}
		}
		for mark := range byte(4) {
			write(mark + 3)
		}
		got := assert.Must(ReadFile(m.CrashClone(seeded(seed)), "f"))
		if len(got) < len(synced) || len(got) > len(last) {
			t.Fatalf("seed %d: %d bytes, synced %d, written %d", seed, len(got), len(synced), len(last))
		}
		for i, b := range got {
			if !last[i][b] {
				t.Fatalf("seed %d: byte %d is %d, never written there", seed, i, b)
			}
		}
	}
}

// Sectors that are overwritten have their old or their new content; what a write
// appends may end at any byte.
func TestSectorsAreAtomic(t *testing.T) {
	t.Parallel()
	const size, from = 4*SectorSize + 100, 300 // the file ends within a sector
	m := NewMem()
	f := assert.Must(m.Create("f"))
	assert.Must(f.WriteAt(bytes.Repeat([]byte{1}, size), 0))
	assert.NoError(t, f.Sync())
	assert.NoError(t, m.SyncDir("."))
	assert.Must(f.WriteAt(bytes.Repeat([]byte{2}, size), from))
	torn, mixed := false, false
	for seed := range uint64(2000) {
		b := assert.Must(ReadFile(m.CrashClone(seeded(seed)), "f"))
		var written int
		for at := from; at < size; {
			end := min(size, at+SectorSize-at%SectorSize)
			n := bytes.Count(b[at:end], []byte{2})
			if n != 0 && n != end-at {
				t.Fatalf("seed %d: %d of %d bytes at %d are new", seed, n, end-at, at)
			}
			written += n
			at = end
		}
		mixed = mixed || (written > 0 && written < size-from)
		torn = torn || (len(b) > size && len(b)%SectorSize != 0 && len(b) != size+from)
	}
	if !torn || !mixed {
		t.Errorf("an append was torn within a sector: %v; an overwrite between sectors: %v", torn, mixed)
	}
}

// All outcomes that the contract permits occur.
func TestOutcomes(t *testing.T) {
	t.Parallel()
	m := NewMem()
	f := assert.Must(m.Create("f"))
	assert.NoError(t, m.SyncDir("."))
	assert.Must(f.WriteAt(bytes.Repeat([]byte{1}, 1024), 0))
	assert.Must(f.WriteAt(bytes.Repeat([]byte{2}, 1024), 1024))
	assert.Must(m.Create("g"))
	assert.Must(m.Create("h"))
	seen := map[string]int{}
	for seed := range uint64(2000) {
		c := m.CrashClone(seeded(seed))
		b := assert.Must(ReadFile(c, "f"))
		one, two := bytes.Count(b, []byte{1}), bytes.Count(b, []byte{2})
		seen[fmt.Sprintf("first %s, second %s", amount(one), amount(two))]++
		_, g := c.Stat("g")
		_, h := c.Stat("h")
		seen[fmt.Sprintf("g %v, h %v", g == nil, h == nil)]++
	}
	for _, a := range []string{"gone", "torn", "whole"} {
		for _, b := range []string{"gone", "torn", "whole"} {
			if s := "first " + a + ", second " + b; seen[s] == 0 {
				t.Errorf("never: %s", s)
			}
		}
	}
	for _, s := range []string{"g true, h true", "g true, h false", "g false, h true", "g false, h false"} {
		if seen[s] == 0 {
			t.Errorf("never: %s", s)
		}
	}
}

func amount(n int) string {
	switch n {
	case 0:
		return "gone"
	case 1024:
		return "whole"
	}
	return "torn"
}

// WriteFileAtomic leaves the old or the new content if the power fails before any of its
// calls.
func TestWriteFileAtomicSurvives(t *testing.T) {
	t.Parallel()
	old, new_ := bytes.Repeat([]byte("old"), 700), bytes.Repeat([]byte("new!"), 900)
	for call := int64(1); ; call++ {
		m := NewMem()
		assert.NoError(t, WriteFileAtomic(m, "f", old))
		faulty := NewFaulty(m)
		var clones []*Mem
		faulty.Add(Rule{From: call, Times: 1, Before: func(Call) {
			for seed := range uint64(500) {
				clones = append(clones, m.CrashClone(seeded(seed)))
			}
		}})
		assert.NoError(t, WriteFileAtomic(faulty, "f", new_))
		done := faulty.Calls() < call
		if done {
			for seed := range uint64(500) {
				clones = append(clones, m.CrashClone(seeded(seed)))
			}
		}
		for _, c := range clones {
			got := assert.Must(ReadFile(c, "f"))
			if !bytes.Equal(got, new_) && (done || !bytes.Equal(got, old)) {
				t.Fatalf("crash before call %d: %d bytes %.10q", call, len(got), got)
			}
			assert.NoError(t, WriteFileAtomic(c, "f", old)) // with an old f.tmp
		}
		if done {
			return
		}
	}
}

// A file never has two names after a power cut, whichever of its renames is lost.
func TestSimOneNameEach(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 1000, 1) {
		m := NewMem()
		assert.NoError(t, m.MkdirAll("d"))
		assert.NoError(t, m.SyncDir("."))
		f := assert.Must(m.Create("a"))
		assert.Must(f.WriteAt([]byte("x"), 0))
		assert.NoError(t, f.Sync())
		assert.NoError(t, m.Rename("a", "b"))
		assert.NoError(t, m.Rename("b", "d/c"))
		if seed%2 == 0 {
			assert.NoError(t, m.SyncDir("d"))
		}
		assert.NoError(t, m.Rename("d/c", "e"))
		c := m.CrashClone(seeded(seed))
		n := 0
		for _, name := range []string{"a", "b", "d/c", "e"} {
			if b, err := ReadFile(c, name); err == nil && string(b) == "x" {
				n++
			}
		}
		if n > 1 || (n == 0 && seed%2 == 0) {
			t.Fatalf("seed %d: %d names", seed, n)
		}
	}
}

func TestKill(t *testing.T) {
	t.Parallel()
	m := NewMem()
	f := assert.Must(m.Create("f"))
	assert.Must(f.WriteAt([]byte("unsynced"), 0))
	l := assert.Must(m.Lock("l"))
	m.Kill()
	if _, err := f.WriteAt([]byte("late"), 0); !errors.Is(err, fs.ErrClosed) {
		t.Fatalf("a killed process wrote: %v", err)
	}
	l2 := assert.Must(m.Lock("l"))
	if l.Close() == nil {
		t.Fatal("a killed process gave back the lock of another")
	}
	if _, err := m.Lock("l"); !errors.Is(err, ErrLocked) {
		t.Fatal(err)
	}
	assert.NoError(t, l2.Close())
	if got := assert.Must(ReadFile(m, "f")); string(got) != "unsynced" {
		t.Fatalf("%q", got)
	}
	if b, err := ReadFile(m.CrashClone(func(int64) int64 { return 0 }), "f"); err == nil {
		t.Fatalf("%q survived a power cut unsynced", b)
	}
}
