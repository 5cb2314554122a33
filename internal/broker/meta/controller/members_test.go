// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"testing"
	"time"

	"gregor/internal/broker/meta"
)

func TestSessionsPauseWhileTheLogIsStalled(t *testing.T) {
	t.Parallel()
	for _, stalled := range []bool{false, true} {
		c := New(Config{})
		log := newFakeLog(c, 1)
		c.log = log
		if stalled {
			close(log.stall)
		}

		m := NewMembers(c, MembersConfig{Session: time.Second})
		m.start(brokersOf(t, meta.Broker{ID: 1, Epoch: 11}))
		for range 2 * time.Second / tickInterval {
			m.tick(m.tickedAt.Add(tickInterval))
		}
		m.Close()

		if m.fencing == stalled {
			t.Errorf("the log is stalled: %t; a silent broker is fenced: %t", stalled, m.fencing)
		}
	}
}
