// SPDX-License-Identifier: Apache-2.0

package coord

import (
	"testing"
	"time"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/clockstep"
)

func TestTheLaterTimeAfterAChangeOfTheClock(t *testing.T) {
	t.Parallel()
	began := time.Now()
	timersAfter := began.Add(time.Second)
	fromRecord := time.UnixMilli(began.Add(time.Minute).UnixMilli())
	assert.Equal(t, "the later time without a change of the clock", later(fromRecord, timersAfter, began), fromRecord)

	now := clockstep.By(began, time.Hour)
	assert.Equal(t, "the later time after the clock was set ahead", later(fromRecord, timersAfter, now), timersAfter)

	// The pause has long ended, although its wall time lies ahead of the deadline.
	now = clockstep.By(began.Add(time.Minute), -time.Hour)
	fromRecord = time.UnixMilli(now.Add(5 * time.Second).UnixMilli())
	assert.Equal(t, "the later time after the clock was set back", later(fromRecord, timersAfter, now), fromRecord)
}
