// SPDX-License-Identifier: Apache-2.0

package controllerapi

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/extension"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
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
		l.renew(began, terms.length())
		l.renew(at(-time.Second), time.Hour) // an answer that was late
		check("a heartbeat ago", at(400*time.Millisecond), false, true)
		check("a session without the margin ago", at(1500*time.Millisecond), false, false)
		// The machine slept for a minute: the monotonic clock did not go on.
		slept := at(400 * time.Millisecond)
		l.sent = l.sent.Round(0).Add(-time.Minute) // only its wall time tells
		check("after a sleep", slept, false, false)
		l.renew(slept, terms.length())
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

// Whatever the timeouts are, a lease outlasts the pause between two heartbeats, and ends before any controller can fence.
func TestLeasesHoldForAllTimeouts(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	for range 1000 {
		session := time.Duration(100+random.IntN(30_000)) * time.Millisecond
		election := time.Duration(50+random.IntN(30_000)) * time.Millisecond
		times := NewLeaseTimes(session, election)
		if length := times.length(); length < session/2 || length >= session || length+election > session+times.Grace {
			t.Fatalf("%+v: the lease lasts %v", times, length)
		}

		var l lease
		now := time.Now()
		l.tick(now)
		if !l.holds(times, true, now) {
			t.Fatalf("%+v: the lease of the controller's own broker does not hold", times)
		}

		var tags kmsg.Tags
		times.setIn(&tags)
		if named, ok := leaseTimesOf(&tags); !ok || named != times {
			t.Fatalf("%+v arrives as %+v", times, named)
		}
	}
	assert.Equal(t, "the grace period at the defaults", NewLeaseTimes(2*time.Second, 500*time.Millisecond).Grace, 0)
}

func TestMalformedLeaseTimesCountAsNone(t *testing.T) {
	t.Parallel()
	for _, content := range [][]byte{nil, {2}, {2, 2, 0x80}, {1, 2, 2}} {
		var tags kmsg.Tags
		tags.Set(extension.TagSession, content)
		if times, ok := leaseTimesOf(&tags); ok {
			t.Errorf("%v is read as %+v", content, times)
		}
	}
}
