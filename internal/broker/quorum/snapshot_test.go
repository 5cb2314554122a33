// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

func TestTheSyncOfALargeSnapshotFindsLessThanABatch(t *testing.T) {
	t.Parallel()
	load, value := meta.NewLoader(1), strings.Repeat("x", 10_000)
	for i := range 350 {
		setting := meta.ConfigRecord{Resource: meta.Resource{Type: meta.BrokerResource}, Key: fmt.Sprint(i), Value: &value}
		assert.NoError(t, load.Add(setting))
	}
	disk := vfs.NewFaulty(vfs.NewMem())
	assert.NoError(t, disk.MkdirAll(simDir))
	var written int64
	disk.Add(vfs.Rule{Ops: vfs.OpSync, Before: func(c vfs.Call) { written += c.N }})

	size := assert.Must(writeSnapshot(disk, simDir, snapshotMeta{conf: bootstrapConf(nil)}, load.Image()))
	if size < 3*snapshotBatchBytes || size-written >= snapshotBatchBytes {
		t.Errorf("%d of %d bytes were written before the sync, want all but less than a batch", written, size)
	}
}
