// SPDX-License-Identifier: Apache-2.0

package api

import (
	"sync"
	"testing"

	"gregor/internal/testing/assert"
)

func TestFollowersDoNotInheritTheTableOfAProbe(t *testing.T) {
	isReused := func(replica, sessionEpoch int32) bool {
		var pool sync.Pool
		for range 100 { // A pool may drop any single state.
			s := &fetchState{pool: &pool, partitions: make([]fetchPartition, maxProbePartitions)}
			s.request.replica, s.request.sessionEpoch = replica, sessionEpoch
			s.Release()
			if pool.Get() != nil {
				return true
			}
		}
		return false
	}

	assert.Equal(t, "a follower's state is reused", isReused(2, 1), true)
	assert.Equal(t, "a consumer's state is reused", isReused(-1, finalEpoch), true)
	assert.Equal(t, "a probe's state is reused", isReused(2, finalEpoch), false)
}
