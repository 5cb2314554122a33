// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

// A cut below the high watermark takes it back, and no checkpoint of before
// brings it back once the log has grown again.
func TestTruncateLowersHighWatermark(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	d, l := openOne(t, mem, LogConfig{Create: true, Durable: true}.WithDefaults())
	grow := func(epoch int32, n int) {
		t.Helper()
		for range n {
			v := testBatch(1, 1000, 10)
			if _, err := l.Append(v, Append{LeaderEpoch: epoch}); err != nil {
				t.Fatal(err)
			}
		}
		if err := l.Flush(); err != nil {
			t.Fatal(err)
		}
	}
	grow(1, 100)
	l.SetHighWatermark(100)
	if err := d.checkpoints.write(); err != nil {
		t.Fatal(err)
	}
	if err := l.TruncateTo(50); err != nil {
		t.Fatal(err)
	}
	l.SetHighWatermark(50)
	grow(2, 50)
	l.SetHighWatermark(60)
	d.Abandon()
	_, l = openOne(t, mem, LogConfig{Durable: true}.WithDefaults())
	if hw := l.HighWatermark(); hw > 60 {
		t.Errorf("high watermark %d after a restart: what lies above 60 was never committed", hw)
	}
}

// A cut within a batch takes the whole batch, and what is flushed ends there
// too: what is written in its place is not on the disk yet.
func TestTruncateWithinABatch(t *testing.T) {
	t.Parallel()
	for _, start := range []int64{0, 12} {
		mem := vfs.NewMem()
		d, l := openOne(t, mem, LogConfig{Durable: true}.WithDefaults())
		for range 3 {
			if _, err := l.Append(testBatch(10, 1000, 10), Append{LeaderEpoch: 4}); err != nil {
				t.Fatal(err)
			}
		}
		if err := l.Flush(); err != nil {
			t.Fatal(err)
		}
		if err := l.IncrementStart(start); err != nil {
			t.Fatal(err)
		}
		if err := l.TruncateTo(15); err != nil {
			t.Fatal(err)
		}
		if want := max(10, start); l.End() != want || l.Flushed() != want || l.Start() != start {
			t.Errorf("the log is [%d, %d), flushed up to %d; want [%d, %d)", l.Start(), l.End(), l.Flushed(), start, want)
		}
		d.Abandon()
		_, l = openOne(t, mem, LogConfig{Durable: true}.WithDefaults())
		if r := l.Recovery(); len(r.Damage) > 0 {
			t.Errorf("a cut counts as damage after a kill: %v", r.Damage)
		}
	}
}

// A cut among offsets that compaction left out ends the log there, though it
// takes no batch: what the leader has there is to be fetched.
func TestTruncateAtAnOffsetGap(t *testing.T) {
	t.Parallel()
	for cut, want := range map[int64]int64{5: 5, 6: 6, 3: 3} { // 0 and 4 are kept of [0, 6)
		mem := vfs.NewMem()
		c := LogConfig{Compact: true, Durable: true, SegmentBytes: 600, FileDeleteDelay: -1}.WithDefaults()
		d, l := openOne(t, mem, c)
		for range 9 {
			appendAt(t, l, simNow, 1)
		}
		if err := l.Flush(); err != nil {
			t.Fatal(err)
		}
		d.sealAll()
		if err := compactSome(l); err != nil {
			t.Fatal(err)
		}
		if err := l.TruncateTo(cut); err != nil {
			t.Fatal(err)
		}
		if l.End() != want || l.Flushed() != want {
			t.Errorf("cut at %d the log ends at %d, flushed up to %d", cut, l.End(), l.Flushed())
		}
		appendAt(t, l, simNow, 1)
		if r, err := l.Read(want, want+1, 1<<20, true); err != nil || r.First != want {
			t.Errorf("the record after the cut at %d begins at %d, %v", cut, r.First, err)
		} else {
			r.Release()
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// A cut that comes before rolled segments are sealed does not leave them unsealed:
// they could not be compacted or repaired, nor the recovery point pass them.
func TestTruncateBeforeSealing(t *testing.T) {
	t.Parallel()
	d, l := openOne(t, vfs.NewMem(), LogConfig{Durable: true, SegmentBytes: 600}.WithDefaults())
	d.maintenance.sealing.lock()
	for range 12 {
		appendAt(t, l, simNow, 1)
	}
	if err := l.TruncateTo(11); err != nil {
		t.Fatal(err)
	}
	d.maintenance.sealing.unlock()
	d.sealAll()
	infos, err := l.Segments()
	if err != nil || len(infos) < 3 {
		t.Fatalf("%+v, %v", infos, err)
	}
	for _, s := range infos[:len(infos)-1] {
		if s.Active {
			t.Errorf("the segment at %d is not sealed", s.Base)
		}
	}
	d.Abandon()
}

// TestTruncateKeepsEpochsOfDamage: a log knows the leader epoch of a damaged batch also if the
// power is cut after a truncation, when the leader epoch checkpoint is newer than the durable
// point. Otherwise, as a leader, it would have its followers truncate their valid copies.
func TestTruncateKeepsEpochsOfDamage(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	c := LogConfig{Durable: true}.WithDefaults()
	d, l := openOne(t, mem, c)
	var size int64
	for e := range int32(5) {
		b := testBatch(3, simNow, 100)
		size = int64(len(b))
		if _, err := l.Append(b, Append{LeaderEpoch: e}); err != nil {
			t.Fatal(err)
		}
		if err := l.Flush(); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.writeEpochs(true); err != nil {
		t.Fatal(err)
	}
	if err := l.TruncateTo(9); err != nil {
		t.Fatal(err)
	}
	if err := l.writeEpochs(true); err != nil {
		t.Fatal(err)
	}
	mem = mem.CrashClone(func(int64) int64 { return 0 })
	d.Abandon()
	flip(t, mem, "/data/t-0/00000000000000000000.log", size+100)
	d, l = openOne(t, mem, c)
	defer d.Abandon()
	if holes := find(t, l); len(holes) != 1 || holes[0] != [2]int64{3, 6} || l.End() != 9 {
		t.Fatalf("damage at %v, the log ends at %d", holes, l.End())
	}
	for i, want := range []int32{0, 1, 2} {
		if got := l.EpochAt(int64(3 * i)); got != want {
			t.Errorf("offset %d has leader epoch %d, want %d", 3*i, got, want)
		}
	}
}

// Damaged bytes that stayed in front of the next batch would make that batch part of a hole.
func TestTruncateToTheStartOfAHole(t *testing.T) {
	t.Parallel()
	const path, magicAt = "/data/t-0/00000000000000000000.log", 16
	for name, damage := range map[string]func(mem *vfs.Mem, position int64){
		"wrong header": func(mem *vfs.Mem, position int64) { flip(t, mem, path, position+magicAt) },
		"missing end": func(mem *vfs.Mem, position int64) {
			f := assert.Must(mem.OpenRW(path))
			assert.NoError(t, errors.Join(f.Truncate(position), f.Close()))
		},
	} {
		mem, c := vfs.NewMem(), LogConfig{Durable: true, FileDeleteDelay: -1}.WithDefaults()
		d, _, batches := producedLog(t, mem, c)
		assert.NoError(t, d.durablePoints.Sync())
		d.Abandon()
		damage(mem, 4*int64(len(batches[0])))

		d, l := openOne(t, mem, c)
		assert.Equal(t, name+": holes before the truncation", len(find(t, l)), 1)
		assert.NoError(t, l.TruncateTo(12))
		for range 2 {
			assert.Must(l.Append(testBatch(3, simNow, 50), Append{LeaderEpoch: 3}))
		}
		assert.NoError(t, l.Flush())
		d.Abandon()

		d, l = openOne(t, mem, c)
		if holes := find(t, l); len(holes) > 0 || l.End() != 18 {
			t.Errorf("%s: the log ends at %d with the holes %v, want 18 and none", name, l.End(), holes)
		}
		d.Abandon()
	}
}
