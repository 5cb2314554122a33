// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/wire"
)

// Effect is what a fault does to a request.
type Effect int

const (
	// Fail responds with Fault.Err instead of serving the request.
	Fail Effect = iota
	// LoseRequest closes the connection instead of serving the request.
	LoseRequest
	// LoseResponse serves the request, and closes the connection instead of responding.
	LoseResponse
	// Delay waits for Fault.Delay. One of the other effects can follow.
	Delay
)

// Always is the value of Fault.Times that hits all requests.
const Always = -1

// Fault describes what happens to the next requests of one type.
type Fault struct {
	Effect  Effect
	Request kmsg.Key
	Node    int32 // 0 stands for all nodes.
	Times   int   // A negative number hits all requests.
	Err     *kerr.Error
	Delay   time.Duration
}

func (f Fault) String() string {
	requests := f.Request.Name()
	if f.Node != 0 {
		requests += fmt.Sprintf(" at node %d", f.Node)
	}

	switch f.Effect {
	case Fail:
		return fmt.Sprintf("fail %s with %s", requests, f.Err.Message)
	case LoseRequest:
		return "lose the request " + requests
	case LoseResponse:
		return "lose the response to " + requests
	}
	return fmt.Sprintf("delay %s by %s", requests, f.Delay)
}

// injected is a fault that was added.
type injected struct {
	Fault
	taken int // the requests that it has chosen; guarded by Faults.mu
	// hits counts the same requests, but a lost response only once its request has been served.
	hits    atomic.Int64
	cleared chan struct{} // Clear closes it.
}

func (f *injected) String() string {
	if f.Times < 0 {
		return fmt.Sprintf("%s: hit %s", f.Fault, counted(int(f.hits.Load()), "request"))
	}
	return fmt.Sprintf("%s: hit %d of %s", f.Fault, f.hits.Load(), counted(f.Times, "request"))
}

// Faults stand between the network and the brokers. They are safe for concurrent use.
type Faults struct {
	history *history

	mu     sync.Mutex  // guards active; history.mu is locked after it
	active []*injected // in the order of their turns
}

// Add adds a fault, which takes its turn after those that the request type has.
func (fs *Faults) Add(f Fault) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	fs.addLocked(f)
}

func (fs *Faults) addLocked(f Fault) {
	added := &injected{Fault: f, cleared: make(chan struct{})}
	fs.active = append(fs.active, added)
	fs.history.add(added.String)
}

// Replace adds a fault in place of those with the same request type and node. Delays replace only delays, and the other effects
// replace each other. A fault for 0 requests only removes.
func (fs *Faults) Replace(f Fault) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	fs.active = slices.DeleteFunc(fs.active, func(old *injected) bool {
		return old.Request == f.Request && old.Node == f.Node && (old.Effect == Delay) == (f.Effect == Delay)
	})
	if f.Times != 0 {
		fs.addLocked(f)
	}
}

// Clear ends all faults, and releases the requests that they delay.
func (fs *Faults) Clear() {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if len(fs.active) > 0 {
		fs.history.note("all faults of requests ended")
	}
	for _, f := range fs.active {
		close(f.cleared)
	}
	fs.active = nil
}

// take chooses the delay and the other fault that hit a request. Either can be nil.
func (fs *Faults) take(node int32, request kmsg.Key) (delay, other *injected) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	for _, f := range fs.active {
		if f.Request != request || (f.Node != 0 && f.Node != node) || f.taken == f.Times {
			continue
		}
		if f.Effect == Delay && delay == nil {
			delay = f
			f.taken++
		} else if f.Effect != Delay && other == nil {
			other = f
			f.taken++
		}
	}
	return delay, other
}

// giveBack undoes take, so that the faults hit a later request.
func (fs *Faults) giveBack(taken ...*injected) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	for _, f := range taken {
		if f != nil {
			f.taken--
		}
	}
}

// outstanding describes the faults that have yet to hit.
func (fs *Faults) outstanding() (faults []string) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	for _, f := range fs.active {
		if f.hits.Load() < int64(max(f.Times, 1)) {
			faults = append(faults, f.String())
		}
	}
	return faults
}

// WaitForFaults waits until each fault has hit its number of requests, or one request if it hits all.
func (c *Cluster) WaitForFaults(ctx context.Context) error {
	return c.poll(ctx, "the faults to hit", func(context.Context) error {
		if faults := c.faults.outstanding(); len(faults) > 0 {
			return saw("%s", strings.Join(faults, "; "))
		}
		return nil
	})
}

// faultyHandler applies the faults to the requests of one node.
type faultyHandler struct {
	node   *Node
	broker wire.Handler
}

var hangUp = wire.Reply{None: true, Close: true}

func (h *faultyHandler) Serve(ctx context.Context, r *wire.Request) (wire.Reply, wire.Pending) {
	c := h.node.cluster
	if c.cfg.ApplicationOnly && !c.network.isFromApplication(r) {
		return h.broker.Serve(ctx, r)
	}

	delay, fault := c.faults.take(h.node.id, kmsg.Key(r.Key))
	if fault != nil && h.failsPartitions(fault.Fault) && continuesSession(r) {
		c.faults.giveBack(delay, fault)
		return h.refuse(ctx, r, Fault{Err: kerr.FetchSessionIDNotFound}) // The client repeats the request with all its partitions.
	}
	if fault != nil {
		defer fault.hits.Add(1)
	}
	if delay != nil && !hold(ctx, r, delay) {
		return hangUp, nil
	}

	switch {
	case fault == nil || fault.isCleared():
		return h.broker.Serve(ctx, r)
	case fault.Effect == Fail:
		return h.refuse(ctx, r, fault.Fault)
	case fault.Effect == LoseResponse:
		h.serveUnanswered(ctx, r)
	}
	return hangUp, nil
}

func (f *injected) isCleared() bool {
	select {
	case <-f.cleared:
		return true
	default:
		return false
	}
}

// hold delays a request, and returns false if its connection ends meanwhile.
func hold(ctx context.Context, r *wire.Request, delay *injected) bool {
	delay.hits.Add(1)
	r.Conn.StartDeferred() // Earlier requests must not wait for this one.

	timer := time.NewTimer(delay.Delay)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-delay.cleared:
	case <-ctx.Done():
		return false
	}
	return true
}

// failsPartitions tells whether a fault's error belongs only in the partitions of a Fetch response. Clients take an error of the
// whole response for one of their fetch session, and hide it from the application.
func (h *faultyHandler) failsPartitions(f Fault) bool {
	if f.Effect != Fail || f.Request != kmsg.Fetch || !h.node.cluster.cfg.ApplicationOnly {
		return false
	}
	return f.Err != kerr.FetchSessionIDNotFound && f.Err != kerr.InvalidFetchSessionEpoch && f.Err != kerr.FetchSessionTopicIDError
}

// continuesSession tells whether a Fetch request leaves out the partitions that its session already has.
func continuesSession(r *wire.Request) bool {
	req := kmsg.FetchRequest{Version: r.Version}
	return req.ReadFrom(slices.Clone(r.Body)) == nil && req.SessionEpoch > 0
}

func (h *faultyHandler) refuse(ctx context.Context, r *wire.Request, f Fault) (wire.Reply, wire.Pending) {
	req := kmsg.RequestForKey(r.Key)
	req.SetVersion(r.Version)
	if req.ReadFrom(slices.Clone(r.Body)) != nil {
		return h.broker.Serve(ctx, r) // The broker refuses it in its own way.
	}
	if produce, ok := req.(*kmsg.ProduceRequest); ok && produce.Acks == 0 {
		return hangUp, nil // The client expects no response, so Kafka reports an error in this way too.
	}

	resp := refusal(req, f.Err.Code)
	if fetch, ok := resp.(*kmsg.FetchResponse); ok && h.failsPartitions(f) {
		fetch.ErrorCode, fetch.SessionID = 0, 0
	}
	return wire.Reply{Body: resp.AppendTo(nil), Flexible: resp.IsFlexible() && r.Key != int16(kmsg.ApiVersions)}, nil
}

// serveUnanswered returns when the response is ready, so that the request has had all of its effect before the connection closes.
func (h *faultyHandler) serveUnanswered(ctx context.Context, r *wire.Request) {
	reply, pending := h.broker.Serve(ctx, r)
	if pending != nil {
		r.Conn.StartDeferred()
		if work, ok := pending.(wire.Deferred); ok {
			work.Start()
		}

		select {
		case <-pending.Done():
			reply = pending.Reply()
		case <-ctx.Done():
			pending.Cancel()
			return
		}
	}
	if reply.Owner != nil {
		reply.Owner.Release()
	}
}
