// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"testing"

	"gregor/internal/testing/assert"
)

func (w *fakeWorker) showsSkipped() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.backlog.HasSkipped
}

func TestATableRemembersThatItLacksSkippedRecords(t *testing.T) {
	for _, mode := range []string{"append", "upsert"} {
		for _, by := range []string{"converter", "sink"} {
			r, name := newRig(t, 1, "table.layout=1 mode="+mode), mode+", skipped by the "+by
			r.Tolerant = true
			assert.Must(r.start())
			assert.NoError(t, r.commit(0, `1={"v":1}`))
			assert.Equal(t, name+": before", r.showsSkipped(), false)

			line := `2={"v":"text"}`
			if by == "converter" {
				r.task.Skipped("t", 1)
				line = `2={"v":2}`
			}
			assert.NoError(t, r.commit(0, line))
			assert.Equal(t, name+": after", r.showsSkipped(), true)

			assert.Must(r.start())
			assert.Equal(t, name+": after a restart", r.showsSkipped(), true)
			assert.Equal(t, name+": gap", r.showsGap(), mode == "upsert")
		}
	}
}
