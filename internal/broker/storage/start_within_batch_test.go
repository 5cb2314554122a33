// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func TestRecoveryKeepsTheTransactionOfABatchInWhichTheLogStarts(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	d, l := openOne(t, mem, LogConfig{Durable: true}.WithDefaults())
	b := batch.NewBuilder(batch.None)
	b.SetProducer(1, 0, 0)
	b.SetTransactional(true)
	for range 3 {
		b.Append(simNow, nil, []byte("v"))
	}
	assert.Must(l.Append(assert.Must(b.Bytes()), Append{}))
	addSegments(t, l, 2)
	assert.NoError(t, l.Flush())
	l.SetHighWatermark(l.End())
	assert.NoError(t, l.IncrementStart(1))
	assert.NoError(t, l.SyncLogStart())
	d.Abandon()

	d, l = openOne(t, mem, LogConfig{Durable: true}.WithDefaults())
	defer d.Abandon()
	if start, unstable := l.Start(), l.StableBound(); start != 1 || unstable != 0 {
		t.Errorf("the log starts at %d and is unstable from %d, want 1 and 0", start, unstable)
	}
	assert.Must(l.Append(marker(t, 1, 0, true, 1), Append{Origin: Coordinator}))
	wantAbortedCount(t, l, 1, 1)
}
