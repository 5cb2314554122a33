// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"encoding/binary"
	"errors"
	"io"
	"time"

	"gregor/internal/protocol/nonblocking"
)

// crowdedReadAhead is how much of a frame is read without a buffer of the budget, while memory is short. So a smaller frame never
// waits, and a connection keeps no more than this while it waits.
const crowdedReadAhead = 4 << 10

// nextFrame returns the next frame without its length field. The frame is valid until the next
// call. Before it waits for the client, it writes all buffered responses.
func (c *Conn) nextFrame() ([]byte, error) {
	c.in.releaseConsumed()
	if c.in.pool == c.s.guests && c.authenticated.Load() {
		c.leaveGuests()
	}
	if c.in.pool != c.s.guests {
		c.in.pool = c.s.poolFor(c.Pace())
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
	if c.in.buffered() < 4 {
		c.in.frameSize = 0
		return nil, false, nil
	}
	size := int(int32(binary.BigEndian.Uint32(c.in.buf.b[c.in.start:])))
	if size < 0 || size > c.in.maxFrame {
		return nil, false, &FrameSizeError{size, c.in.maxFrame}
	}
	takesMemory := size > largestPooled || (size > smallTLSFrame && c.tlsBytes == tlsBytes)
	if takesMemory && c.in.frameSize != 4+size {
		if err := c.admitFrame(size); err != nil {
			return nil, false, err
		}
	}
	c.in.frameSize = 4 + size
	if c.in.buffered() < c.in.frameSize {
		return nil, false, nil
	}
	frame := c.in.buf.b[c.in.start+4 : c.in.start+c.in.frameSize : c.in.start+c.in.frameSize]
	c.in.start += c.in.frameSize
	c.noteRequest()
	c.in.frameSize, c.in.frameStart = 0, 0
	return frame, true, nil
}

// fill reads at least one byte.
func (c *Conn) fill() error {
	if c.raw == nil {
		c.StartDeferred() // Every read may wait.
	}
	for {
		var err error
		if c.in.tryRead != nil {
			c.in.readCount, c.in.readErr = 0, nil
			err = c.raw.Read(c.in.tryRead)
			if err == nil {
				err = c.in.readErr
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
			c.in.end += c.in.readCount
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
		c.in.readErr = errNoMemory
		return true
	}
	n, err := nonblocking.Read(fd, c.in.buf.b[c.in.end:c.readLimit()])
	switch {
	case err == nil && n > 0:
		c.in.readCount = n
		return true
	case err == nil:
		c.in.readErr = io.EOF
		return true
	case wouldBlock(err) && !c.deferred.empty():
		c.in.readErr = wouldWaitError{}
		return true
	case wouldBlock(err):
		c.shrinkBuffer()
		c.aboutToWait()
		return false
	default:
		c.in.readErr = err
		return true
	}
}

// readPlain reads without non-blocking I/O. It waits for the first bytes of a request in
// firstBytes, so that the connection holds no buffer meanwhile.
func (c *Conn) readPlain() error {
	c.in.readCount = 0
	if c.in.end == c.in.start {
		c.shrinkBuffer()
		c.aboutToWait()
		n, err := c.stream.Read(c.in.firstBytes[:])
		if n == 0 {
			return err
		}
		c.ensureSpace() // The first bytes of a frame never wait.
		c.in.readCount = copy(c.in.buf.b[c.in.end:], c.in.firstBytes[:n])
		return nil
	}
	if !c.ensureSpace() {
		return errNoMemory
	}
	c.aboutToWait()
	n, err := c.stream.Read(c.in.buf.b[c.in.end:c.readLimit()])
	c.in.readCount = n
	if n > 0 {
		return nil
	}
	return err
}

// readLimit returns the end of the space to read into. A buffer for one large frame gets no bytes
// of the next one.
func (c *Conn) readLimit() int {
	n := max(c.in.frameSize, c.in.readAhead)
	switch {
	case c.in.frameSize > connBuffer && len(c.in.buf.b) <= connBuffer:
		n = c.in.readAhead
	case c.mute.frameByFrame:
		n = max(c.in.frameSize, 4)
	}
	return min(len(c.in.buf.b), c.in.start+n)
}

// ensureSpace makes space for the next read. It returns false if the connection has to wait for memory.
func (c *Conn) ensureSpace() bool {
	pace := c.Pace()
	n := c.in.prepareRead(pace)
	if n == 0 {
		return true
	}
	hasTurn := c.in.pool.waiting.Load() == 0 || c.queueFor(n, pace).empty()
	return (hasTurn && c.in.tryMove(n, pace)) || c.in.prepareSmallRead()
}

// shrinkBuffer exchanges the buffer for a smaller one if few bytes were received, and releases it
// if there are none.
func (c *Conn) shrinkBuffer() {
	if c.out.tls != nil {
		c.out.tls.shrinkInput()
	}
	if c.in.buf == nil {
		return
	}
	have := c.in.buffered()
	if have == 0 {
		c.in.buf.release()
		c.in.buf, c.in.start, c.in.end = nil, 0, 0
		return
	}
	if len(c.in.buf.b) == connBuffer && 2*have <= 16<<10 {
		c.in.moveTo(c.in.pool.exchange(max(2*have, 512)))
	}
}

// aboutToWait sets the phase before the reader waits for the client.
func (c *Conn) aboutToWait() {
	if !c.authenticated.Load() {
		c.awaitLogin()
		if c.in.end > c.in.start {
			c.phase.Store(phaseLoginFrame)
		}
		return
	}
	have := c.in.buffered()
	if have == 0 {
		c.phaseSince.Store(c.s.nanos(c.now))
		c.phase.Store(phaseIdle)
		return
	}
	now := c.s.nanos(time.Now())
	if c.in.frameStart == 0 {
		c.in.frameStart = now
	}
	c.phaseSince.Store(now)
	took := time.Duration(have) * time.Second / time.Duration(c.s.cfg.FrameRate)
	c.frameDeadline.Store(c.in.frameStart + int64(c.s.cfg.FrameGrace+took))
	c.phase.Store(phaseFrame)
}
