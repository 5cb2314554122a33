// SPDX-License-Identifier: Apache-2.0

package quorum

import "sync"

// leaderChange notifies waiting goroutines when the leader changes.
//
// Concurrency: mu is a leaf. next is closed and replaced at each change.
type leaderChange struct {
	mu   sync.Mutex
	next chan struct{}
}

func (m *leaderChange) wait() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.next == nil {
		m.next = make(chan struct{})
	}
	return m.next
}

func (m *leaderChange) notify() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.next != nil {
		close(m.next)
	}
	m.next = nil
}

// LeaderChanged is closed when the result of Leader may have changed.
func (n *Node) LeaderChanged() <-chan struct{} { return n.leaderChange.wait() }
