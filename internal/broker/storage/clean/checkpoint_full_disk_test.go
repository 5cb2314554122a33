// SPDX-License-Identifier: Apache-2.0

package clean

import (
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage"
	"gregor/internal/testing/assert"
)

func TestTheCheckpointOfALogThatWasDeletedOnAFullDiskDoesNotReturn(t *testing.T) {
	t.Parallel()
	disk := vfs.NewFaulty(vfs.NewMem())
	assert.NoError(t, disk.MkdirAll("d"))
	c, deleted, other := newCheckpoints(disk), storage.Name{Topic: "deleted"}, storage.Name{Topic: "other"}
	assert.NoError(t, c.set("d", deleted, 42))
	assert.NoError(t, c.set("d", other, 7))

	disk.Add(vfs.Rule{Ops: vfs.OpWrite, Err: syscall.ENOSPC, Times: 1})
	assert.Equal(t, "the deletion finds the disk full", vfs.IsNoSpace(c.remove("d", deleted)), true)
	assert.NoError(t, c.remove("d", deleted)) // A new log gets the name.

	assert.Equal(t, "the new log's offset after a restart", assert.Must(newCheckpoints(disk).get("d", deleted)), -1)
	assert.Equal(t, "the other log's offset without a restart", assert.Must(c.get("d", other)), 7)
}
