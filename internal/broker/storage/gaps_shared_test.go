// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"slices"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/missing"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// without returns the batches that are in none of the ranges.
func without(whole []batch.View, lost ...missing.Range) []batch.View {
	return slices.DeleteFunc(slices.Clone(whole), func(v batch.View) bool {
		return slices.ContainsFunc(lost, missing.RangeOf(v).Overlaps)
	})
}

func replicate(t *testing.T, l *Log, batches []batch.View) {
	t.Helper()
	for _, v := range batches {
		assert.Must(l.Append(bytes.Clone(v), Append{Origin: Replication}))
	}
	assert.NoError(t, l.Flush())
}

func TestGapsThatNoReplicaHasAreKnownAfterARestart(t *testing.T) {
	t.Parallel()
	gaps := []missing.Range{{First: 3, Next: 5}, {First: 33, Next: 34}}
	batches, mem := without(wholeLog(t), gaps...), vfs.NewMem()
	d, l := openOne(t, mem, smallSegments)
	replicate(t, l, batches)
	g := NewGapRepair(l)
	assert.NoError(t, g.Note(missing.Between(3, 34)))

	unanswered := assert.Must(g.Fill(0, func(Gap, func(batch.View) error) (bool, error) { return false, nil }))
	assert.Equal(t, "the repair waits for a replica", unanswered.Waits, true)
	assert.Equal(t, "the gap is shared before all replicas have answered", g.Shared(gaps[0]), false)
	finishRepair(t, g, batches)
	assert.Equal(t, "the gaps after the repair", l.Gaps(), gaps)
	assert.NoError(t, d.Close())

	d, l = openOne(t, mem, smallSegments)
	defer d.Abandon()
	g = NewGapRepair(l)
	g.RecallShared()
	assert.Equal(t, "the gaps after a restart", l.Gaps(), gaps)
	assert.Equal(t, "the gaps are shared", g.Shared(gaps[0]) && g.Shared(gaps[1]), true)
	assert.Equal(t, "a segment between them would be shared if it were removed", g.Shared(missing.Between(15, 20)), false)

	moved := NewGapRepair(assert.Must(d.Open(Name{"t", 1}, testID, LogConfig{Create: true}.WithDefaults())))
	assert.NoError(t, moved.Inherit(g))
	assert.Equal(t, "the shared gaps of a copy of the log", NewGapRepair(moved.Log()).shared.get(), gaps)
}

func TestADamagedRangeProvesNoSharedGap(t *testing.T) {
	t.Parallel()
	first, second := missing.Between(3, 5), missing.Between(33, 34)
	for position := range int64(2 * encodedRangeBytes) {
		mem := vfs.NewMem()
		d, l := openOne(t, mem, smallSegments)
		assert.NoError(t, NewGapRepair(l).shared.add(first, second))
		flip(t, mem, "/data/t-0/"+sharedGapsName, position)

		want := missing.Set{first}
		if position < encodedRangeBytes {
			want = missing.Set{second}
		}
		assert.Equal(t, "the shared gaps", NewGapRepair(l).shared.get(), want)
		d.Abandon()
	}
}

func TestASharedGapAppliesOnAFullDisk(t *testing.T) {
	t.Parallel()
	disk := vfs.NewFaulty(vfs.NewMem())
	d, l := openOne(t, disk, smallSegments)
	defer d.Abandon()
	disk.Add(vfs.Rule{Ops: vfs.OpCreate, Path: sharedGapsName + "*", Err: syscall.ENOSPC})

	g, gap := NewGapRepair(l), missing.Between(3, 5)
	assert.Equal(t, "the write fails for lack of space", vfs.IsNoSpace(g.shared.add(gap)), true)
	assert.Equal(t, "the gap is shared", g.Shared(gap), true)
}
