// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

// withMissingEnd returns a disk whose log has lost the offsets 12 to 35.
func withMissingEnd(t *testing.T, c LogConfig) *vfs.Mem {
	t.Helper()
	mem := vfs.NewMem()
	d, _, batches := producedLog(t, mem, c)
	assert.NoError(t, d.Close())
	f := assert.Must(mem.OpenRW("/data/t-0/00000000000000000000.log"))
	assert.NoError(t, errors.Join(f.Truncate(4*int64(len(batches[0]))), f.Sync(), f.Close()))
	return mem
}

// A compacted log that forgets its missing end is never repaired, and its readers take the lost offsets for compacted ones.
func TestAMissingEndIsKnownAfterARestart(t *testing.T) {
	t.Parallel()
	for _, compact := range []bool{false, true} {
		for _, losesPower := range []bool{false, true} {
			what := fmt.Sprintf("holes (compacted: %t, power cut: %t)", compact, losesPower)
			c, want := LogConfig{Durable: true, Compact: compact, FileDeleteDelay: -1}.WithDefaults(), [][2]int64{{12, 36}}
			mem := withMissingEnd(t, c)
			d, l := openOne(t, mem, c)
			assert.Equal(t, what+" after the recovery", find(t, l), want)
			assert.NoError(t, l.NoteHoles(assert.Must(l.Holes())))

			if losesPower {
				mem = mem.CrashClone(func(int64) int64 { return 0 })
				d.Abandon()
			} else {
				assert.NoError(t, d.Close())
			}
			d, l = openOne(t, mem, c)
			l.RecallDamage()
			assert.Equal(t, what+" after a restart", find(t, l), want)
			d.Abandon()
		}
	}
}

func TestALogThatCannotNoteItsMissingEndWaitsForSpace(t *testing.T) {
	t.Parallel()
	for _, restarts := range []bool{false, true} {
		c := LogConfig{Durable: true, Compact: true, FileDeleteDelay: -1}.WithDefaults()
		disk := vfs.NewFaulty(withMissingEnd(t, c))
		d, l := openOne(t, disk, c)
		disk.Limit(0)
		if holes, err := l.Holes(); !errors.Is(err, ErrNoSpace) {
			t.Fatalf("on a full disk: %v, %v; want ErrNoSpace", holes, err)
		}

		disk.Limit(-1)
		if restarts {
			assert.NoError(t, d.Close())
			d, l = openOne(t, disk, c)
		}
		assert.Equal(t, "holes", find(t, l), [][2]int64{{12, 36}})
		d.Abandon()
	}
}

func TestMissingRecordsAreNoticedWithoutTheCatalogue(t *testing.T) {
	t.Parallel()
	for _, lost := range [][]string{{catalogueName}, {catalogueName, "t-0/00000000000000000000.log"}} {
		c := LogConfig{Durable: true, FileDeleteDelay: -1}.WithDefaults()
		mem := withMissingEnd(t, c)
		for _, name := range lost {
			assert.NoError(t, mem.Remove("/data/"+name))
		}

		d, l := openOne(t, mem, c)
		assert.Equal(t, fmt.Sprint("the end without ", lost), l.End(), 36)
		assert.Equal(t, "damaged places", len(l.recovery.Damage), 1)
		d.Abandon()
	}
}

// The catalogue has the former size of the segment. Without the catalogue, the lost offsets would look compacted.
func TestTheMissingEndOfASealedSegmentIsKnownAfterARestart(t *testing.T) {
	t.Parallel()
	for _, isKilled := range []bool{false, true} {
		mem, batchSize := vfs.NewMem(), int64(len(testProduced(t, 0)))
		c := LogConfig{Durable: true, Compact: true, SegmentBytes: 4*batchSize + 100, FileDeleteDelay: -1}.WithDefaults()
		d, _, _ := producedLog(t, mem, c)
		assert.NoError(t, d.Close())
		f := assert.Must(mem.OpenRW("/data/t-0/00000000000000000012.log"))
		assert.NoError(t, errors.Join(f.Truncate(batchSize), f.Sync(), f.Close()))

		want := [][2]int64{{15, 24}}
		d, l := openOne(t, mem, c)
		assert.Equal(t, "holes", find(t, l), want)
		assert.NoError(t, l.NoteHoles(assert.Must(l.Holes())))
		if isKilled {
			d.Abandon()
		} else {
			assert.NoError(t, d.Close())
		}

		d, l = openOne(t, mem, c)
		l.RecallDamage()
		assert.Equal(t, fmt.Sprintf("holes after a restart (killed: %t)", isKilled), find(t, l), want)
		d.Abandon()
	}
}
