// SPDX-License-Identifier: Apache-2.0

package segment

import (
	"fmt"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func TestASegmentHasSeenEachEmptyBatchThatItReturns(t *testing.T) {
	t.Parallel()
	for isEmpty, v := range map[bool]batch.View{false: made(t, 100), true: batch.Filler(100, 2)} {
		w := begin(t, vfs.NewMem())
		appended := assert.Must(Create(w.config(), dir, 100, ""))
		h := assert.Must(appended.File())
		assert.NoError(t, appended.Append(h, v, []batch.View{v}, Ahead{}))
		assert.NoError(t, w.append(t, appended, 2))
		appended.Retire()
		assert.NoError(t, appended.Seal())

		size, next := appended.End()
		check := func(how string, s *Segment) {
			what := fmt.Sprintf("%s with an empty batch: %t", how, isEmpty)
			assert.Equal(t, what+": bytes", assert.Must(s.Find(h, 100, next, size, true, TrustRecent)).N, size)
			assert.Equal(t, what, s.SawEmptyBatch(), isEmpty)
		}
		check("appended", appended)
		check("opened", Open(w.config(), dir, Known{Base: 100, Size: size, Next: next}))
		recovered, _ := w.recovered(t, next)
		check("recovered", recovered)
		assert.Equal(t, "rebuilt indexes", len(w.rebuilt), 0)
		h.Release()
	}
}
