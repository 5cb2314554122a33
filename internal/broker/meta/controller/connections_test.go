// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

// A broker that is fenced while it runs still relies on its lease.
func TestARefusalCountsOnlyOnAPathThatWasOpen(t *testing.T) {
	t.Parallel()
	for _, firewall := range []bool{false, true} {
		var refuses atomic.Bool
		refuses.Store(firewall)
		c := New(Config{})
		m := NewMembers(c, MembersConfig{
			Session: time.Hour, ChecksPath: true, Stopped: func(context.Context, *meta.Broker) bool { return refuses.Load() },
		})
		m.start(brokersOf(t, meta.Broker{ID: 1, Epoch: 11}))
		m.Connected(1, 11, "connection")
		m.wg.Wait()
		for _, event := range c.events {
			event()
		}

		refuses.Store(true)
		closed := time.Now()
		m.connections.disconnected(1, 11, "connection", closed)
		m.probe(closed.Add(closedGrace))
		assert.Equal(t, fmt.Sprint("is probed, with a firewall: ", firewall), m.connections.probing > 0, !firewall)
		m.Close()
	}
}
