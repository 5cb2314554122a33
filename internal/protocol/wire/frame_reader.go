// SPDX-License-Identifier: Apache-2.0

package wire

import "encoding/binary"

// frameReader holds the bytes that a connection has received and not yet served, and chooses the
// size of their buffer. A frame is one request with its 4-byte length field. The methods of Conn in
// reading.go do the I/O and the waiting. Only the reader goroutine uses a frameReader.
type frameReader struct {
	// buf.b[start:end] are the received bytes. buf is nil while the connection needs no buffer.
	buf        *buffer
	start, end int
	// pool is where buf comes from. It changes when the client has authenticated.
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
			r.pool.put(r.buf)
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
// The buffer for a large frame grows in steps, each when the previous one is full: 64 KiB, 1088 KiB, the size of the
// frame. So a client cannot allocate memory by a large length field alone. While memory is short the steps are 4 KiB
// and the size of the frame, so that connections hold little while they wait.
func (r *frameReader) prepareRead() int {
	size := r.bufferSize()
	if size > connBuffer {
		if r.end < size {
			return 0
		}
		return r.frameSize
	}

	crowded := r.pool.crowded()
	r.readAhead = connBuffer
	if crowded {
		r.readAhead = crowdedReadAhead
	}

	have := r.buffered()
	if r.frameSize > connBuffer && have >= r.readAhead {
		if crowded || r.pool.isHuge(firstLargeBuffer) {
			return r.frameSize
		}
		return min(r.frameSize, firstLargeBuffer)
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

// moveTo moves the received bytes to b; it returns false if b is nil.
func (r *frameReader) moveTo(b *buffer) bool {
	if b == nil {
		return false
	}
	have := 0
	if r.buf != nil {
		have = copy(b.b, r.buf.b[r.start:r.end])
		r.pool.put(r.buf)
	}
	r.buf, r.start, r.end = b, 0, have
	return true
}
