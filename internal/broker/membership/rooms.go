// SPDX-License-Identifier: Apache-2.0

package membership

import (
	"fmt"
	"sync"

	"gregor/internal/base/memory"
	"gregor/internal/broker/meta/plan"
)

// Rooms knows how much memory the other brokers have left for new partitions. The zero value knows none, and admits everything.
type Rooms struct {
	mu    sync.Mutex // It guards what follows, and is a leaf.
	peers []plan.Room
	// admitted has the bytes since each of the last replies, the newest first. A peer's report may be too old to include them.
	admitted [3]int64
}

// Replied takes the rooms from the reply to a heartbeat. If it has none, the former ones are forgotten, since they may never return.
func (r *Rooms) Replied(peers *plan.PeerVitals) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.peers = nil
	if peers != nil {
		r.peers = peers.Rooms
	}
	r.admitted = [3]int64{0, r.admitted[0], r.admitted[1]}
}

// Admit returns an error if one of the other brokers has no room for so many more bytes.
func (r *Rooms) Admit(use memory.Use, bytes int64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, peer := range r.peers {
		if peer.Bytes < bytes+r.admitted[0]+r.admitted[1]+r.admitted[2] {
			return fmt.Errorf("broker %d has no memory for more %s within its limit of %d MiB", peer.Broker, use, peer.Limit>>20)
		}
	}
	r.admitted[0] += bytes
	return nil
}
