// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"encoding/binary"
	"errors"
	"io"
	"time"

	"gregor/internal/protocol/nonblocking"
)

const (
	// crowdedReadAhead is how much of a large frame is read before it has its buffer, while memory is short. A
	// connection keeps these bytes outside the budget while it waits.
	crowdedReadAhead = 4 << 10
	// firstLargeBuffer is the most that a frame gets for its first 64 KiB.
	firstLargeBuffer = 1088 << 10
)

// nextFrame returns the next frame without its length field. The frame is valid until the next
// call. Before it waits for the client, it writes all buffered responses.
func (c *Conn) nextFrame() ([]byte, error) {
	c.releaseConsumed()
	if c.pool != c.s.pool && c.authenticated.Load() {
		c.leaveGuests()
	}
	for {
		if frame, ok, err := c.bufferedFrame(); ok || err != nil {
			return frame, err
		}
		if !c.writing.Load() && !c.out.empty() {
			if err := c.out.flush(); err != nil {
				return nil, err
			}
		}
		if err := c.fill(); err != nil {
			return nil, err
		}
	}
}

// bufferedFrame returns the next frame if it has been received completely.
func (c *Conn) bufferedFrame() ([]byte, bool, error) {
	if c.end-c.start < 4 {
		c.frameSize = 0
		return nil, false, nil
	}
	size := int(int32(binary.BigEndian.Uint32(c.input.b[c.start:])))
	if size < 0 || size > c.maxFrame {
		return nil, false, &FrameSizeError{size, c.maxFrame}
	}
	if size > largestPooled && c.frameSize != 4+size {
		if err := c.admitFrame(size); err != nil {
			return nil, false, err
		}
	}
	c.frameSize = 4 + size
	if c.end-c.start < c.frameSize {
		return nil, false, nil
	}
	frame := c.input.b[c.start+4 : c.start+c.frameSize : c.start+c.frameSize]
	c.start += c.frameSize
	c.frameSize, c.frameStart = 0, 0
	return frame, true, nil
}

// hasNextFrame tells whether another frame has been received completely. The responses of pipelined
// requests are then written together.
func (c *Conn) hasNextFrame() bool {
	if c.end-c.start < 4 {
		return false
	}
	size := int(int32(binary.BigEndian.Uint32(c.input.b[c.start:])))
	return size >= 0 && c.end-c.start-4 >= size
}

// releaseConsumed makes the buffer's space available again if all frames in it were served, and
// releases a buffer that was for one large frame.
func (c *Conn) releaseConsumed() {
	if c.start == c.end {
		c.start, c.end = 0, 0
		if c.input != nil && len(c.input.b) != connBuffer {
			c.pool.put(c.input)
			c.input = nil
		}
	}
}

// fill reads at least one byte.
func (c *Conn) fill() error {
	if c.raw == nil {
		c.StartDeferred() // Every read may wait.
	}
	for {
		var err error
		if c.tryRead != nil {
			c.readCount, c.readErr = 0, nil
			err = c.raw.Read(c.tryRead)
			if err == nil {
				err = c.readErr
			}
		} else {
			err = c.readPlain()
		}
		if errors.Is(err, wouldWaitError{}) {
			c.phase.Store(phaseServe)
			c.StartDeferred()
			continue
		}
		if !errors.Is(err, errNoMemory) {
			c.now = time.Now()
			c.end += c.readCount
			c.clientActed()
			return err
		}
		if err := c.awaitSpace(); err != nil {
			return err
		}
	}
}

// readFD reads from the socket. If there is nothing to read, it reduces the connection's buffer to
// what the received bytes need and returns false, to be called again when the socket is readable.
func (c *Conn) readFD(fd uintptr) bool {
	if !c.ensureSpace() {
		c.readErr = errNoMemory
		return true
	}
	n, err := nonblocking.Read(fd, c.input.b[c.end:c.readLimit()])
	switch {
	case err == nil && n > 0:
		c.readCount = n
		return true
	case err == nil:
		c.readErr = io.EOF
		return true
	case wouldBlock(err) && !c.deferred.empty():
		c.readErr = wouldWaitError{}
		return true
	case wouldBlock(err):
		c.shrinkBuffer()
		c.aboutToWait()
		return false
	default:
		c.readErr = err
		return true
	}
}

// readPlain reads without non-blocking I/O. It waits for the first bytes of a request in
// firstBytes, so that the connection holds no buffer meanwhile.
func (c *Conn) readPlain() error {
	c.readCount = 0
	if c.end == c.start {
		c.shrinkBuffer()
		c.aboutToWait()
		n, err := c.stream.Read(c.firstBytes[:])
		if n == 0 {
			return err
		}
		for !c.ensureSpace() {
			if err := c.awaitSpace(); err != nil {
				return err
			}
		}
		c.readCount = copy(c.input.b[c.end:], c.firstBytes[:n])
		return nil
	}
	if !c.ensureSpace() {
		return errNoMemory
	}
	c.aboutToWait()
	n, err := c.stream.Read(c.input.b[c.end:c.readLimit()])
	c.readCount = n
	if n > 0 {
		return nil
	}
	return err
}

// readLimit returns the end of the space to read into. A buffer for one large frame gets no bytes
// of the next one.
func (c *Conn) readLimit() int {
	n := max(c.frameSize, c.readAhead)
	switch {
	case c.frameSize > connBuffer && len(c.input.b) <= connBuffer:
		n = c.readAhead
	case c.mute.frameByFrame:
		n = max(c.frameSize, 4)
	}
	return min(len(c.input.b), c.start+n)
}

func (c *Conn) inputSize() int {
	if c.input == nil {
		return 0
	}
	return len(c.input.b)
}

// ensureSpace makes space for the next read. It returns false if the connection has to wait for memory.
func (c *Conn) ensureSpace() bool {
	n := c.prepareRead()
	if n == 0 {
		return true
	}
	if c.pool.waiting.Load() > 0 && !c.queueFor(n).empty() {
		return false
	}
	return c.moveTo(c.pool.tryGet(n))
}

// prepareRead returns the size of the buffer that the next read needs, or 0 if it has made space in the present one.
//
// The buffer for a large frame grows in steps, each when the previous one is full: 64 KiB, 1088 KiB, the size of the
// frame. So a client cannot allocate memory by a large length field alone. While memory is short the steps are 4 KiB
// and the size of the frame, so that connections hold little while they wait.
func (c *Conn) prepareRead() int {
	size := c.inputSize()
	if size > connBuffer {
		if c.end < size {
			return 0
		}
		return c.frameSize
	}

	crowded := c.pool.crowded()
	c.readAhead = connBuffer
	if crowded {
		c.readAhead = crowdedReadAhead
	}

	have := c.end - c.start
	if c.frameSize > connBuffer && have >= c.readAhead {
		if crowded || c.pool.isHuge(firstLargeBuffer) {
			return c.frameSize
		}
		return min(c.frameSize, firstLargeBuffer)
	}
	if size < connBuffer {
		return connBuffer
	}

	if c.start > 0 && size-c.start < max(c.frameSize, 4) {
		copy(c.input.b, c.input.b[c.start:c.end])
		c.start, c.end = 0, have
	}
	return 0
}

// moveTo moves the received bytes to b; it returns false if b is nil.
func (c *Conn) moveTo(b *buffer) bool {
	if b == nil {
		return false
	}
	have := 0
	if c.input != nil {
		have = copy(b.b, c.input.b[c.start:c.end])
		c.pool.put(c.input)
	}
	c.input, c.start, c.end = b, 0, have
	return true
}

// shrinkBuffer exchanges the buffer for a smaller one if few bytes were received, and releases it
// if there are none.
func (c *Conn) shrinkBuffer() {
	if c.out.tls != nil {
		c.out.tls.shrinkInput()
	}
	if c.input == nil {
		return
	}
	have := c.end - c.start
	if have == 0 {
		c.pool.put(c.input)
		c.input, c.start, c.end = nil, 0, 0
		return
	}
	if len(c.input.b) == connBuffer && 2*have <= 16<<10 {
		c.moveTo(c.pool.exchange(max(2*have, 512)))
	}
}

// aboutToWait sets the phase before the reader waits for the client.
func (c *Conn) aboutToWait() {
	if !c.authenticated.Load() {
		c.awaitLogin()
		if c.end > c.start {
			c.phase.Store(phaseLoginFrame)
		}
		return
	}
	have := c.end - c.start
	if have == 0 {
		c.phaseSince.Store(c.s.nanos(c.now))
		c.phase.Store(phaseIdle)
		return
	}
	now := c.s.nanos(time.Now())
	if c.frameStart == 0 {
		c.frameStart = now
	}
	c.phaseSince.Store(now)
	took := time.Duration(have) * time.Second / time.Duration(c.s.cfg.FrameRate)
	c.frameDeadline.Store(c.frameStart + int64(c.s.cfg.FrameGrace+took))
	c.phase.Store(phaseFrame)
}
