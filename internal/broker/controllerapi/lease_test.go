// SPDX-License-Identifier: Apache-2.0

package controllerapi

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestLease: it holds no longer than the controller may not fence this broker,
// and not after a pause, whichever clock tells of that.
func TestLease(t *testing.T) {
	t.Parallel()
	terms := LeaseTimes{Session: 2 * time.Second, Election: 500 * time.Millisecond}
	synctest.Test(t, func(t *testing.T) {
		var l lease
		began := time.Now()
		at := began.Add
		check := func(what string, now time.Time, controls, want bool) {
			t.Helper()
			if got := l.holds(terms, controls, now); got != want {
				t.Errorf("%s: holds %v", what, got)
			}
		}
		check("nothing was heard of the controller", began, false, false)
		l.renew(began)
		l.renew(at(-time.Second)) // an answer that was late
		check("a heartbeat ago", at(400*time.Millisecond), false, true)
		check("a session without the margin ago", at(1500*time.Millisecond), false, false)
		// The machine slept for a minute: the monotonic clock did not go on.
		slept := at(400 * time.Millisecond)
		l.sent = l.sent.Round(0).Add(-time.Minute) // only its wall time tells
		check("after a sleep", slept, false, false)
		l.renew(slept)
		check("after the next heartbeat", slept, false, true)
		l.revoke()
		check("fenced", slept, false, false)

		l = lease{}
		for d := range 10 {
			l.tick(at(time.Duration(d) * leaseTick))
		}
		check("the controller is here", at(10*leaseTick), true, true)
		check("stopped, and asked before the clock was looked at", at(time.Minute), true, false)
		l.tick(at(time.Minute))
		check("just resumed", at(time.Minute+leaseTick), true, false)
		for d := time.Duration(0); d <= 2*terms.Election+leaseTick; d += leaseTick {
			l.tick(at(time.Minute + d))
		}
		check("two elections later", at(time.Minute+2*terms.Election+leaseTick), true, true)
		terms.Session = time.Second
		check("with sessions as short as elections", at(time.Minute+2*terms.Election+leaseTick), true, false)
	})
}
