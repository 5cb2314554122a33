// SPDX-License-Identifier: Apache-2.0

package volume

import (
	"iter"
	"sync"
)

const chunkBytes = 256 << 10

// content has the bytes of a volume. Only chunks that were written and not discarded take memory, and the rest reads as zeroes.
type content struct {
	limit   int           // No more chunks are in use at once.
	zeroed  func() []byte // It returns a chunk for a first write.
	release func([]byte)  // It takes a chunk back.

	mu     sync.Mutex
	chunks map[int64][]byte
}

// piece is the part of a range that lies in one chunk.
type piece struct {
	chunk          int64
	within, length int64
	done           int64 // So many bytes of the range come before it.
}

func pieces(offset, length int64) iter.Seq[piece] {
	return func(yield func(piece) bool) {
		for done := int64(0); done < length; {
			p := piece{chunk: (offset + done) / chunkBytes, within: (offset + done) % chunkBytes, done: done}
			p.length = min(length-done, chunkBytes-p.within)
			if !yield(p) {
				return
			}
			done += p.length
		}
	}
}

func (c *content) read(into []byte, offset int64) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for p := range pieces(offset, int64(len(into))) {
		part := into[p.done:][:p.length]
		if chunk := c.chunks[p.chunk]; chunk != nil {
			copy(part, chunk[p.within:])
		} else {
			clear(part)
		}
	}
}

// write reports false if the limit of memory is reached.
func (c *content) write(data []byte, offset int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	for p := range pieces(offset, int64(len(data))) {
		if c.chunks[p.chunk] == nil {
			if len(c.chunks) >= c.limit {
				return false
			}
			c.chunks[p.chunk] = c.zeroed()
		}
		copy(c.chunks[p.chunk][p.within:], data[p.done:][:p.length])
	}
	return true
}

func (c *content) discard(offset, length int64) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for p := range pieces(offset, length) {
		switch chunk := c.chunks[p.chunk]; {
		case chunk == nil:
		case p.length == chunkBytes:
			delete(c.chunks, p.chunk)
			c.release(chunk)
		default:
			clear(chunk[p.within:][:p.length])
		}
	}
}

// newContent prepares chunks ahead of the writes, until the process ends. In a virtual machine the first use of a page can take
// longer than the emulated write.
func newContent(memory int64) *content {
	const ahead = 256
	limit := int(memory / chunkBytes)
	ready, used := make(chan []byte, ahead), make(chan []byte, limit+ahead+1)
	go func() {
		for {
			var chunk []byte
			select {
			case chunk = <-used:
			default:
				chunk = make([]byte, chunkBytes)
			}
			clear(chunk)
			ready <- chunk
		}
	}()

	return &content{
		limit: limit, chunks: map[int64][]byte{},
		zeroed: func() []byte { return <-ready }, release: func(chunk []byte) { used <- chunk },
	}
}
