// SPDX-License-Identifier: Apache-2.0

package segment

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

// sealedOn returns a sealed segment of 40 batches, whose files are durable.
func sealedOn(t *testing.T, disk vfs.FS) *Segment {
	w := begin(t, disk)
	s := assert.Must(Create(w.config(), dir, 100, ""))
	assert.NoError(t, w.append(t, s, 40))
	s.Retire()
	assert.NoError(t, s.Seal())
	assert.NoError(t, disk.SyncDir(dir))
	assert.NoError(t, disk.SyncDir("/"))
	return s
}

func largestTimeAfterAStart(t *testing.T, disk vfs.FS) int64 {
	s := Open(begin(t, disk).config(), dir, Known{Base: 100, MaxTimestamp: -1})
	assert.NoError(t, s.OpenSealed(180))
	return s.MaxTime().Timestamp
}

// Searches pass over a segment that seems older than it is, and retention deletes it too early.
func TestAPowerCutAfterARebuildKeepsTheLargestTimestamp(t *testing.T) {
	t.Parallel()
	for seed := range uint64(200) {
		disk := vfs.NewMem()
		s := sealedOn(t, disk)
		assert.NoError(t, disk.Remove(s.Path(TimeSuffix)))
		assert.NoError(t, s.Rebuild("it was removed"))

		after := disk.CrashClone(rand.New(rand.NewPCG(seed, 0)).Int64N)
		assert.Equal(t, fmt.Sprintf("the largest timestamp with seed %d", seed), largestTimeAfterAStart(t, after), s.MaxTime().Timestamp)
	}
}

func TestAnEmptyTimeIndexOfTimedRecordsIsRebuilt(t *testing.T) {
	t.Parallel()
	disk := vfs.NewMem()
	s := sealedOn(t, disk)
	assert.NoError(t, s.writeEnd(TimeSuffix, nil, 0, true))
	assert.Equal(t, "the largest timestamp", largestTimeAfterAStart(t, disk), s.MaxTime().Timestamp)
}
