// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func batchAt(base int64, size int) batch.View {
	v := testBatch(1, simNow, size)
	v.SetBaseOffset(base)
	return v
}

func TestAReadNamesItsFirstBatchAfterAnyGap(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(3, 4))
	d, l := openOne(t, vfs.NewMem(), LogConfig{SegmentBytes: 3000, IndexInterval: 500}.WithDefaults())
	defer d.Abandon()
	var stored []int64
	for range 60 {
		stored = append(stored, l.End()+random.Int64N(3))
		assert.Must(l.Append(batchAt(stored[len(stored)-1], random.IntN(300)), Append{Origin: Replication}))
	}

	for _, maxBytes := range []int{1, 200, 1000} {
		for from := range l.End() {
			got := assert.Must(l.Read(from, l.End(), maxBytes, true))
			got.Release()
			next, _ := slices.BinarySearch(stored, from)
			assert.Equal(t, fmt.Sprintf("the first offset of %d bytes from %d on", maxBytes, from), got.First, stored[next])
		}
	}
}

func TestGapsOfEarlierCompactionAreNoDamage(t *testing.T) {
	t.Parallel()
	add := func(l *Log, h History, bases ...int64) {
		for _, base := range bases {
			if base == 10 {
				assert.NoError(t, l.Roll())
				assert.NoError(t, l.rollForTest(base))
			}
			assert.Must(l.Append(batchAt(base, 10), Append{Origin: Replication, History: h}))
		}
		assert.NoError(t, l.Flush())
	}

	for _, c := range []struct {
		name       string
		compact    bool
		makeGap    func(*Log)
		wantBelow  int64
		wantDamage int
	}{
		{"it was compacted", true, func(l *Log) {
			add(l, History{}, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10)
			out := assert.Must(l.NewCleaned(0))
			assert.NoError(t, out.Append(batchAt(0, 10)))
			assert.NoError(t, l.Replace([]int64{0}, out))
		}, 10, 0},
		{"its leader was compacted", false, func(l *Log) { add(l, History{CompactedBelow: 10}, 0, 10) }, 10, 0},
		{"it copied an earlier release while the topic was compacted", true, func(l *Log) { add(l, History{}, 0, 10) }, 10, 0},
		{"the gap lies above what was compacted", false, func(l *Log) { add(l, History{CompactedBelow: 5}, 0, 10) }, 5, 1},
		{"nothing was compacted", false, func(l *Log) { add(l, History{}, 0, 10) }, 0, 1},
	} {
		disk := vfs.NewMem()
		d, l := openOne(t, disk, LogConfig{Durable: true, Compact: c.compact}.WithDefaults())
		c.makeGap(l)
		d.Abandon()
		disk.Kill()

		d, l = openOne(t, disk, LogConfig{Durable: true}.WithDefaults())
		assert.Equal(t, c.name+": compacted below", l.CompactedBelow(), c.wantBelow)
		assert.Equal(t, c.name+": damaged ranges", len(l.Recovery().Damage), c.wantDamage)
		assert.Equal(t, c.name+": the end", l.End(), 11)
		d.Abandon()
	}
}

// rollForTest begins a segment above the log's end, as the copy of a compacted log does when its segment is full.
func (l *Log) rollForTest(base int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.rollLocked(base)
}

func TestADamagedNoteOfCompactionCoversOnlyTheStoredOffsets(t *testing.T) {
	t.Parallel()
	disk := vfs.NewMem()
	d, l := openOne(t, disk, LogConfig{Durable: true}.WithDefaults())
	appendAt(t, l, simNow, 5)
	assert.NoError(t, l.NoteCompacted(2))
	assert.NoError(t, d.Close())
	flip(t, disk, "/data/t-0/"+compactedName, 9)

	d, l = openOne(t, disk, LogConfig{Durable: true}.WithDefaults())
	defer d.Abandon()
	appendAt(t, l, simNow, 5)
	assert.Equal(t, "compacted below", l.CompactedBelow(), 5)
}

func TestACopiedBatchMayExceedTheSegmentSize(t *testing.T) {
	t.Parallel()
	d, l := openOne(t, vfs.NewMem(), LogConfig{SegmentBytes: 1000}.WithDefaults())
	defer d.Abandon()
	for base, size := range []int{5000, 10, 10, 5000, 5000} {
		assert.Must(l.Append(batchAt(int64(base), size), Append{Origin: Replication}))
	}

	assert.Equal(t, "segments", bases(t, l), []int64{0, 1, 3, 4})
	assert.Equal(t, "read up to", readAll(t, l, 0, 5), 5)
}

func TestAMoveKeepsTheHistory(t *testing.T) {
	t.Parallel()
	disk := vfs.NewMem()
	d, old := openOne(t, disk, LogConfig{}.WithDefaults())
	defer d.Abandon()
	want := History{CompactedBelow: 4, ExpiredBelow: 5}
	assert.Must(old.Append(batchAt(4, 10), Append{Origin: Replication, History: want}))

	other := openTestDir(t, disk, "/other", Events{})
	future := assert.Must(other.OpenFuture(old.name, testID, LogConfig{}.WithDefaults()))
	assert.Must(future.Append(batchAt(4, 10), Append{Origin: Replication}))
	assert.NoError(t, future.Flush())
	assert.NoError(t, future.Promote(old))
	other.Abandon()

	other = openTestDir(t, disk, "/other", Events{})
	defer other.Abandon()
	assert.Equal(t, "the history after a kill", assert.Must(other.Open(old.name, testID, LogConfig{}.WithDefaults())).History(0), want)
}
