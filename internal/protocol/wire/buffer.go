// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"sync"
	"sync/atomic"

	"gregor/internal/base/memory"
)

// classes are the sizes of buffers. Connections normally use 64 KiB, enough for many small frames
// in one read. 1088 KiB is enough for a frame with one batch of the default max.message.bytes
// (1,048,588).
var classes = [...]int{
	512, 4 << 10, 16 << 10, connBuffer,
	128 << 10, 256 << 10, 512 << 10, 1088 << 10, 2 << 20, 4 << 20, 8 << 20, largestPooled,
}

const (
	connBuffer = 64 << 10
	// largestPooled is the last of the classes.
	largestPooled = 16 << 20
)

// unpooled is the class of a buffer that does not belong to the pool.
const unpooled = -2

// mapped is the class of a buffer within the budget that is larger than all classes.
const mapped = -3

// buffer is a buffer of a pool. class is an index of classes, or -1 for a huge buffer.
type buffer struct {
	b     []byte
	class int
	unmap func() // It is set if b is outside the heap.
}

// pool has the buffers of all connections, within a budget of bytes.
//
// Concurrency: the used budget is an atomic counter. mu guards released and the large buffers.
// Small buffers are in sync.Pools. Unused large buffers are released slowly (trim), so that an idle
// broker releases its memory and a busy one does not allocate new pages, which costs up to 2 s of
// CPU per GB on a virtual machine.
type pool struct {
	limit int64
	used  atomic.Int64
	huge  atomic.Bool
	// hugeBytes is the size of the huge buffer while it is in use.
	hugeBytes atomic.Int64
	// process is told of memory outside the heap.
	process *memory.Budget
	// extraResponse is set while a response is written outside the budget.
	extraResponse atomic.Bool

	// waiting counts the connections in all queues for this pool, and the next two fields the responses among them.
	waiting              atomic.Int32
	waitingResponses     atomic.Int32
	waitingResponseBytes atomic.Int64

	small [4]sync.Pool

	mu    sync.Mutex // guards what follows
	large [len(classes)][]*buffer
	// leastFree is the smallest length of each stack since the last trim: these buffers were not
	// used.
	leastFree [len(classes)]int
	retained  int64
	released  chan struct{} // see nextRelease
}

func newPool(limit int64) *pool { return &pool{limit: limit, process: memory.Process()} }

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
	if class < 0 {
		return int64(n) > p.limit/4
	}
	return int64(classes[class]) > p.limit/2
}

// crowded tells whether connections wait for memory, or soon may.
func (p *pool) crowded() bool { return p.waiting.Load() > 0 || p.used.Load() > p.limit/2 }

// tryGetSpare is tryGet for a buffer that only saves system calls, and must not delay others.
func (p *pool) tryGetSpare(n int) *buffer {
	if p.crowded() {
		return nil
	}
	return p.tryGet(n)
}

// tryGetHuge returns the one buffer outside the budget, with n bytes, or nil if it is in use.
func (p *pool) tryGetHuge(n int) *buffer {
	if !p.huge.CompareAndSwap(false, true) {
		return nil
	}
	p.hugeBytes.Store(int64(n))
	return p.mapBuffer(n, -1)
}

// mapBuffer returns a buffer outside the heap, whose memory goes back to the system as soon as it is released.
func (p *pool) mapBuffer(n, class int) *buffer {
	unmap := p.process.Map(int64(n))
	return &buffer{b: allocHuge(n), class: class, unmap: unmap}
}

// tryGet returns a buffer of at least n bytes, or nil if the budget is used up.
func (p *pool) tryGet(n int) *buffer {
	class := classFor(n)
	if p.isHuge(n) {
		return p.tryGetHuge(n)
	}
	size := int64(n)
	if class >= 0 {
		size = int64(classes[class])
	}
	limit := p.limit
	if size > connBuffer {
		// The rest is for small requests and for responses.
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
	if class < 0 {
		return p.mapBuffer(n, mapped)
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
		p.putMapped(b)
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

func (p *pool) putMapped(b *buffer) {
	size := int64(len(b.b))
	freeHuge(b.b)
	b.unmap()
	b.b = nil

	if b.class == mapped {
		p.used.Add(-size)
	} else {
		p.hugeBytes.Store(0)
		p.huge.Store(false)
	}
	p.wake()
}

// bytes returns the memory of the buffers that are in use or kept.
func (p *pool) bytes() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.used.Load() + p.retained + p.hugeBytes.Load()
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

// outsideBudget stands for the reservation of the response that has set pool.extraResponse.
const outsideBudget = 0

func (p *pool) unreserve(n int64) {
	if n == outsideBudget {
		p.extraResponse.Store(false)
	}
	p.used.Add(-n)
	p.wake()
}
