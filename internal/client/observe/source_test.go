// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestCollectingPausesAndEndsWithoutUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dials atomic.Int32
		s := New([]kgo.Opt{kgo.RequestRetries(0), kgo.Dialer(func(context.Context, string, string) (net.Conn, error) {
			dials.Add(1)
			return nil, errors.New("refused")
		})}, nil, DefaultTolerance)
		defer s.Close()
		use := func() { _, _ = s.Snapshot(t.Context()) } // it fails, since no broker responds
		asksDuring := func(step func()) bool {
			before := dials.Load()
			step()
			return dials.Load() > before
		}
		wait := func(d time.Duration) func() { return func() { time.Sleep(d) } }
		runs := func() bool {
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.current != nil
		}
		for _, state := range []string{"new", "paused", "ended"} {
			if !asksDuring(use) {
				t.Fatalf("%s: the caller did not wait for a new snapshot", state)
			}
			if asksDuring(use) || !asksDuring(wait(2*interval)) {
				t.Fatalf("%s: a snapshot in use is not renewed after its interval, and only then", state)
			}
			if asksDuring(wait(idleAfter-3*interval)) || !runs() {
				t.Fatalf("%s: no pause without use", state)
			}
			if state != "new" {
				if asksDuring(wait(2*interval)) || runs() {
					t.Fatalf("%s: no end without use", state)
				}
			}
		}
	})
}
