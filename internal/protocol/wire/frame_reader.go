// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"encoding/binary"
	"math"
)

// frameReader holds the bytes that a connection has received and not yet served, and chooses the
// size of their buffer. A frame is one request with its 4-byte length field. The methods of Conn in
// reading.go do the I/O and the waiting. Only the reader goroutine uses a frameReader.
type frameReader struct {
	// buf.b[start:end] are the received bytes. buf is nil while the connection needs no buffer.
	buf        *buffer
	start, end int
	// pool is where buf comes from. It changes when the client has authenticated, and between the pools of nodes and of clients.
	pool *pool

	// frameSize is the size of the current frame with its length field, or 0 if it is unknown.
	frameSize int
	// frameStart is when the reader began to wait for the rest of the frame, or 0 if it did not wait.
	frameStart int64
	// maxFrame is the largest size that a length field may announce.
	maxFrame int
	// readAhead is the most that is read of a frame whose size is unknown or larger than buf.
	readAhead int

	// tryRead reads without blocking, and leaves its result in readCount and readErr. It is nil if
	// reads block. A blocking read waits for a request in firstBytes, so that it holds no buffer.
	tryRead    func(fd uintptr) bool
	readCount  int
	readErr    error
	firstBytes [16]byte
}

// buffered returns the number of received bytes that were not served yet.
func (r *frameReader) buffered() int { return r.end - r.start }

// hasNextFrame tells whether another frame has been received completely. The responses of pipelined
// requests are then written together.
func (r *frameReader) hasNextFrame() bool {
	if r.buffered() < 4 {
		return false
	}
	size := int(int32(binary.BigEndian.Uint32(r.buf.b[r.start:])))
	return size >= 0 && r.buffered()-4 >= size
}

// releaseConsumed makes the buffer's space available again if all frames in it were served, and
// releases a buffer that was for one large frame.
func (r *frameReader) releaseConsumed() {
	if r.start == r.end {
		r.start, r.end = 0, 0
		if r.buf != nil && len(r.buf.b) != connBuffer {
			r.buf.release()
			r.buf = nil
		}
	}
}

func (r *frameReader) bufferSize() int {
	if r.buf == nil {
		return 0
	}
	return len(r.buf.b)
}

// prepareRead returns the size of the buffer that the next read needs, or 0 if it has made space in the present one.
//
// The buffer for a large frame grows in steps, each when the previous one is full. So a client holds little more than it has sent.
// While memory is short the steps are 4 KiB and the size of the frame. Connections then hold little while they wait, and do not
// fill the budget with parts of frames, none of which could be completed.
func (r *frameReader) prepareRead(pace Pace) int {
	size := r.bufferSize()
	if size > connBuffer && r.end < size {
		return 0
	}

	crowded := r.pool.crowded()
	r.readAhead = connBuffer
	if crowded {
		r.readAhead = crowdedReadAhead
	}

	have := r.buffered()
	if r.frameSize > connBuffer && have >= r.readAhead {
		if step := nextStep(size, pace); !crowded && step < r.frameSize && !r.pool.isHuge(step) {
			return step
		}
		return r.frameSize
	}
	if size < connBuffer {
		return connBuffer
	}

	if r.start > 0 && size-r.start < max(r.frameSize, 4) {
		copy(r.buf.b, r.buf.b[r.start:r.end])
		r.start, r.end = 0, have
	}
	return 0
}

// nextStep returns the most that a frame gets when it has filled a buffer of that size. Each step is a copy, so a connection that is
// known to be quick takes only one.
func nextStep(size int, pace Pace) int {
	steps := []int{256 << 10, 1088 << 10, 4 << 20, largestPooled}
	if pace == PacePrompt || pace == PaceNode {
		steps = steps[1:2]
	}
	for _, step := range steps {
		if step > size {
			return step
		}
	}
	return math.MaxInt
}

// prepareSmallRead makes space outside the budget for the first bytes of a frame. It returns false if these have been read.
func (r *frameReader) prepareSmallRead() bool {
	if r.buffered() >= crowdedReadAhead {
		return false
	}
	return r.moveTo(&buffer{b: make([]byte, crowdedReadAhead), class: unpooled})
}

// tryMove moves the received bytes to a buffer of n bytes, of the budget or else borrowed. It returns false if there is none.
func (r *frameReader) tryMove(n int, pace Pace) bool {
	return r.moveTo(r.pool.tryGet(n, pace)) || r.moveTo(r.pool.tryBorrow(n))
}

// moveTo moves the received bytes to b; it returns false if b is nil.
func (r *frameReader) moveTo(b *buffer) bool {
	if b == nil {
		return false
	}
	have := 0
	if r.buf != nil {
		have = copy(b.b, r.buf.b[r.start:r.end])
		r.buf.release()
	}
	r.buf, r.start, r.end = b, 0, have
	return true
}
