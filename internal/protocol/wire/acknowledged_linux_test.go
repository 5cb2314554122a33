// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"testing"
	"time"
)

func TestAcknowledgedBytesAreProgress(t *testing.T) {
	t.Parallel()
	s, addr := start(t, Config{Handler: newEcho(), WriteStall: time.Minute})
	client := dial(t, addr)
	send(t, client, frame(0, 0, 1, make([]byte, 50_000)))
	receive(t, client)
	until(t, "idle", func() bool { return s.inPhase(phaseIdle) == 1 })

	// The lock keeps the sweeper away while the connection seems to be within a write that began an hour ago.
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		until(t, "acknowledged", func() bool { return acknowledgedBytes(c.raw) >= 50_000 })
		for look, want := range []EventKind{"", SlowReader} {
			c.acknowledged.Store(int64(look) * 50_000)
			c.writeProgress.Store(s.nanos(time.Now().Add(-time.Hour)))
			c.noteReaderProgress()
			if got := c.overdue(s.nanos(time.Now()), pressure{}); got != want {
				t.Errorf("with %d of 50,000 bytes known before, the timeout is %q, want %q", look*50_000, got, want)
			}
		}
		c.out.end()
	}
}
