// SPDX-License-Identifier: Apache-2.0

package producer

import (
	"bytes"
	"maps"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func TestSelectionsAgreeWithTheWholeTable(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	log, whole := randomBatches(t, random), NewTable()
	middle := random.IntN(len(log))
	replayed(t, whole, log[:middle])
	earlier := whole.AppendSnapshotOfAll(nil)
	// In Kafka's format, a producer's last batch gets the timestamp of a later marker. So all tables must begin with the snapshot.
	assert.NoError(t, whole.Load(earlier))
	ended := replayed(t, whole, log[middle:])

	var file memoryFile
	w, parts := NewSnapshotWriter(&file, true), 1+random.IntN(9)
	for part := range parts {
		table := NewTableOfPart(part, parts)
		assert.NoError(t, table.Load(earlier))
		replayed(t, table, log[middle:])
		w.Add(table)
	}
	assert.NoError(t, w.Finish())
	want, joined := whole.AppendSnapshotOfAll(nil), NewTable()
	assert.NoError(t, joined.Load(file))
	assert.Equal(t, "the size of the snapshot of all parts", len(file), len(want))
	assert.Equal(t, "the parts have the producers of the whole", bytes.Equal(joined.AppendSnapshotOfAll(nil), want), true)

	open := NewTableOfTransactions()
	assert.NoError(t, open.Load(earlier))
	assert.Equal(t, "the same transactions end", maps.Equal(replayed(t, open, log[middle:]), ended), true)
	assert.Equal(t, "producers in the table of transactions", open.Len(), len(whole.ongoing))
}
