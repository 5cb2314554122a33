// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func TestAMoveThatEndsAfterACleanStopKeepsTheProducers(t *testing.T) {
	t.Parallel()
	disk := vfs.NewMem()
	d, old := openOne(t, disk, LogConfig{}.WithDefaults())
	other := openTestDir(t, disk, "/other", Events{})
	defer other.Abandon()
	future := assert.Must(other.OpenFuture(old.name, testID, LogConfig{}.WithDefaults()))
	for _, l := range []*Log{old, future} {
		b := batch.NewBuilder(batch.None)
		b.SetProducer(1, 0, 0)
		b.SetTransactional(true)
		b.Append(simNow, nil, []byte("v"))
		assert.Must(l.Append(assert.Must(b.Bytes()), Append{}))
	}
	old.SetHighWatermark(1)
	assert.NoError(t, future.Flush())
	assert.NoError(t, d.Close())

	d, old = openOne(t, disk, LogConfig{}.WithDefaults())
	defer d.Abandon()
	assert.NoError(t, future.Promote(old))
	assert.Equal(t, "the first unstable offset", future.StableBound(), 0)
	assert.Equal(t, "the producer is known", assert.Must(future.KnowsProducer(1)), true)
}
