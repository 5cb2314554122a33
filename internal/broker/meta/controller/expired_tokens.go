// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
)

// removeExpiredTokens enqueues the removal of expired delegation tokens when it is due. On the loop.
func (m *Members) removeExpiredTokens(now time.Time) {
	if m.img.TokenBytes() == 0 || now.Sub(m.tokensCheckedAt) < m.cfg.TokenCheck {
		return
	}
	m.tokensCheckedAt = now
	m.c.enqueue("remove expired tokens", func(img *meta.Image) ([]meta.Record, error) {
		records, more := plan.RemoveExpiredTokens(img, m.c.cfg.Clock.Read(m.c.cfg.Now()))
		if more {
			m.tokensCheckedAt = time.Time{}
		}
		return records, nil
	})
}
