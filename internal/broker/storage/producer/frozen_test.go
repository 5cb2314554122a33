// SPDX-License-Identifier: Apache-2.0

package producer

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// randomBatches returns a log of some producers, with transactions and barriers.
func randomBatches(t *testing.T, random *rand.Rand) (log []batch.View) {
	producers := 1 + random.Int64N(50)
	for offset := range int64(500) {
		pid := random.Int64N(producers)
		switch kind := random.IntN(200); {
		case kind == 0:
			log = append(log, barrier(offset))
		case kind < 50:
			log = append(log, marker(t, pid, 0, 0, offset))
		default:
			log = append(log, data(t, pid, 0, int32(offset), 1, offset, pid%2 == 0))
		}
	}
	return log
}

// replayed applies batches to a table, and returns the transactions that they end, each with the stable offset after it.
func replayed(t *testing.T, table *Table, log []batch.View) map[Completed]int64 {
	ended := map[Completed]int64{}
	for _, v := range log {
		u := table.Prepare(Rules{Origin: Replication})
		assert.NoError(t, u.Add(v))
		table.Apply(u, func(c Completed, stable int64) { ended[c] = stable })
	}
	return ended
}

func TestFrozenIgnoresLaterBatches(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	log, table := randomBatches(t, random), NewTable()
	wanted := map[*Frozen][]byte{}
	for len(log) > 0 {
		wanted[table.Freeze(true)], wanted[table.Freeze(false)] = table.AppendSnapshotOfAll(nil), table.AppendSnapshot(nil)
		table.Freeze(true).Release() // The others still hold the entries.
		n := min(1+random.IntN(50), len(log))
		replayed(t, table, log[:n])
		log = log[n:]
	}

	for frozen, want := range wanted {
		var file memoryFile
		assert.NoError(t, frozen.WriteSnapshot(&file))
		assert.Equal(t, "the file has the state of that moment", bytes.Equal(file, want), true)
		frozen.Release()
	}
	assert.Equal(t, "holders at the end", table.entries.holders == nil || table.entries.holders.Load() == 0, true)
}
