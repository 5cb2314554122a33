// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"context"
	"time"
)

// TransferLeadership transfers the leadership to another voter. It returns when this voter does
// not lead any more, or ctx ends, and at once if no other voter has sent a message within the
// last election timeout.
func (n *Node) TransferLeadership(ctx context.Context) {
	leads := func() bool { s := n.Status(); return s.ID != 0 && s.Leader == s.ID }
	if !leads() {
		return
	}
	none := make(chan struct{})
	since := time.Now().Add(-n.cfg.Tick * time.Duration(n.cfg.ElectionTicks))
	if n.do(func() {
		if !n.core.transferLeadership(since) {
			close(none)
		}
	}) != nil {
		return
	}
	for {
		moved := n.LeaderChanged()
		if !leads() {
			return
		}
		select {
		case <-moved:
		case <-none:
			return
		case <-n.done:
			return
		case <-ctx.Done():
			return
		}
	}
}
