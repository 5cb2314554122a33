// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

func TestOnlyCommittedRecordsAreKeptWithoutAComparison(t *testing.T) {
	t.Parallel()
	w := begin(t, vfs.NewMem(), 1)
	defer w.stop()
	p := w.topic(1, "t", 1, nil)[0]
	log := p.Log()
	w.produce(p, records(t, 0, 10), -1)
	p.pointer.Store(&meta.Pointer{Mode: meta.ModeTiered})

	assert.Equal(t, "a leader that starts above the high watermark", p.restartAbove(5, &Restart{Offset: 11}), errPointerBehind)
	assert.Equal(t, "the epoch to compare after that", p.lastFetchedEpochLocked(log, 5), 0)

	assert.NoError(t, p.restartAbove(5, &Restart{Offset: 10}))
	assert.Equal(t, "local start", log.Start(), 0)
	assert.Equal(t, "the epoch for that leader", p.lastFetchedEpochLocked(log, 5), NoEpoch)
	assert.Equal(t, "the epoch for the next leader", p.lastFetchedEpochLocked(log, 6), 0)

	copyBatch(t, log, 10, 5)
	assert.Equal(t, "the epoch after the next batch", p.lastFetchedEpochLocked(log, 5), 5)
}
