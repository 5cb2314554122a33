// SPDX-License-Identifier: Apache-2.0

package peer

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/protocol/fields"
)

// conn is a connection. Requests are added to waiting before they are written, so that the reader
// finds the request of each response there.
type conn struct {
	nc           net.Conn
	correlation  int32                // guarded by Peer.lock
	header       []byte               // of the request that is written; guarded by Peer.lock
	session      Session              // nil: no login is needed
	loginAt      time.Time            // when to log in, zero: never; guarded by Peer.lock
	checkAt      time.Time            // when to check who answers, zero: never; guarded by Peer.lock
	waiting      chan *pendingRequest // in the order of the requests
	closed       chan struct{}
	closeOnce    sync.Once
	closeErr     error // written before dead is closed
	created      time.Time
	lastProgress atomic.Int64 // of the last response, or of the last time without requests, in nanoseconds after created
}

// noteProgress records that there was a response, or no request, at this moment.
func (c *conn) noteProgress() { c.lastProgress.Store(int64(time.Since(c.created))) }

// sinceProgress returns the time since the last response while requests wait.
func (c *conn) sinceProgress() time.Duration {
	return time.Since(c.created) - time.Duration(c.lastProgress.Load())
}

// pendingRequest is a request without a response.
type pendingRequest struct {
	correlation int32
	flexible    bool
	response    chan Answer // capacity 1: the reader does not block if the caller has given up
	// A timer costs less than a context, and replication sends thousands of requests a second.
	timeout  *time.Timer
	deadline time.Time // of the timer or the context, whichever is earlier
}

func (p *Peer) newPendingRequest(ctx context.Context) *pendingRequest {
	timeout := p.cfg.Timeout
	w, reused := p.answered.Get().(*pendingRequest)
	if reused {
		w.timeout.Reset(timeout)
	} else {
		w = &pendingRequest{response: make(chan Answer, 1), timeout: time.NewTimer(timeout)}
	}
	w.deadline = time.Now().Add(timeout)
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(w.deadline) {
		w.deadline = deadline
	}
	return w
}

// release may be called only after the response was received; until then the reader may use w.
func (p *Peer) release(w *pendingRequest) {
	w.timeout.Stop()
	p.answered.Put(w)
}

// ready tells whether a request can be written without connecting, logging in or a check first.
func (c *conn) ready() bool {
	select {
	case <-c.closed:
		return false
	default:
		return !c.loginDue() && !c.checkDue()
	}
}

func (c *conn) loginDue() bool { return !c.loginAt.IsZero() && !time.Now().Before(c.loginAt) }

// close closes the connection; the first reason is kept.
func (c *conn) close(why error) {
	c.closeOnce.Do(func() {
		c.closeErr = why
		close(c.closed)
		_ = c.nc.Close() // the connection is not used any more
	})
}

// write sends the header and a body. It fails if the node has not accepted them by the deadline.
func (c *conn) write(deadline time.Time, body []byte) error {
	if err := c.nc.SetWriteDeadline(deadline); err != nil {
		return err
	}
	first := min(len(body), copiedBodyMax)
	c.header = append(c.header, body[:first]...)
	if _, err := c.nc.Write(c.header); err != nil || first == len(body) {
		return err
	}
	_, err := c.nc.Write(body[first:])
	return err
}

// copiedBodyMax is how much of a body is copied behind the header, so that a usual request is one write.
const copiedBodyMax = 16 << 10

var (
	errUnexpected = errors.New("unexpected response")
	errTruncated  = errors.New("truncated response")
)

// read reads responses and passes them to their requests until the connection ends.
func (c *conn) read(p *Peer) error {
	var size [4]byte
	for {
		if _, err := io.ReadFull(c.nc, size[:]); err != nil {
			return err
		}
		n := int(int32(binary.BigEndian.Uint32(size[:])))
		if n < 4 || n > p.cfg.MaxFrame {
			return fmt.Errorf("invalid response size %d, must be 4 to %d", n, p.cfg.MaxFrame)
		}
		buf, err := c.readFrame(p, n)
		if err != nil {
			return err
		}
		var w *pendingRequest
		select {
		case w = <-c.waiting:
		default:
			return errUnexpected
		}
		body, err := answerBody(*buf, w)
		if err != nil {
			return err
		}
		c.noteProgress()
		w.response <- Answer{Body: body, buf: buf, pool: p.cfg.Buffers}
	}
}

// provenBytes is how much of a very large response must arrive before memory is allocated for all of it. The first bytes of another
// protocol, such as a TLS alert or an error page, look like a size of hundreds of megabytes.
const provenBytes = 64 << 10

// readFrame reads the n bytes of a response.
func (c *conn) readFrame(p *Peer, n int) (*[]byte, error) {
	var head []byte
	if n > maxPooledBuffer {
		head = make([]byte, provenBytes)
		if _, err := io.ReadFull(c.nc, head); err != nil {
			return nil, fmt.Errorf("invalid response size %d, or the response was cut off: %w", n, err)
		}
	}

	buf := p.buffer(n)
	copy(*buf, head)
	_, err := io.ReadFull(c.nc, (*buf)[len(head):])
	return buf, err
}

// answerBody checks the header of a response and returns the body.
func answerBody(frame []byte, w *pendingRequest) ([]byte, error) {
	if got := int32(binary.BigEndian.Uint32(frame)); got != w.correlation {
		return nil, fmt.Errorf("%w: correlation id %d, want %d", errUnexpected, got, w.correlation)
	}
	r := fields.Reader{B: frame[4:]}
	if w.flexible {
		r.Tags(nil)
	}
	if r.Bad {
		return nil, errTruncated
	}
	return r.B, nil
}

// maxPooledBuffer is the largest buffer that is used again: twice the largest response to a
// replica's fetch (replica.fetch.response.max.bytes).
const maxPooledBuffer = 20 << 20

// buffer returns a buffer of n bytes, from the pool if possible.
func (p *Peer) buffer(n int) *[]byte {
	b, ok := p.cfg.Buffers.Get().(*[]byte)
	if !ok || cap(*b) < n {
		fresh := make([]byte, n)
		return &fresh
	}
	if cap(*b) > maxPooledBuffer {
		fresh := make([]byte, n)
		return &fresh
	}
	*b = (*b)[:n]
	return b
}
