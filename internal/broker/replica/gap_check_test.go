// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func TestAFollowerGetsWhatAnEarlierReleaseSkips(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	defer c.close()
	leader := c.member(1)
	leader.skips.Store(true)
	c.commit(func(img *meta.Image) []meta.Record {
		b := *img.Broker(1)
		b.Features = []meta.FeatureRange{{Name: meta.GregorVersion, Min: 1, Max: meta.RemoteLevel}}
		return []meta.Record{meta.BrokerRecord{Broker: b}}
	})
	c.link(2, 1, false)
	c.topic(1, "t", 1, nil)

	const batches = 8
	for i := range batches {
		assert.Must(leader.table.Named("t", 0).Append(records(t, 100+i, 1), 1, AppendOptions{ExpectedEpoch: NoEpoch}))
	}
	c.link(2, 1, true)
	follower := c.member(2).table.Named("t", 0)
	c.eventually("the follower's end", func() bool { return follower.LogEnd() == batches })

	assert.Equal(t, "the follower's batches", batchesOf(rawLog(t, follower)), batchesOf(rawLog(t, leader.table.Named("t", 0))))
}

func TestAGapIsConfirmedByAFetchOfOneByte(t *testing.T) {
	t.Parallel()
	const end, usual = 10, 1000
	for _, c := range []struct {
		name        string
		leaderSkips bool
		answers     []int64 // These are their base offsets. Only the last answer is admitted.
		limits      []int32 // of their fetches
	}{
		{"this release", false, []int64{15}, []int32{usual}},
		{"no gap", true, []int64{10}, []int32{usual}},
		{"skipped batches", true, []int64{40, 10}, []int32{usual, 1}},
		{"compaction", true, []int64{15, 15, 15}, []int32{usual, 1, usual}},
		{"both", true, []int64{40, 15, 40, 15}, []int32{usual, 1, usual, 1}},
	} {
		var g gapCheck
		for i, base := range c.answers {
			assert.Equal(t, c.name+": the limit", g.fetchBytes(usual), c.limits[i])
			g.admits(nil, end, c.leaderSkips) // An answer without room for the partition changes nothing.

			v := batch.View(records(t, 100, 1))
			v.SetBaseOffset(base)
			assert.Equal(t, c.name+": admitted", g.admits(v, end, c.leaderSkips), i == len(c.answers)-1)
		}
		assert.Equal(t, c.name+": the limit afterwards", g.fetchBytes(usual), usual)
	}
}
