// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/objstore"
	"gregor/internal/testing/assert"
)

func TestReadingKeepsToItsRate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		rate := int64(1000)
		pace, began := &readPace{rate: func() int64 { return rate }}, time.Now()
		for _, bytes := range []int{30, 70, 4900} {
			assert.NoError(t, pace.wait(t.Context(), bytes))
		}
		assert.Equal(t, "the time for 5000 bytes", time.Since(began), 5*time.Second)

		rate = 0
		assert.Equal(t, "the end at a rate of 0", errors.Is(pace.wait(t.Context(), 1), errReadingOff), true)
	})
}

func TestScrubThatFailsTwiceIsReported(t *testing.T) {
	t.Parallel()
	r := newDriverRig(t, true)
	assert.NoError(t, r.checkStores(t.Context()))
	r.store.Store.(*objstore.Memory).SetFaults(func(op objstore.Operation, _ string) (f objstore.Fault) {
		if op == objstore.OpList {
			f.Err = objstore.ErrDenied
		}
		return f
	})

	v := &scrubber{Service: r.Service}
	for _, want := range []bool{false, true} {
		v.listWhenDue(t.Context())
		assert.Equal(t, "whether the points are unverified", r.Health().Unverified != "", want)
	}
}
