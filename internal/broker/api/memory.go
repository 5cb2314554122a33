// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"sync"
)

// Memory bounds the memory for decoding requests and encoding responses, for all request families
// together. It is a weighted semaphore with two queues, so that small claims do not wait behind
// large ones. Large claims may use three quarters of the memory.
//
// Concurrency: no other lock is taken while mu is held. Each waiting claim has a channel.
type Memory struct {
	limit int64
	// largestRequest is the most that one request may need. One that needs more than largestClaim gets that, and so runs alone.
	largestRequest int64

	mu     sync.Mutex // guards what follows
	used   int64
	large  int64      // the part of used that large claims hold
	queues [2][]claim // small and large claims waiting
}

type claim struct {
	n     int64
	ready chan struct{}
}

const (
	// memoryDefault is the default size.
	memoryDefault = 64 << 20
	// uncountedClaim is the largest claim that is not counted: the number of connections is
	// bounded, and each serves one request at a time.
	uncountedClaim = 16 << 10
	// largeClaim is the size above which a claim waits in the queue for large ones.
	largeClaim = 256 << 10
)

// NewMemory returns a Memory of the given size; 0 means 64 MiB.
func NewMemory(bytes int64) *Memory {
	if bytes <= 0 {
		bytes = memoryDefault
	}
	return &Memory{limit: bytes, largestRequest: bytes / 4 * 3}
}

// newMemoryPart returns a Memory that accepts the same requests as one of the default size, however small it is.
func newMemoryPart(bytes int64) *Memory {
	m := NewMemory(bytes)
	m.largestRequest = max(m.largestRequest, memoryDefault/4*3)
	return m
}

// bytes returns what is claimed.
func (m *Memory) bytes() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.used
}

// Short tells whether requests wait for memory. Connections that hold memory without progress
// should be closed then.
func (m *Memory) Short() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.queues[0])+len(m.queues[1]) > 0
}

// largestClaim returns the largest claim that can be granted.
func (m *Memory) largestClaim() int64 { return m.limit / 4 * 3 }

// fits tells whether a claim of n bytes can be granted.
func (m *Memory) fits(n int64) bool { return n <= m.largestRequest }

// acquire claims n bytes, and waits until they are available. It returns the number of bytes to
// release.
func (m *Memory) acquire(ctx context.Context, n int64) (int64, error) {
	if n <= uncountedClaim {
		return 0, nil
	}
	n = min(n, m.largestClaim())
	line := 0
	if n > largeClaim {
		line = 1
	}
	m.mu.Lock()
	if len(m.queues[line]) == 0 && m.takeLocked(n) {
		m.mu.Unlock()
		return n, nil
	}
	c := claim{n, make(chan struct{})}
	m.queues[line] = append(m.queues[line], c)
	m.mu.Unlock()
	select {
	case <-c.ready:
		return n, nil
	case <-ctx.Done():
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, q := range m.queues[line] {
		if q.ready == c.ready {
			m.queues[line] = append(m.queues[line][:i], m.queues[line][i+1:]...)
			m.grantLocked()
			return 0, ctx.Err()
		}
	}
	m.giveLocked(n) // granted just now
	return 0, ctx.Err()
}

func (m *Memory) takeLocked(n int64) bool {
	if m.used+n > m.limit || (n > largeClaim && m.large+n > m.limit/4*3) {
		return false
	}
	m.used += n
	if n > largeClaim {
		m.large += n
	}
	return true
}

// release releases n bytes, as returned by acquire.
func (m *Memory) release(n int64) {
	if n == 0 {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.giveLocked(n)
}

func (m *Memory) giveLocked(n int64) {
	m.used -= n
	if n > largeClaim {
		m.large -= n
	}
	m.grantLocked()
}

func (m *Memory) grantLocked() {
	for i := range m.queues {
		for len(m.queues[i]) > 0 && m.takeLocked(m.queues[i][0].n) {
			close(m.queues[i][0].ready)
			m.queues[i] = m.queues[i][1:]
		}
	}
}
