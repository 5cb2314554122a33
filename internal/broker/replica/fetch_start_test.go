// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"testing"
	"time"

	"gregor/internal/testing/assert"
)

func TestAFollowerOnAFullDiskFetchesOnlyUntilItHasTheStart(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		pause              time.Duration
		wanted, start      int64
		wantFrom, wantNext int64
	}{
		"room on the disk":            {wanted: 5, wantFrom: 9},
		"no trim is known":            {pause: time.Second, wantFrom: beyondEveryLog},
		"the start is to be raised":   {pause: time.Second, wanted: 5, start: 2, wantFrom: 9, wantNext: 5},
		"the start is to be reported": {pause: time.Second, wanted: 5, start: 5, wantFrom: beyondEveryLog},
	} {
		probe, q := startProbe{wanted: c.wanted}, FetchPartition{From: 9, Start: c.start}
		probe.adjust(&q, c.pause, false)
		assert.Equal(t, name+": fetch offset and wanted start", []int64{q.From, probe.wanted}, []int64{c.wantFrom, c.wantNext})
	}
}
