// SPDX-License-Identifier: Apache-2.0

package inflight

import (
	"testing"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/testing/assert"
)

func TestALeaderThatIsAheadDeliversEarlyButExpiresNothingEarly(t *testing.T) {
	hour := func(n time.Duration) int64 { return epoch.Add(n * time.Hour).UnixMilli() }
	ahead := epoch.Add(10 * time.Hour)
	w, c := newWindow(), Claim{Holder: worker, Records: 10, ExpiryTime: steady.At(epoch)}

	w.Acquire(ahead, &c, []Span{
		{First: 0, Last: 0, ExpiresAt: hour(0)},
		{First: 1, Last: 1, NotBefore: hour(1), ExpiresAt: hour(2)},
		{First: 2, Last: 2, NotBefore: hour(20), ExpiresAt: hour(2)},
	})

	assert.Equal(t, "the deliveries", c.Deliveries, []Delivery{{First: 1, Last: 1, Count: 1}})
	assert.Equal(t, "the expired records", w.TakeEvents().Expired, 1)
	assert.Equal(t, "the time until the waiting record is read again", w.Deadline().Sub(ahead), expiryRecheck)
}

func TestAnExpiredRecordIsNotDeliveredWhileTheTimeIsUnknown(t *testing.T) {
	w, c := newWindow(), Claim{Holder: worker, Records: 10}

	w.Acquire(epoch, &c, []Span{
		{First: 0, Last: 0, ExpiresAt: epoch.UnixMilli()},
		{First: 1, Last: 1, ExpiresAt: epoch.UnixMilli() + 1},
	})

	assert.Equal(t, "the deliveries", c.Deliveries, []Delivery{{First: 1, Last: 1, Count: 1}})
	assert.Equal(t, "the expired records", w.TakeEvents().Expired, 0)
	assert.Equal(t, "the time until the record is read again", w.Deadline().Sub(epoch), expiryRecheck)
}
