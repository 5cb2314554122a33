// SPDX-License-Identifier: Apache-2.0

package membership

import (
	"context"
	"slices"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/broker/meta"
)

// The heartbeats report the cordoned directories, and the controller places new replicas by them.
//
// Differs from Kafka, where cordons need metadata.version 4.3. Here they work at every version, because a cluster that
// has cordons may still be at 4.2.

const (
	// cordonTimeout bounds AwaitCordons. The setting is stored by then, and a later heartbeat reports it.
	cordonTimeout = 2 * time.Second
	cordonCheck   = 2 * time.Millisecond
)

// AwaitCordons waits briefly until the metadata has the directories that this broker has cordoned.
func (m *Membership) AwaitCordons(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, cordonTimeout)
	defer cancel()

	for ctx.Err() == nil && !m.cordonsAreKnown() {
		_ = wait.Sleep(ctx, cordonCheck) // The loop ends with ctx.
	}
}

func (m *Membership) cordonsAreKnown() bool {
	b := m.cfg.Image().Broker(m.cfg.Settings().NodeID)
	if b == nil {
		return true // This node is only a controller.
	}
	cordoned := m.cfg.Cordoned()
	isUnknown := func(d meta.UUID) bool { return !slices.Contains(b.Cordoned, d) }
	return len(cordoned) == len(b.Cordoned) && !slices.ContainsFunc(cordoned, isUnknown)
}
