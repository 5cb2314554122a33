// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

// keptOfRecords fills a log of several segments with the offsets 7 to 100, and keeps it.
func keptOfRecords(t *testing.T, d *Dir, n Name) KeptLog {
	t.Helper()
	l := assert.Must(d.Open(n, [16]byte{1}, LogConfig{Create: true, Durable: true, SegmentBytes: 2000, RetentionBytes: -1}.WithDefaults()))
	for i := range 100 {
		assert.Must(l.Append(testBatch(1, time.Now().UnixMilli(), 50), Append{LeaderEpoch: int32(i / 40)}))
		assert.NoError(t, l.Flush())
	}
	l.SetHighWatermark(100)
	assert.NoError(t, l.IncrementStart(7))
	return assert.Must(l.Keep([]byte(`{"a":1}`), time.Now()))
}

func wantKeptRecords(t *testing.T, what string, l *Log) {
	t.Helper()
	got := []int64{l.Start(), readAll(t, l, l.Start(), l.End()), int64(l.LatestEpoch())}
	assert.Equal(t, what+": start, end and epoch", got, []int64{7, 100, 2})
}

func TestAKeptLogOutlastsPowerCutsAndAnotherLogOfItsName(t *testing.T) {
	t.Parallel()
	name, renamed := Name{"t", 0}, Name{"u", 0}
	for seed := range uint64(10) {
		what, rng := fmt.Sprint("seed ", seed), rand.New(rand.NewPCG(seed, 0))
		mem := vfs.NewMem()
		d := openTestDir(t, mem, "/d", Events{})
		powerCut := func() {
			mem = mem.CrashClone(rng.Int64N)
			d.Abandon()
			d = openTestDir(t, mem, "/d", Events{})
		}

		kept := keptOfRecords(t, d, name)
		other := assert.Must(d.Open(name, [16]byte{2}, LogConfig{Create: true, Durable: true}.WithDefaults()))
		assert.Must(other.Append(testBatch(3, time.Now().UnixMilli(), 10), Append{}))
		assert.NoError(t, other.Flush())
		if seed%2 == 0 {
			powerCut()
		} else {
			assert.NoError(t, d.Close())
			d = openTestDir(t, mem, "/d", Events{})
		}
		assert.Equal(t, what+": kept logs", assert.Must(d.KeptLogs()), []KeptLog{kept})

		if _, err := d.OpenKept(kept, name, LogConfig{}.WithDefaults()); err == nil {
			t.Fatalf("%s: a kept log replaces another one", what)
		}
		wantKeptRecords(t, what, assert.Must(d.OpenKept(kept, renamed, LogConfig{RetentionBytes: -1}.WithDefaults())))
		powerCut()
		wantKeptRecords(t, what+", after a power cut", assert.Must(d.Open(renamed, kept.TopicID, LogConfig{
			RetentionBytes: -1,
		}.WithDefaults())))
		assert.Equal(t, what+": end of the other log", assert.Must(d.Open(name, [16]byte{2}, LogConfig{}.WithDefaults())).End(), 3)
		assert.Equal(t, what+": kept logs at the end", assert.Must(d.KeptLogs()), nil)
		assert.NoError(t, d.Close())
	}
}

func TestAKeptLogNeedsNoNote(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	d := openTestDir(t, mem, "/d", Events{})
	defer d.Abandon()
	kept := keptOfRecords(t, d, Name{"t", 0})
	assert.NoError(t, vfs.WriteFileAtomic(mem, d.keptPath(kept.ID)+"/"+keptNoteName, []byte("{")))

	found := assert.Must(d.KeptLogs())
	kept.KeptNote = KeptNote{LeaderEpoch: -1}
	assert.Equal(t, "kept logs", found, []KeptLog{kept})
	assert.Equal(t, "end", assert.Must(d.OpenKept(kept, kept.Name, LogConfig{RetentionBytes: -1}.WithDefaults())).End(), 100)
}
