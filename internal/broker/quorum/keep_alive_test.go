// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"testing"
	"testing/synctest"
	"time"
)

// Voters that take several election timeouts to apply a change keep their leader, and blame no disk.
func TestSlowChangeCausesNoElection(t *testing.T) {
	t.Parallel()
	cases := map[string]struct{ leader, followers bool }{"leader": {true, false}, "followers": {false, true}, "all": {true, true}}
	for name, slow := range cases {
		synctest.Test(t, func(t *testing.T) {
			tr := newTrio(t)
			defer time.Sleep(time.Second) // for messages on their way
			defer tr.close()
			leader, _ := tr.leader()
			if err := leader.set(t.Context(), "before"); err != nil {
				t.Fatal(err)
			}
			tr.everywhere("before")
			before := leader.node.Status()
			for _, m := range tr.members {
				if (m == leader && slow.leader) || (m != leader && slow.followers) {
					m.applyTime.Store(int64(5 * time.Second))
				}
			}
			if err := leader.set(t.Context(), "slow"); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			tr.everywhere("slow")
			time.Sleep(3 * time.Second)
			if now := leader.node.Status(); now != before {
				t.Errorf("%s: %+v became %+v", name, before, now)
			}
		})
	}
}

// Leases rely on it.
func TestBusyLeaderWithoutMajorityStopsLeading(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr := newTrio(t)
		defer time.Sleep(time.Second)
		defer tr.close()
		leader, _ := tr.leader()
		if err := leader.set(t.Context(), "before"); err != nil {
			t.Fatal(err)
		}
		leader.applyTime.Store(int64(10 * time.Second))
		go func() { _ = leader.set(t.Context(), "slow") }() // its outcome is unknown
		time.Sleep(3 * time.Second)
		if !leader.node.Status().Leading {
			t.Fatal("it does not lead, although the others respond")
		}
		tr.cut(leader, true)
		time.Sleep(3*leader.node.cfg.Tick*time.Duration(leader.node.cfg.ElectionTicks) + time.Millisecond)
		if leader.node.Status().Leading {
			t.Error("it leads without a majority")
		}
		tr.leader(leader)
	})
}
