// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"testing"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

func TestANewControllerAddsTheGracePeriodToTheFirstSessions(t *testing.T) {
	t.Parallel()
	const session, grace = time.Hour, 10 * time.Hour
	m := NewMembers(New(Config{}), MembersConfig{Session: session, Grace: grace})
	defer m.Close()

	began := time.Now()
	m.start(brokersOf(t, meta.Broker{ID: 1, Epoch: 11}, meta.Broker{ID: 2, Epoch: 12}))
	m.sessions.heartbeat(2, 12, 0, began) // Its answer may be lost.
	assert.Equal(t, "expired within the grace period", len(m.sessions.expired(began.Add(grace+session/2))), 0)
	assert.Equal(t, "expired after the grace period", m.sessions.expired(began.Add(grace+2*session)), []int32{1, 2})
}
