// SPDX-License-Identifier: Apache-2.0

package cleaner

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/clean"
	"gregor/internal/testing/assert"
)

func TestTheCheckpointOfAnEarlierReleaseShowsCompaction(t *testing.T) {
	t.Parallel()
	disk := vfs.NewMem()
	dir := assert.Must(storage.OpenDir(storage.DirConfig{FS: disk, Path: "/data", NodeID: 1}))
	defer dir.Abandon()
	assert.NoError(t, vfs.WriteFileAtomic(disk, "/data/"+clean.CheckpointName, []byte("0\n1\ncleaned 0 42\n")))
	c := New(Config{})
	c.threads.Store(&threads{cleaner: clean.New(clean.Config{FS: disk})})

	for topic, want := range map[string]int64{"cleaned": 42, "other": 0} {
		log := assert.Must(dir.Open(storage.Name{Topic: topic}, [16]byte{topic[0]}, storage.LogConfig{Create: true}.WithDefaults()))
		c.noteEarlierCompaction(log)
		assert.Equal(t, "topic "+topic+" is compacted below", log.CompactedBelow(), want)
	}
}
