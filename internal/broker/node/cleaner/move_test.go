// SPDX-License-Identifier: Apache-2.0

package cleaner

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/clean"
	"gregor/internal/testing/assert"
)

func TestCheckpointsFollowTheirLogsWhileNoThreadRuns(t *testing.T) {
	t.Parallel()
	disk := vfs.NewMem()
	open := func(path, checkpoint string) *storage.Log {
		dir := assert.Must(storage.OpenDir(storage.DirConfig{FS: disk, Path: path, NodeID: 1}))
		t.Cleanup(func() { dir.Abandon() })
		assert.NoError(t, vfs.WriteFileAtomic(disk, path+"/"+clean.CheckpointName, []byte(checkpoint)))
		return assert.Must(dir.Open(storage.Name{Topic: "t"}, [16]byte{1}, storage.LogConfig{Create: true}.WithDefaults()))
	}
	from, to := open("/from", "0\n1\nt 0 7\n"), open("/to", "0\n1\nt 0 42\n")
	stored := func() string { return string(assert.Must(vfs.ReadFile(disk, "/to/"+clean.CheckpointName))) }
	c := New(Config{FS: disk})

	c.BeginMove(from)
	c.EndMove(from, to)
	assert.Equal(t, "the checkpoint after a move", stored(), "0\n1\nt 0 7\n")

	c.Deleting(to)()
	assert.Equal(t, "the checkpoint after a deletion", stored(), "0\n0\n")
}
