// SPDX-License-Identifier: Apache-2.0

package httpd

import (
	"context"
	"io"
	"net/http"
	"sync"
	"time"
)

const (
	// A client is slow when it has fallen behind promptBytesPerSecond by more than patience.
	promptBytesPerSecond = 1 << 20
	patience             = time.Second
	// brokerPatience replaces patience while a request waits for the brokers, which have no progress to show.
	brokerPatience = 5 * time.Second
	// writeStep is the most that is written at once, so that the progress of a large response is seen.
	writeStep = 256 << 10
)

// errGaveWay ends the body of a request that was aborted.
var errGaveWay = &Error{
	Status:  http.StatusServiceUnavailable,
	Message: "The request was too slow while other requests needed its memory. Try again",
}

// A Pace measures for how long a request has waited for its peers, which are its client and the brokers. Code that shares a scarce
// resource among requests uses it to abort a slow request when others wait. A request that nobody waits for may be as slow as it likes.
//
// It is safe for concurrent use. Abort must not be called after the handler has returned.
type Pace struct {
	control *http.ResponseController
	aborted context.Context
	abort   context.CancelFunc

	mu sync.Mutex // It is a leaf, and guards what follows.
	// waits counts the calls in progress, by what they wait for.
	waits [peerKinds]int
	// lag is the time in those calls, less the time that their bytes may take. It is as of changed, when a call last began or ended.
	lag     time.Duration
	changed time.Time
	// isCutOff is set when Abort has ended the response. A write that was just completing still succeeds, but no later one does.
	isCutOff bool
}

type peerKind int

const (
	forBody peerKind = iota
	forResponse
	forBrokers
	peerKinds
)

type paceKey struct{}

// Paced returns a response and a request that report to a Pace, which PaceOf finds.
func Paced(w http.ResponseWriter, r *http.Request) (http.ResponseWriter, *http.Request) {
	p := &Pace{control: http.NewResponseController(w)}
	p.aborted, p.abort = context.WithCancel(context.Background())

	r = r.WithContext(context.WithValue(r.Context(), paceKey{}, p))
	if r.Body != nil && r.Body != http.NoBody {
		r.Body = pacedBody{r.Body, p}
	}
	return pacedWriter{w, p}, r
}

// PaceOf takes the context of a request. Without Paced the result is nil, whose request is never slow.
func PaceOf(ctx context.Context) *Pace {
	p, _ := ctx.Value(paceKey{}).(*Pace)
	return p
}

// Overdue returns by how much a request that waits for a peer is too slow. The result is positive only for a slow request.
func (p *Pace) Overdue() time.Duration {
	if p == nil {
		return 0
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.isWaiting() {
		return 0
	}
	return p.lag + time.Since(p.changed) - patience
}

// Silence returns for how long the request has waited for a peer without any progress.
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

// Abort makes the waits of the request fail. A request that is not writing its response can still write a refusal.
func (p *Pace) Abort() {
	p.mu.Lock()
	defer p.mu.Unlock()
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

// AwaitBrokers marks a wait for the brokers, until end is called. The context ends only by Abort, and not when the client has gone.
func (p *Pace) AwaitBrokers() (aborted context.Context, end func()) {
	if p == nil {
		return context.Background(), func() {}
	}

	p.begin(forBrokers)
	p.setLag(patience - brokerPatience)
	return p.aborted, func() {
		p.end(forBrokers, 0)
		p.setLag(0)
	}
}

func (p *Pace) awaitsBrokers() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.waits[forBrokers] > 0
}

func (p *Pace) wasCutOff() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.isCutOff
}

func (p *Pace) setLag(lag time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lag, p.changed = lag, time.Now()
}

func (p *Pace) begin(kind peerKind) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.advance()
	p.waits[kind]++
}

// end follows a call that has moved some bytes. A fast start earns no credit for a later stall.
func (p *Pace) end(kind peerKind, bytes int) {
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

func (p *Pace) isWaiting() bool { return p.waits != [peerKinds]int{} }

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

// FlushError also fails if the flush has succeeded but the response was cut off, because the client will not get the response's end.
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
