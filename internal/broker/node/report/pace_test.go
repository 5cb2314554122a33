// SPDX-License-Identifier: Apache-2.0

package report

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPausesOfAReport(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		background   bool
		work, paused time.Duration
	}{
		{false, time.Second, 0},
		{true, reportSlice / 2, 0},
		{true, 10 * reportSlice, 10 * reportPause},
		{true, time.Second, maxReportPauses},
	} {
		synctest.Test(t, func(t *testing.T) {
			const unit = reportSlice / 4
			began, p := time.Now(), newPacer(c.background)
			for range c.work / unit {
				time.Sleep(unit)
				p.step()
			}
			if paused := time.Since(began) - c.work; paused < c.paused || paused >= c.paused+reportPause {
				t.Errorf("%+v: paused for %v", c, paused)
			}
		})
	}
}
