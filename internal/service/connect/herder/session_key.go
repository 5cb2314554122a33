// SPDX-License-Identifier: Apache-2.0

package herder

import (
	"context"
	"crypto/rand"
	"math"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
)

// SessionKey returns the key for requests between workers, and whether the group signs them (KIP-507).
func (h *Herder) SessionKey() (key store.SessionKey, signed bool) {
	return h.configs.Load().SessionKey, h.membership.Load().protocol != plan.Compatible
}

// rotateKeys writes a new session key whenever this worker leads and the old one has expired.
func (h *Herder) rotateKeys(ctx context.Context) {
	for ctx.Err() == nil {
		m, changed := h.membership.Watch()
		var due <-chan time.Time
		if m.stable && m.leader && m.protocol == plan.Sessioned {
			due = time.After(h.keyLifetime(h.configs.Load().SessionKey))
		}
		select {
		case <-due:
			if err := h.asLeader(ctx, h.writeKey); err != nil && ctx.Err() == nil {
				h.Log.Warn("cannot write a new session key; trying again", "error", err)
			}
			_ = wait.Sleep(ctx, retryPause)
		case <-changed:
		case <-ctx.Done():
		}
	}
}

func (h *Herder) keyLifetime(key store.SessionKey) time.Duration {
	switch ttl := h.Settings.Millis("inter.worker.key.ttl.ms"); {
	case key.Algorithm != h.Settings.String("inter.worker.key.generation.algorithm"):
		return 0
	case ttl == 0:
		return math.MaxInt64
	default:
		return time.Until(time.UnixMilli(key.Created).Add(ttl))
	}
}

func (h *Herder) writeKey(u update) error {
	key := store.SessionKey{
		Key:       make([]byte, h.Settings.Int("inter.worker.key.size")/8),
		Algorithm: h.Settings.String("inter.worker.key.generation.algorithm"), Created: time.Now().UnixMilli(),
	}
	_, _ = rand.Read(key.Key) // It never fails.
	return u.write(key.Record())
}
