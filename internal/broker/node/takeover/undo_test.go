// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"errors"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
	k "gregor/internal/testing/kafkadir"
)

func TestUndoRemovesTheJournalsOfThisNodeOnly(t *testing.T) {
	mem, _, _ := kafkaNode(t)
	startAndJoin(t, mem)
	own := string(directoryID().FindSubmatch(assert.Must(vfs.ReadFile(mem, "/b/gregor.data/meta.properties")))[1])
	other := meta.FormatUUID(meta.UUID{9})
	journals := k.Dir{T: t, FS: mem, Path: "/journals"}
	journals.Append(own+"/gregor-journal/head", nil)
	journals.Append(other+"/gregor-journal/head", nil)
	assert.NoError(t, mem.SyncFS("/"))

	undo := func(fsys vfs.FS) error { return Undo(fsys, bothPaths, journals.Path, agree) }
	interrupted(t, mem, undo, func(after *vfs.Mem) {
		if exists(after, "/b", HomeName) && exists(after, "/a", HomeName) {
			assert.Equal(t, "a node that can start has its journal", exists(after, journals.Path, own, "gregor-journal/head"), true)
		}
		if err := undo(after); !errors.Is(err, errNoTakeover) {
			assert.NoError(t, err)
		}
		assert.Equal(t, "the node's journal exists", exists(after, journals.Path, own), false)
		assert.Equal(t, "the other journal exists", exists(after, journals.Path, other), true)
	})
}

func TestUndoNamesTheNodesThatMayHaveFinished(t *testing.T) {
	mem, a, _ := kafkaNode(t)
	a.Metadata(1, k.Broker(4, "four:9092"))
	others := func() (ids []int32) {
		_ = Undo(mem, bothPaths, "", func(u Undoing) error {
			ids = u.Others
			return errors.New("no")
		})
		return ids
	}

	node := newTakeover(mem, "controller.quorum.voters=1@one:9092,2@two:9092")
	assert.NoError(t, start(node))
	assert.Equal(t, "before the node has joined", others(), nil)
	assert.NoError(t, node.Join(assert.Must(node.Image())))
	assert.Equal(t, "afterwards", others(), []int32{2, 4})
}
