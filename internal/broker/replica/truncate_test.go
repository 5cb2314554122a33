// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"testing"
	"time"

	"gregor/internal/base/vfs"
)

// TestDamagedEndWithinABatch: a follower's log ends in damage, at an offset that lies within a
// batch of the leader. The follower replaces the damage and gets in sync.
func TestDamagedEndWithinABatch(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	defer c.close()
	c.topic(1, "t", 1, nil)
	add := func(id int32, first, n int) (size int64) {
		t.Helper()
		b := records(t, first, n)
		p := c.member(id).table.Named("t", 0)
		if _, err := p.Append(b, -1, AppendOptions{ExpectedEpoch: NoEpoch}); err != nil {
			t.Fatal(err)
		}
		if err := p.Log().Flush(); err != nil {
			t.Fatal(err)
		}
		return int64(len(b))
	}
	first := add(1, 100, 3)
	c.same("t", 3)
	disk := c.member(2).fs
	const points = "/d2/gregor-durable-points"
	old, err := vfs.ReadFile(disk, points)
	if err != nil {
		t.Fatal(err)
	}
	c.link(1, 2, false)
	c.link(2, 1, false)
	add(1, 103, 3) // offsets 3 to 5
	c.elect(1, 2, 1, 2)
	add(2, 200, 2) // 3 and 4
	add(2, 202, 2) // 5 and 6
	c.member(2).stop(false)
	c.elect(1, 1, 1)
	for _, at := range []int64{0, first} {
		flip(t, disk, "/d2/t-0/00000000000000000000.log", at+64)
	}
	// A power cut may leave an older durable point. Then the log does not know where the leader
	// epoch of the damaged offsets 3 and 4 began.
	if err := vfs.WriteFileAtomic(disk, points, old); err != nil {
		t.Fatal(err)
	}
	c.link(2, 1, true)
	c.start(2, disk)
	c.eventually("all in sync", func() bool { return len(c.isr(1)) == 2 })
	repaired := c.member(2).table.Named("t", 0) // Its Damage is empty before the first attempt too.
	c.eventually("the repair", func() bool {
		holes, err := repaired.Log().Holes()
		return err == nil && len(holes) == 0 && len(repaired.Damage().Open) == 0
	})
	if _, err := c.produce(c.member(1), "t", records(t, 106, 1)); err != nil {
		t.Fatal(err)
	}
	c.same("t", 7)
}

// TestDamageInADivergentEnd: the end of a log diverges from the leader's, and all but one of its
// batches there are damaged. It is truncated. If it was repaired before, that batch would stay
// between those of the leader.
func TestDamageInADivergentEnd(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	defer c.close()
	c.topic(1, "t", 1, nil)
	var size int64
	add := func(id int32, batches ...int) {
		t.Helper()
		p := c.member(id).table.Named("t", 0)
		for _, n := range batches {
			b := records(t, 100*int(id)+int(p.LogEnd()), n)
			size = int64(len(b))
			if _, err := p.Append(b, -1, AppendOptions{ExpectedEpoch: NoEpoch}); err != nil {
				t.Fatal(err)
			}
		}
		if err := p.Log().Flush(); err != nil {
			t.Fatal(err)
		}
	}
	add(1, 1)
	c.same("t", 1)
	c.link(1, 2, false)
	c.link(2, 1, false)
	c.elect(1, 2, 1, 2)
	add(2, 1, 1, 1) // offsets 1 to 3
	disk := c.member(2).fs
	c.member(2).stop(false)
	c.elect(1, 1, 1)
	add(1, 2, 1)
	for _, i := range []int64{1, 3} {
		flip(t, disk, "/d2/t-0/00000000000000000000.log", i*size+64)
	}
	c.link(2, 1, true)
	m := c.startPaused(2, disk)
	time.Sleep(100 * time.Millisecond) // some attempts to repair the log
	m.paused.Store(false)
	c.eventually("all in sync", func() bool { return len(c.isr(1)) == 2 })
	c.eventually("the repair", func() bool { return len(m.table.Named("t", 0).Damage().Open) == 0 })
	if _, err := c.produce(c.member(1), "t", records(t, 104, 1)); err != nil {
		t.Fatal(err)
	}
	c.same("t", 5)
}
