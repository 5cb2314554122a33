// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"fmt"
	"testing"

	"gregor/internal/protocol/batch"
)

// The leader has just appended the damaged batch, and so sends it unchecked to a follower that is behind.
func TestFollowerDoesNotCopyFreshDamage(t *testing.T) {
	t.Parallel()
	const batches = 12
	for place, at := range places {
		for _, damaged := range []int64{2, 5, batches - 1} {
			t.Run(fmt.Sprintf("%s of batch %d", place, damaged), func(t *testing.T) {
				t.Parallel()
				c := newCluster(t, 3)
				defer c.close()
				c.topic(1, "t", 1, nil)
				leader := c.member(1)
				for i := range 2 { // after the second, the follower no longer asks for checks
					if _, err := c.produce(leader, "t", records(t, 100+i, 1)); err != nil {
						t.Fatal(err)
					}
				}
				c.link(3, 1, false)
				for i := 2; i < batches; i++ {
					_, err := leader.table.Named("t", 0).Append(records(t, 100+i, 1), 1, AppendOptions{ExpectedEpoch: NoEpoch})
					if err != nil {
						t.Fatal(err)
					}
				}
				c.eventually("the records on node 2", func() bool { return c.member(2).table.Named("t", 0).LogEnd() == batches })
				want := rawLog(t, leader.table.Named("t", 0))
				flip(t, leader.fs, "/d1/t-0/00000000000000000000.log", damaged*int64(len(want)/batches)+at)
				c.link(3, 1, true)
				c.eventually("the leader's repair", func() bool { return leader.table.Named("t", 0).Damage().Repaired == 1 })
				c.same("t", batches)
				if got := rawLog(t, c.member(3).table.Named("t", 0)); string(got) != string(want) {
					t.Errorf("the follower has %v, want %v", batchesOf(got), batchesOf(want))
				}
			})
		}
	}
}

func TestContinuingBytes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		batches [][2]int // base offset and leader epoch, of one record each
		want    int      // batches that continue a log that ends at offset 10 in epoch 3
	}{
		{"all continue", [][2]int{{10, 3}, {11, 3}}, 2},
		{"a gap", [][2]int{{10, 3}, {75, 3}}, 1},
		{"an offset that falls", [][2]int{{8, 3}, {11, 3}}, 0},
		{"a higher epoch", [][2]int{{10, 3}, {11, 7}, {12, 7}}, 1},
		{"a lower epoch", [][2]int{{10, 2}}, 0},
	} {
		var all []byte
		for _, b := range c.batches {
			v := batch.View(records(t, 100, 1))
			v.SetBaseOffset(int64(b[0]))
			v.SetLeaderEpoch(int32(b[1]))
			all = append(all, v...)
		}
		if got := continuingBytes(all, 10, 3) * len(c.batches) / len(all); got != c.want {
			t.Errorf("%s: %d batches continue the log, want %d", c.name, got, c.want)
		}
	}
}
