// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"errors"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	k "gregor/internal/testing/kafkadir"
)

// A full disk is the usual reason to finish in a hurry.
func TestFinishingWorksOnAFullDisk(t *testing.T) {
	mem, _, _ := kafkaNode(t)
	node := startAndJoin(t, mem)
	assert.Equal(t, "Kafka's files are kept before", node.KeepsKafkasFiles("/a/"+HomeName), true)

	full := vfs.NewFaulty(mem)
	full.Add(vfs.Rule{Ops: vfs.OpCreate, Err: syscall.ENOSPC})
	assert.NoError(t, Finish(full, bothPaths, agree))
	await.True(t, "the running node knows of it", func() bool { return !node.KeepsKafkasFiles("/a/" + HomeName) })

	node = newTakeover(mem)
	assert.NoError(t, start(node))
	wantRecords(t, mem)
	assert.Equal(t, "Kafka's files are kept afterwards", node.KeepsKafkasFiles("/a/"+HomeName), false)
	assert.Equal(t, "what is held", node.Held(), nil)
	assert.Result(t, "going back", "", Undo(mem, bothPaths, "", agree), "error: no way back")
}

// Kafka does not look into metadata.log.dir, so a folder there may have a name like that of a partition.
func TestFinishingDeletesOnlyKafkasLogs(t *testing.T) {
	mem := vfs.NewMem()
	outer, inner := k.Format(t, mem, "/data", 1), k.Format(t, mem, "/data/disk-1", 1)
	outer.Metadata(1, k.Topic("orders", ordersID), k.Partition(ordersID, 0, 0, 1))
	outer.Append("backup-2026/server.properties", nil)
	outer.Append("to-delete/notes", nil)
	inner.Log("orders-0", ordersID)
	inner.Append("orders-0/dump/notes", nil)
	inner.Append("gone-0.0123-delete/"+k.FirstSegment, nil)

	node := newTakeover(mem, "log.dirs=/data/disk-1", "metadata.log.dir=/data")
	assert.Equal(t, "the logs of the dry run", assert.Must(node.Check(t.Context())).Logs, 1)
	assert.NoError(t, start(node))
	assert.NoError(t, node.Join(assert.Must(node.Image())))
	assert.NoError(t, Finish(mem, []string{"/data/disk-1", "/data"}, agree))

	for path, want := range map[string]bool{
		"disk-1/gregor.data/orders-0": true, "backup-2026": true, "to-delete": true,
		"disk-1/orders-0": false, "disk-1/gone-0.0123-delete": false, k.MetadataLog: false,
	} {
		assert.Equal(t, path+" exists", exists(mem, "/data", path), want)
	}
}

// A directory that was left out would still offer the way back, to a node that has lost some of Kafka's logs.
func TestFinishingNeedsAllDirectories(t *testing.T) {
	mem, _, _ := kafkaNode(t)
	startAndJoin(t, mem)
	before := k.Files(mem, "/", false)

	for _, path := range bothPaths {
		assert.Result(t, "finishing only "+path, "", Finish(mem, []string{path}, agree), "error: name them all")
	}
	assert.Equal(t, "the files", k.Files(mem, "/", false), before)
}

func TestFinishingChangesNothingUnlessItIsConfirmed(t *testing.T) {
	mem, _, _ := kafkaNode(t)
	startAndJoin(t, mem)
	before := k.Files(mem, "/", false)

	decline := func([]Held) error { return errors.New("declined") }
	assert.Result(t, "finishing", "", Finish(mem, bothPaths, decline), "error: declined")
	assert.Equal(t, "the files", k.Files(mem, "/", false), before)
}
