// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"testing"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

func TestOnlyRetentionByAgeWaitsForTheClock(t *testing.T) {
	t.Parallel()
	_, l := openOne(t, vfs.NewMem(), LogConfig{Delete: true, Retention: time.Hour, RetentionBytes: 700}.WithDefaults())
	for range 6 {
		appendAt(t, l, simNow, 2)
		assert.NoError(t, l.Roll())
	}
	l.SetHighWatermark(12)
	now := time.UnixMilli(simNow).AddDate(1, 0, 0)
	clock := steady.New(now, 0)

	assert.Equal(t, "segments deleted by size", assert.Must(l.Retain(clock.Read(now))), 3)
	assert.NoError(t, l.IncrementStart(8))
	assert.Equal(t, "segments deleted by a trim", assert.Must(l.Retain(clock.Read(now))), 1)
	clock.Observe(now, 3, []time.Time{now, now})
	assert.Equal(t, "segments deleted by age", assert.Must(l.Retain(clock.Read(now))), 2)
}

func TestProducersThatWroteUnderAClockThatWasBehindStayForTheirTime(t *testing.T) {
	t.Parallel()
	_, l := openOne(t, vfs.NewMem(), LogConfig{}.WithDefaults())
	assert.Must(l.Append(producedBatch(1, 0, false), Append{}))
	truth := time.UnixMilli(simNow)
	behind := truth.AddDate(-1, 0, 0)
	clock := steady.New(behind, 0)

	assert.Must(l.Retain(clock.Read(behind)))
	clock.Observe(behind, 3, []time.Time{behind, truth, truth})
	assert.Must(l.Retain(clock.Read(behind)))

	assert.Must(l.Retain(steady.At(truth.Add(23 * time.Hour))))
	assert.Equal(t, "producers after 23 hours", len(assert.Must(l.Producers())), 1)
	assert.Must(l.Retain(steady.At(truth.Add(24 * time.Hour))))
	assert.Equal(t, "producers after a day", len(assert.Must(l.Producers())), 0)
}
