// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

// A full disk is the usual reason to finish in a hurry.
func TestFinishingWorksOnAFullDisk(t *testing.T) {
	mem, _, _ := kafkaNode(t)
	node := startAndJoin(t, mem)
	assert.Equal(t, "Kafka's files are kept before", node.KeepsKafkasFiles("/a/"+HomeName), true)

	full := vfs.NewFaulty(mem)
	full.Add(vfs.Rule{Ops: vfs.OpCreate, Err: syscall.ENOSPC})
	assert.NoError(t, Finish(full, bothPaths, agree))

	node = newTakeover(mem)
	assert.NoError(t, start(node))
	wantRecords(t, mem)
	assert.Equal(t, "Kafka's files are kept afterwards", node.KeepsKafkasFiles("/a/"+HomeName), false)
	assert.Equal(t, "what is held", node.Held(), nil)
	assert.Result(t, "going back", "", Undo(mem, bothPaths, agree), "error: no way back")
}
