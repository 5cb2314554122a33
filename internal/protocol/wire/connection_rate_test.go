// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"net"
	"sync/atomic"
	"testing"
	"time"
)

// TestConnectionQuota: a refused connection is not served and is closed after the wait; those after it
// are served, also while others wait.
func TestConnectionQuota(t *testing.T) {
	t.Parallel()
	var refuse atomic.Int64
	s, addr := start(t, Config{Handler: newEcho(), ConnectionQuota: func(listener, ip string) time.Duration {
		if listener != "PLAINTEXT" || ip != "127.0.0.1" {
			t.Errorf("a connection from %s on %s", ip, listener)
		}
		return time.Duration(refuse.Load())
	}})
	s.SetLimits(Limits{MaxPerSec: 1, MaxPerIP: 10})
	refuse.Store(int64(300 * time.Millisecond))
	began := time.Now()
	refused := dial(t, addr)
	send(t, refused, frame(0, 0, 1, nil))
	wantClosed(t, refused)
	if took := time.Since(began); took < 250*time.Millisecond {
		t.Errorf("closed after %v", took)
	}
	refuse.Store(int64(time.Hour))
	const waiting = 40 // if they used up the rate of all, accepting them would take longer than until waits
	var waits net.Conn
	for range waiting {
		waits = dial(t, addr)
	}
	until(t, "they wait", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return len(s.refused) == waiting
	})
	refuse.Store(0)
	c := dial(t, addr)
	send(t, c, frame(0, 0, 2, nil))
	receive(t, c)
	if s.Connections() != 1 {
		t.Errorf("%d connections", s.Connections())
	}
	if err := s.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	wantClosed(t, waits)
}
