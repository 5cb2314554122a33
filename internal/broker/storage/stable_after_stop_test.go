// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// A follower often stops before it has heard that its last marker is committed, and nothing may be appended afterwards.
func TestATransactionThatEndedBeforeACleanStopBecomesStable(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	d, l := openOne(t, mem, LogConfig{}.WithDefaults())
	b := batch.NewBuilder(batch.None)
	b.SetProducer(1, 0, 0)
	b.SetTransactional(true)
	b.Append(simNow, nil, []byte("v"))
	assert.Must(l.Append(assert.Must(b.Bytes()), Append{}))
	assert.Must(l.Append(marker(t, 1, 0, false, 1), Append{Origin: Coordinator}))
	l.SetHighWatermark(1)
	assert.NoError(t, d.Close())

	d, l = openOne(t, mem, LogConfig{}.WithDefaults())
	defer d.Abandon()
	if got := l.StableBound(); got != 0 {
		t.Fatalf("first unstable offset %d while the marker is not committed, want 0", got)
	}
	l.SetHighWatermark(2)
	if got := l.StableBound(); got != -1 {
		t.Fatalf("first unstable offset %d after the marker is committed, want -1", got)
	}
}
