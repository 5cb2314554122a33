// SPDX-License-Identifier: Apache-2.0

package httpd

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/memory"
	"gregor/internal/base/wait"
)

// This file limits the memory of large bodies and responses, for all services of a process together.
//
// A request reserves memory in steps, as its body arrives. So a client that announces 8 MiB and sends 100 KiB holds memory for 100 KiB.
// The memory comes from the share of the services, and then from loans. When both are used up, three rules apply:
//
//  1. Small requests may use a margin beyond the share. Other requests wait, the smallest first.
//  2. One request at a time may overdraw. So requests that each hold a part of their memory cannot wait for each other for ever.
//  3. While a request waits, the slowest request that holds memory is aborted, if its Pace is overdue.

const (
	// stepBytes of a body or a response need no reservation, so that ordinary requests never wait. A body is read in such steps.
	stepBytes = 64 << 10
	// A body is in memory twice while its buffer grows. It is then there four times: as text, decoded, as records and in a batch.
	copiesWhileArriving, copiesWhenComplete = 2, 4
	// Bodies and responses of up to smallBytes have a margin of a quarter of the share, so that they rarely wait for large ones.
	smallBytes, marginsPerShare = 256 << 10, 4
	// longestMemoryWait ends a wait for memory.
	longestMemoryWait = 30 * time.Second
	// patienceWithSmaller replaces patience for a request that is smaller than the one that waits.
	patienceWithSmaller = 10 * time.Second
	// memoryRetry is how often the first request in the queue looks for a loan or a slow request.
	memoryRetry = 25 * time.Millisecond
)

// A ledger has the requests of a process that hold memory or wait for it.
type ledger struct {
	budget *memory.Budget
	// encoders has a locked mutex for each response that is being encoded. The size of a response is unknown before, so only their
	// number bounds their memory. Encoding waits for no peer, and there is a mutex for each core, so they cost no throughput.
	// They are mutexes because a channel cannot be shared by testing/synctest bubbles.
	encoders    []sync.Mutex
	nextEncoder atomic.Uint32

	mu      sync.Mutex // It guards what follows, and the fields of the holds. The mutexes of a Part and a Pace are taken under it.
	holders map[*hold]struct{}
	queue   []*hold
	// overdrawn is the request that need not wait, until it releases something. It may be nil.
	overdrawn *hold
	// inMargin is the sum of that field of all holds.
	inMargin int64
}

// ledgers has the ledger of each budget. A process has one budget, except in tests.
var ledgers sync.Map

func ledgerOf(b *memory.Budget) *ledger {
	found, ok := ledgers.Load(b)
	if !ok {
		encoders := make([]sync.Mutex, max(runtime.GOMAXPROCS(0), 2))
		found, _ = ledgers.LoadOrStore(b, &ledger{budget: b, encoders: encoders, holders: map[*hold]struct{}{}})
	}
	return found.(*ledger)
}

// A hold is the memory of one request.
type hold struct {
	ledger   *ledger
	ctx      context.Context // of the request
	pace     *Pace
	began    time.Time
	declared int64 // the length of the body, which is negative if it is unknown

	reservation memory.Reservation
	inMargin    int64 // It is how much of the reservation counts against the margin for small requests.
	// body is what has been read and is still in memory, and response is the size of the response that is being written.
	body, response int64
	complete       bool // The body has ended.
	streaming      bool // See Streaming.
	// rank is the size by which the request has its place in the queue, and turn wakes it there.
	rank int64
	turn chan struct{}
}

type holdKey struct{}

// Metered is Paced, and also reserves the memory of the body and the response until release is called. The servers of this package
// call it, unless they are unguarded.
func Metered(w http.ResponseWriter, r *http.Request) (_ http.ResponseWriter, _ *http.Request, release func()) {
	return metered(memory.Process(), w, r)
}

func metered(b *memory.Budget, w http.ResponseWriter, r *http.Request) (_ http.ResponseWriter, _ *http.Request, release func()) {
	w, r = Paced(w, r)
	h := &hold{
		ledger: ledgerOf(b), ctx: r.Context(), pace: PaceOf(r.Context()), began: time.Now(), declared: r.ContentLength,
		reservation: b.PartOf(memory.Services).Empty(),
	}

	r = r.WithContext(context.WithValue(r.Context(), holdKey{}, h))
	if r.Body != nil && r.Body != http.NoBody {
		r.Body = meteredBody{r.Body, h}
	}
	return meteredWriter{w, h}, r, func() { h.lower(func() { h.body, h.response = 0, 0 }) }
}

// Streaming declares that a handler processes its body piece by piece while it responds. The handler calls forget with the length of
// each piece that it has finished with.
func Streaming(r *http.Request) (forget func(bytes int64)) {
	h, ok := r.Context().Value(holdKey{}).(*hold)
	if !ok {
		return func(int64) {}
	}

	h.lower(func() { h.streaming = true })
	return func(bytes int64) { h.lower(func() { h.body -= bytes }) }
}

// needs returns the memory for what the request has, and for the next step of its body.
func (h *hold) needs() int64 {
	switch {
	case h.response > 0:
		return h.response
	case h.body < stepBytes:
		return 0
	case h.complete:
		return copiesWhenComplete * h.body
	case h.streaming:
		return copiesWhenComplete * (h.body + stepBytes)
	}
	return copiesWhileArriving * (h.body + stepBytes)
}

// lower applies a change, and releases the memory that is then not needed.
func (h *hold) lower(change func()) {
	h.ledger.mu.Lock()
	defer h.ledger.mu.Unlock()
	change()
	if h.needs() < h.reservation.Bytes() {
		h.try()
	}
}

// raise applies a change, and returns false if the request has to await its memory.
func (h *hold) raise(change func()) bool {
	h.ledger.mu.Lock()
	defer h.ledger.mu.Unlock()
	change()
	return h.try()
}

// try gives the reservation the size that is needed, unless the request has to wait. The ledger's mutex is held.
func (h *hold) try() bool {
	l := h.ledger
	needs, has := h.needs(), h.reservation.Bytes()
	switch {
	case needs == has:
		return true
	case needs < has:
		h.reservation.Resize(needs)
		h.setInMargin(min(h.inMargin, needs))
		if l.overdrawn == h {
			l.overdrawn = nil
		}
		l.wakeFirst()
	case l.overdrawn == h:
		h.reservation.Resize(needs)
	case len(l.queue) > 0 && l.queue[0] != h && !h.precedes(l.queue[0]):
		return false
	case h.reservation.TryResize(needs):
	case h.fitsMargin(needs):
		h.setInMargin(needs)
		h.reservation.Resize(needs)
	case l.overdrawn == nil:
		l.overdrawn = h
		h.reservation.Resize(needs)
	default:
		return false
	}

	if needs == 0 {
		delete(l.holders, h)
	} else if has == 0 {
		l.holders[h] = struct{}{}
		h.pace.setLag(0) // It has delayed nobody so far.
	}
	return true
}

// fitsMargin is false for a body of unknown length, which might stay in the margin while it waits for more.
func (h *hold) fitsMargin(needs int64) bool {
	l, isKnown := h.ledger, h.response > 0 || h.declared >= 0
	return isKnown && h.size() <= smallBytes && l.inMargin-h.inMargin+needs <= l.budget.Share(memory.Services)/marginsPerShare
}

func (h *hold) setInMargin(bytes int64) {
	h.ledger.inMargin += bytes - h.inMargin
	h.inMargin = bytes
}

// size returns how large the body or the response is, as far as that is known.
func (h *hold) size() int64 { return cmp.Or(h.response, max(h.declared, h.body)) }

func (h *hold) precedes(queued *hold) bool {
	return cmp.Or(cmp.Compare(h.size(), queued.rank), h.began.Compare(queued.began)) < 0
}

func (l *ledger) wakeFirst() {
	if len(l.queue) > 0 {
		wait.Wake(l.queue[0].turn)
	}
}

// await waits until the request has the memory that it needs.
func (h *hold) await() error {
	ctx, cancel := context.WithTimeout(h.ctx, longestMemoryWait)
	defer cancel()
	defer context.AfterFunc(h.pace.aborted, cancel)()
	defer h.ledger.budget.BeginWait(memory.Services)()
	h.enqueue()
	defer h.dequeue()

	for {
		granted, isFirst := h.tryInQueue()
		if granted {
			return nil
		}

		var retry <-chan time.Time
		if isFirst {
			retry = time.After(memoryRetry)
		}
		select {
		case <-h.turn:
		case <-retry:
		case <-ctx.Done():
			return Errorf(http.StatusServiceUnavailable,
				"Other large requests use the services' part of the memory limit of %d MiB. Try again", h.ledger.budget.Limit()>>20)
		}
	}
}

func (h *hold) enqueue() {
	l := h.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	h.rank, h.turn = h.size(), make(chan struct{}, 1)
	place := slices.IndexFunc(l.queue, h.precedes)
	if place < 0 {
		place = len(l.queue)
	}
	l.queue = slices.Insert(l.queue, place, h)
}

func (h *hold) dequeue() {
	l := h.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	l.queue = slices.DeleteFunc(l.queue, func(other *hold) bool { return other == h })
	l.wakeFirst()
}

func (h *hold) tryInQueue() (granted, isFirst bool) {
	l := h.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	granted, isFirst = h.try(), l.queue[0] == h
	if isFirst && !granted {
		l.abortSlowestFor(h)
	}
	return granted, isFirst
}

// overdueFor is Pace.Overdue, but spares a request that is smaller than the waiter. On an overloaded machine every request seems slow,
// and the end of a small request gains little. A small write is never aborted, because its outcome would be unknown.
func (h *hold) overdueFor(waiter *hold) time.Duration {
	switch {
	case h.size() >= waiter.rank:
		return h.pace.Overdue()
	case h.pace.awaitsBrokers():
		return 0
	}
	return h.pace.Overdue() - (patienceWithSmaller - patience)
}

// abortSlowestFor prefers the request that has overdrawn, because its end alone lets the waiter go on.
func (l *ledger) abortSlowestFor(waiter *hold) {
	if l.overdrawn != nil && l.overdrawn.overdueFor(waiter) > 0 {
		l.overdrawn.pace.Abort()
		return
	}

	var slowest *Pace
	var longest time.Duration
	for h := range l.holders {
		if overdue := h.overdueFor(waiter); overdue > longest {
			slowest, longest = h.pace, overdue
		}
	}
	if slowest != nil {
		slowest.Abort()
	}
}

type meteredBody struct {
	io.ReadCloser
	hold *hold
}

// Read returns its bytes only when there is memory for processing them and for the next step.
func (b meteredBody) Read(p []byte) (n int, err error) {
	h := b.hold
	n, err = b.ReadCloser.Read(p[:min(len(p), stepBytes)])
	isLast := errors.Is(err, io.EOF)
	if err != nil && !isLast {
		return n, err
	}

	if h.raise(func() { h.body, h.complete = h.body+int64(n), isLast }) {
		return n, err
	}
	if refusal := h.await(); refusal != nil {
		return 0, refusal
	}
	return n, err
}

type meteredWriter struct {
	http.ResponseWriter
	hold *hold
}

// Write waits for the memory of a large response, although that is allocated already, because only a wait makes slow requests give way.
func (w meteredWriter) Write(b []byte) (int, error) {
	if !w.hold.beginResponse(len(b)) {
		w.hold.awaitResponse()
	}
	defer w.hold.beginResponse(0)
	return w.ResponseWriter.Write(b)
}

func (w meteredWriter) Flush() { _ = w.FlushError() }
func (w meteredWriter) FlushError() error {
	return http.NewResponseController(w.ResponseWriter).Flush()
}
func (w meteredWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// beginResponse replaces the memory of the body by that of a response, and returns false if the request has to call awaitResponse.
// The responses of a stream are covered by the memory of its body.
func (h *hold) beginResponse(bytes int) bool {
	h.ledger.mu.Lock()
	defer h.ledger.mu.Unlock()
	if h.streaming {
		return true
	}

	h.body, h.response = 0, 0
	if bytes > stepBytes {
		h.response = int64(bytes)
	}
	return h.try()
}

// awaitResponse overdraws after a wait in vain. The request has had its effect by now, so a refusal would be a wrong answer.
func (h *hold) awaitResponse() {
	if h.await() == nil {
		return
	}

	h.ledger.mu.Lock()
	defer h.ledger.mu.Unlock()
	h.reservation.Resize(h.needs())
	h.ledger.holders[h] = struct{}{}
}

// encodeWithMemory returns the result of encode when there is memory for it. A response that has to wait is dropped and encoded
// again, so that many requests for a large response do not each hold it while they wait.
func encodeWithMemory(w http.ResponseWriter, encode func() ([]byte, error)) ([]byte, error) {
	h := holdOf(w)
	if h == nil {
		return encode()
	}

	body, err := h.ledger.inTurn(encode)
	if err != nil || h.beginResponse(len(body)) {
		return body, err
	}
	h.awaitResponse()
	return h.ledger.inTurn(encode)
}

func (l *ledger) inTurn(encode func() ([]byte, error)) ([]byte, error) {
	defer l.lockEncoder().Unlock()
	return encode()
}

func (l *ledger) lockEncoder() *sync.Mutex {
	for i := range l.encoders {
		if l.encoders[i].TryLock() {
			return &l.encoders[i]
		}
	}

	next := &l.encoders[l.nextEncoder.Add(1)%uint32(len(l.encoders))]
	next.Lock()
	return next
}

// holdOf returns nil for a response that is not metered.
func holdOf(w http.ResponseWriter) *hold {
	for {
		switch outer := w.(type) {
		case meteredWriter:
			return outer.hold
		case interface{ Unwrap() http.ResponseWriter }:
			w = outer.Unwrap()
		default:
			return nil
		}
	}
}
