// SPDX-License-Identifier: Apache-2.0

package httpd

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// A client is slow when it has fallen behind promptBytesPerSecond by more than patience.
	promptBytesPerSecond = 1 << 20
	patience             = time.Second
	// writeStep is the most that is written at once, so that the progress of a large response is seen.
	writeStep = 256 << 10
)

// errGaveWay ends the body of a request that was aborted.
var errGaveWay = &Error{
	Status:  http.StatusServiceUnavailable,
	Message: "The request was too slow while other requests needed its memory. Try again",
}

// A Pace measures for how long a request has waited for its client. Code that shares a scarce
// resource among requests uses the Pace to abort a slow request while other requests wait. A request
// that nobody waits for may be as slow as it likes. An abort ends only the transfer from or to the
// client, and never a write to the brokers.
//
// A Pace is safe for concurrent use. Abort must not be called after the handler has returned.
type Pace struct {
	control *http.ResponseController
	aborted context.Context
	abort   context.CancelFunc
	// unread is the most bytes that an HTTP/2 body has left. It is not positive in HTTP/1.
	unread atomic.Int64

	mu sync.Mutex // It is a leaf, and guards the following fields.
	// waits counts the reads of the body and the writes of the response that are in progress.
	waits [transferKinds]int
	// lag is the time in those calls, less the time that their bytes may take. The lag is up to date
	// as of changed, which is when a call last began or ended.
	lag     time.Duration
	changed time.Time
	// sends counts the calls of Sending that have not ended.
	sends int
	// isCutOff is set when Abort has ended the response. A write that was just completing still
	// succeeds, but no later write does.
	isCutOff bool
}

type transferKind int

const (
	forBody transferKind = iota
	forResponse
	transferKinds
)

type paceKey struct{}

// Paced returns a response and a request that report to a Pace, which PaceOf finds.
func Paced(w http.ResponseWriter, r *http.Request) (http.ResponseWriter, *http.Request) {
	p := &Pace{control: http.NewResponseController(w)}
	p.aborted, p.abort = context.WithCancel(context.Background())

	r = r.WithContext(context.WithValue(r.Context(), paceKey{}, p))
	if r.Body != nil && r.Body != http.NoBody {
		r.Body = pacedBody{r.Body, p}
		p.unread.Store(bufferedLength(r))
	}
	return pacedWriter{w, p}, r
}

// PaceOf takes the context of a request. It returns nil for a request that is not from Paced.
func PaceOf(ctx context.Context) *Pace {
	p, _ := ctx.Value(paceKey{}).(*Pace)
	return p
}

// overdue returns by how much the client is too slow. The result is positive only while the request
// waits for a slow client.
func (p *Pace) overdue() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.isWaiting() {
		return 0
	}
	return p.lag + time.Since(p.changed) - patience
}

// Silence returns for how long the request has waited for its client without any progress.
func (p *Pace) Silence() time.Duration {
	if p == nil {
		return 0
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.isWaiting() {
		return 0
	}
	return time.Since(p.changed)
}

// Abort makes the request's waits for its client fail, unless the request is sending records. A
// request that is not writing its response can still write a refusal.
func (p *Pace) Abort() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sends > 0 {
		return
	}
	p.abort()

	// These fail only for a connection that is closed, or for a response without a connection.
	if p.waits[forBody] > 0 {
		_ = p.control.SetReadDeadline(time.Now())
	}
	if p.waits[forResponse] > 0 {
		p.isCutOff = true
		_ = p.control.SetWriteDeadline(time.Now())
	}
}

// Sending protects a request from Abort until end is called. A handler needs that protection if it
// reads its body while it sends records, because the client may pause until it has their results.
func (p *Pace) Sending() (end func()) {
	if p == nil {
		return func() {}
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.sends++
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.sends--
		p.lag, p.changed = 0, time.Now()
	}
}

func (p *Pace) wasCutOff() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.isCutOff
}

func (p *Pace) forgetLag() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lag, p.changed = 0, time.Now()
}

func (p *Pace) begin(kind transferKind) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.advance()
	p.waits[kind]++
}

// end follows a call that has moved some bytes. A fast start earns no credit for a later stall.
func (p *Pace) end(kind transferKind, bytes int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.advance()
	p.waits[kind]--
	p.lag = max(p.lag-time.Duration(bytes)*time.Second/promptBytesPerSecond, min(p.lag, 0))
}

// advance adds the time since the last change to the lag; mu is held.
func (p *Pace) advance() {
	now := time.Now()
	if p.isWaiting() {
		p.lag += now.Sub(p.changed)
	}
	p.changed = now
}

// isWaiting reports whether the request waits for its client and not for the brokers; mu is held.
func (p *Pace) isWaiting() bool { return p.sends == 0 && p.waits != [transferKinds]int{} }

type pacedBody struct {
	io.ReadCloser
	pace *Pace
}

func (b pacedBody) Read(p []byte) (n int, err error) {
	b.pace.begin(forBody)
	if b.pace.aborted.Err() == nil {
		n, err = b.ReadCloser.Read(p)
	}
	b.pace.end(forBody, n)

	b.pace.unread.Add(-int64(n))
	if errors.Is(err, io.EOF) {
		b.pace.unread.Store(0)
	}

	if b.pace.aborted.Err() != nil {
		// Otherwise net/http would wait for the rest of the body before it sends the refusal.
		_ = b.pace.control.SetReadDeadline(time.Now())
		return n, errGaveWay
	}
	return n, err
}

type pacedWriter struct {
	http.ResponseWriter
	pace *Pace
}

func (w pacedWriter) Write(b []byte) (written int, err error) {
	for {
		w.pace.begin(forResponse)
		n, err := w.ResponseWriter.Write(b[written:min(written+writeStep, len(b))])
		w.pace.end(forResponse, n)
		written += n
		if err != nil || written == len(b) {
			return written, err
		}
	}
}

// FlushError also fails if the flush has succeeded but the response was cut off, because the client
// will not get the response's end.
func (w pacedWriter) FlushError() error {
	w.pace.begin(forResponse)
	err := w.pace.control.Flush()
	w.pace.end(forResponse, 0)

	if err == nil && w.pace.wasCutOff() {
		return errGaveWay
	}
	return err
}

func (w pacedWriter) Flush()                      { _ = w.FlushError() }
func (w pacedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
