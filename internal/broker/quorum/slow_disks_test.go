// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/testing/assert"
)

// slowTrio returns voters whose syncs take longer than their election timeout, and their leader.
func slowTrio(t *testing.T, syncTime time.Duration) (*trio, *member) {
	tr := newTrio(t)
	t.Cleanup(func() {
		tr.close()
		time.Sleep(time.Second) // Messages are on their way.
	})
	first, _ := tr.leader()
	for _, m := range tr.members {
		m.syncTime.Store(int64(syncTime))
	}
	_ = first.set(t.Context(), "first") // Nobody can tell this sync from one that hangs.
	time.Sleep(20 * syncTime)

	leader, _ := tr.leader()
	return tr, leader
}

func TestEquallySlowVotersKeepTheirLeader(t *testing.T) {
	t.Parallel()
	for _, syncTime := range []time.Duration{600 * time.Millisecond, 1200 * time.Millisecond, 3 * time.Second, 6 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			t.Logf("syncs take %v", syncTime)
			_, leader := slowTrio(t, syncTime)
			before := leader.node.Status()
			for i := range 20 {
				assert.NoError(t, leader.set(t.Context(), fmt.Sprint(i)))
			}
			if now := leader.node.Status(); now != before {
				t.Errorf("syncs of %v: %+v became %+v", syncTime, before, now)
			}
		})
	}
}

func TestSlowLeaderIsReplacedWhenItsDiskHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr, old := slowTrio(t, 1200*time.Millisecond)
		old.hang.Store(true)
		defer close(old.free)
		if old.set(t.Context(), "hangs") == nil || old.node.Status().Leading {
			t.Error("it leads with a disk that hangs")
		}

		time.Sleep(15 * time.Second)
		next, _ := tr.leader(old)
		assert.NoError(t, next.set(t.Context(), "after"))
	})
}

func TestOneHangEarnsNoPatience(t *testing.T) {
	t.Parallel()
	var s syncTimes
	for _, step := range []struct{ took, want time.Duration }{
		{time.Millisecond, 3 * time.Millisecond}, {time.Minute, 3 * time.Millisecond},
		{time.Millisecond, 3 * time.Millisecond}, {time.Minute, 3 * time.Millisecond},
		{time.Minute, 15 * time.Second},
	} {
		s.add(s.ended, s.ended.Add(step.took))
		if got := s.patience(); got != step.want {
			t.Errorf("the patience after a sync of %v is %v, want %v", step.took, got, step.want)
		}
	}
}

// Leases rely on it.
func TestSlowLeaderWithoutMajorityStopsLeading(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr, leader := slowTrio(t, 3*time.Second)
		go func() { _ = leader.set(t.Context(), "slow") }() // Its outcome is unknown.
		time.Sleep(300 * time.Millisecond)

		tr.cut(leader, true)
		time.Sleep(3*leader.node.cfg.Tick*time.Duration(leader.node.cfg.ElectionTicks) + time.Millisecond)
		if leader.node.Status().Leading {
			t.Error("it leads without a majority")
		}
	})
}

// A full queue would block the connections, and with them the responses that show a majority.
func TestHeartbeatsDoNotFillTheQueueOfASlowLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, leader := slowTrio(t, 4500*time.Millisecond)
		for i := range 120 {
			go func() { _ = leader.set(t.Context(), fmt.Sprint(i)) }()
			time.Sleep(500 * time.Millisecond)
			if len(leader.node.calls) == maxCalls {
				t.Fatalf("the queue is full after %d changes", i)
			}
		}
	})
}

func TestDescribeDoesNotWaitForASlowSync(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, leader := slowTrio(t, 3*time.Second)
		go func() { _ = leader.set(t.Context(), "slow") }()
		time.Sleep(1500 * time.Millisecond)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		d, err := leader.node.Describe(ctx)
		assert.NoError(t, err)
		for _, v := range d.Voters {
			if v.ID != d.ID && time.Since(v.LastFetch) > time.Second {
				t.Errorf("voter %x responds, but is said to be silent for %v", v.ID, time.Since(v.LastFetch))
			}
		}
	})
}
