// SPDX-License-Identifier: Apache-2.0

package services

import (
	"sync/atomic"

	"gregor/internal/broker/meta"
)

// earlierRelease is what the brokers' registrations showed when this node started.
type earlierRelease struct{ level atomic.Int32 }

// EarlierLevel returns the highest gregor.version that both the running brokers and this node's last process supported, or 0.
func (e *earlierRelease) EarlierLevel() int16 { return int16(e.level.Load()) }

// NoteRegistrations must be called before the broker registers, which replaces the registration of its last process.
func (h *Host) NoteRegistrations(img *meta.Image, self int32) {
	var lowest int16
	for b := range img.Brokers() {
		if b.Fenced && b.ID != self {
			continue // It may have been retired several releases ago.
		}
		for _, f := range b.Features {
			if f.Name == meta.GregorVersion && (lowest == 0 || f.Max < lowest) {
				lowest = f.Max
			}
		}
	}
	h.Services.level.Store(int32(lowest))
}
