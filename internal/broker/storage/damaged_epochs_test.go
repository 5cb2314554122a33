// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"testing"
	"testing/synctest"
)

func TestTheFirstBatchOfAnEpochIsAlwaysCommitted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRestartable(t, LogConfig{}.WithDefaults())
		for _, epoch := range []int32{0, 0, 1, 1} {
			synctest.Wait()
			r.ok(r.AssignEpoch(epoch, r.End()))
			_, err := r.Append(testBatch(1, 1, 1), Append{LeaderEpoch: epoch})
			r.ok(err)
		}
		synctest.Wait()
		if r.Flushed() != 3 {
			t.Errorf("a log that is not durable is flushed up to %d, want 3", r.Flushed())
		}
	})
}
