// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"sync"
	"sync/atomic"
)

// classes are the sizes of buffers. Connections normally use 64 KiB, enough for many small frames
// in one read. 1088 KiB is enough for a frame with one batch of the default max.message.bytes
// (1,048,588).
var classes = [...]int{
	512, 4 << 10, 16 << 10, connBuffer,
	128 << 10, 256 << 10, 512 << 10, 1088 << 10, 2 << 20, 4 << 20, 8 << 20, 16 << 20,
}

const (
	connBuffer = 64 << 10
	// hugeFrame is the size above which a buffer is neither pooled nor part of the budget. Only one
	// such buffer exists at a time. The same holds for a buffer of more than half the budget. It is
	// allocated outside the Go heap, which would otherwise grow for it.
	hugeFrame = 16 << 20
)

// unpooled is the class of a buffer that does not belong to the pool.
const unpooled = -2

// buffer is a buffer of a pool. class is an index of classes, or -1 for a huge buffer.
type buffer struct {
	b     []byte
	class int
}

// pool has the buffers of all connections, within a budget of bytes.
//
// Concurrency: the used budget is an atomic counter. mu guards the waiters and the large buffers.
// Small buffers are in sync.Pools. Unused large buffers are released slowly (trim), so that an idle
// broker releases its memory and a busy one does not allocate new pages, which costs up to 2 s of
// CPU per GB on a virtual machine.
type pool struct {
	limit int64
	used  atomic.Int64
	huge  atomic.Bool

	small [4]sync.Pool

	mu    sync.Mutex // guards what follows
	large [len(classes)][]*buffer
	// leastFree is the smallest length of each stack since the last trim: these buffers were not
	// used.
	leastFree [len(classes)]int
	retained  int64
	waiters   []*waiter
	waiting   atomic.Int32
	holders   atomic.Int32 // the waiters that hold a connection buffer
}

type waiter struct{ ready chan struct{} }

func newPool(limit int64) *pool { return &pool{limit: limit} }

func classFor(n int) int {
	for i, size := range classes {
		if n <= size {
			return i
		}
	}
	return -1
}

// isHuge tells whether a buffer of n bytes is huge.
func (p *pool) isHuge(n int) bool {
	class := classFor(n)
	return class < 0 || int64(classes[class]) > p.limit/2
}

// tryGet returns a buffer of at least n bytes, or nil if the budget is used up.
func (p *pool) tryGet(n int) *buffer {
	class := classFor(n)
	if p.isHuge(n) {
		if !p.huge.CompareAndSwap(false, true) {
			return nil
		}
		return &buffer{b: allocHuge(n), class: -1}
	}
	size := int64(classes[class])
	limit := p.limit
	if size > connBuffer {
		// The rest is for connections that wait for a large buffer (an eighth, see maxHolders), and
		// for small requests.
		limit = limit / 8 * 5
	}
	for {
		used := p.used.Load()
		if used+size > limit {
			return nil
		}
		if p.used.CompareAndSwap(used, used+size) {
			break
		}
	}
	if class < len(p.small) {
		return p.getSmall(class)
	}
	p.mu.Lock()
	if stack := p.large[class]; len(stack) > 0 {
		b := stack[len(stack)-1]
		p.large[class] = stack[:len(stack)-1]
		p.leastFree[class] = min(p.leastFree[class], len(stack)-1)
		p.retained -= size
		p.mu.Unlock()
		return b
	}
	// Used and free buffers together stay within the budget.
	for c := len(classes) - 1; c >= 0 && p.retained+p.used.Load() > p.limit; c-- {
		p.dropLocked(c, len(p.large[c]))
	}
	p.mu.Unlock()
	return &buffer{b: make([]byte, size), class: class}
}

func (p *pool) getSmall(class int) *buffer {
	if b, ok := p.small[class].Get().(*buffer); ok {
		return b
	}
	return &buffer{b: make([]byte, classes[class]), class: class}
}

// exchange returns a buffer of at least n bytes to a caller that returns a larger one at once. It
// ignores the budget for small buffers: otherwise connections could not exchange their buffers when
// the budget is used up, and none could read.
func (p *pool) exchange(n int) *buffer {
	class := classFor(n)
	if class < 0 || classes[class] >= connBuffer {
		return p.tryGet(n)
	}
	p.used.Add(int64(classes[class]))
	return p.getSmall(class)
}

// put returns a buffer to the pool.
func (p *pool) put(b *buffer) {
	if b == nil || b.class == unpooled {
		return
	}
	if b.class < 0 {
		freeHuge(b.b)
		b.b = nil
		p.huge.Store(false)
		p.wake()
		return
	}
	size := int64(len(b.b))
	if b.class < len(p.small) {
		p.small[b.class].Put(b)
	} else {
		p.mu.Lock()
		p.large[b.class] = append(p.large[b.class], b)
		p.retained += size
		p.mu.Unlock()
	}
	p.used.Add(-size)
	p.wake()
}

// trim releases half of the large buffers that were not used since the last call.
func (p *pool) trim() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.large {
		p.dropLocked(c, (p.leastFree[c]+1)/2)
		p.leastFree[c] = len(p.large[c])
	}
}

func (p *pool) dropLocked(class, n int) {
	stack := p.large[class]
	keep := len(stack) - n
	clear(stack[keep:])
	p.large[class] = stack[:keep]
	p.leastFree[class] = min(p.leastFree[class], keep)
	p.retained -= int64(n) * int64(classes[class])
}

// reserve takes n bytes of the budget for memory outside the pool, such as a large response that is
// being written. unreserve returns them.
func (p *pool) reserve(n int64) bool {
	for {
		used := p.used.Load()
		if used+n > p.limit && used > 0 {
			return false
		}
		if p.used.CompareAndSwap(used, used+n) {
			return true
		}
	}
}

func (p *pool) unreserve(n int64) {
	p.used.Add(-n)
	p.wake()
}

// maxHolders returns how many connections may wait for memory while they hold a buffer.
func (p *pool) maxHolders() int32 { return int32(max(1, p.limit/8/connBuffer)) }

// wait returns a waiter whose ready is closed when memory was released. The caller then tries
// again. If it stops waiting before, it calls leave.
func (p *pool) wait() *waiter {
	w := &waiter{ready: make(chan struct{})}
	p.mu.Lock()
	p.waiters = append(p.waiters, w)
	p.waiting.Add(1)
	p.mu.Unlock()
	return w
}

func (p *pool) leave(w *waiter) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, x := range p.waiters {
		if x == w {
			p.waiters = append(p.waiters[:i], p.waiters[i+1:]...)
			p.waiting.Add(-1)
			return
		}
	}
}

// wake makes all waiters try again.
func (p *pool) wake() {
	if p.waiting.Load() == 0 {
		return
	}
	p.mu.Lock()
	for _, w := range p.waiters {
		close(w.ready)
	}
	p.waiting.Add(-int32(len(p.waiters)))
	p.waiters = p.waiters[:0]
	p.mu.Unlock()
}
