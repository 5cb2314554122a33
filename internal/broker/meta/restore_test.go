// SPDX-License-Identifier: Apache-2.0

package meta

import (
	"testing"

	"gregor/internal/testing/assert"
)

func TestGapsLastUntilTheNextRestore(t *testing.T) {
	t.Parallel()
	restore := Restore{ID: 9, State: RestoreRunning, Store: "restore", SkipDamaged: true, WithoutPoint: true}

	gap := Gap{Topic: "orders", Partition: 1, First: 2, Next: 3, Cause: GapTransaction}
	img := afterSnapshot(t, Empty(), RestoreRecord{restore}, RecoveredRecord{"a"}, RecoveredRecord{"b"},
		RestoreGapRecord{gap}, RestoreGapRecord{gap}, RestoreGapRecord{Gap{Topic: "orders", Partition: 2}}, RestoreRecord{restore})
	assert.Equal(t, "the recovered point", string(img.Recovered()), "ab")

	restore.State = RestoreDone
	img = afterSnapshot(t, img, RestoreRecord{restore})
	assert.Equal(t, "the recovered point at the end", img.Recovered(), nil)
	assert.Equal(t, "the gaps at the end", img.RestoreGapsOf("orders", 1), []Gap{gap})

	img = afterSnapshot(t, img, RestoreRecord{Restore{ID: 10, State: RestoreRunning}})
	assert.Equal(t, "the gaps of the next restore", img.RestoreGapsOf("orders", 1), nil)
}
