// SPDX-License-Identifier: Apache-2.0

// Package controller is the active controller: one loop that passes requests to
// meta/plan and proposes the records that plan returns. It depends neither on how
// proposals are committed (a Log does that) nor on where requests come from.
//
// The loop decides on pending, the Image as it will be once everything proposed so
// far is applied, so that decisions need not wait for the disk: requests that arrive
// while one group is synced form the next group. When a proposal fails, pending is
// discarded: the loop waits until every proposal in flight was answered, returns to
// the committed Image, and decides again on what was dropped.
//
//	          proposed, not yet committed
//	committed ---v6---v7---v8--- pending     decide the next against v8
//	    v5                |
//	                      dropped: v8 cannot come either (it was decided on v7);
//	                      once both are answered pending = committed
//
// Invariants:
//   - Every proposal under way was decided on the Image that the one before
//     leads to.
//   - An answer leaves only after everything it was decided on is committed,
//     refusals and answers without records too.
//   - Every Submit is answered.
//
// Shape: loop-owned; Submit, and the methods that the Log calls, put messages
// into a mailbox.
package controller

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/broker/meta"
)

// Log commits proposals; *quorum.Node implements it. Propose takes them in order
// and calls each Done once, unless it returns an error.
type Log interface {
	Propose(group []*meta.Proposal) error
	// Stalled is closed while the log's disk hangs.
	Stalled() <-chan struct{}
}

// Decision returns the records to write, given an Image. It runs on the loop, must be
// pure but for results that its closure stores, and may run again if its records were
// dropped: the last run counts.
type Decision func(img *meta.Image) ([]meta.Record, error)

// Config of a Controller.
type Config struct {
	// BootstrapRecords gives the first records of a cluster that has none.
	BootstrapRecords func() []meta.Record
	// LowestLevel is the level of gregor.version to which the controller raises a lower one when it becomes active.
	LowestLevel int16
	// RequiredLevel is the level that a record needs (meta.CheckLevel); nil:
	// meta.RequiredLevel.
	RequiredLevel func(meta.Record) int16
	// Fault is told of records that contradict the Image: a bug of plan.
	Fault func(name string, err error)
	// Now is the clock whose wall time stamps changes; nil is time.Now.
	Now func() time.Time
	// Clock turns a reading of Now into the time by which expired tokens are removed.
	Clock *steady.Clock
}

var (
	// ErrNotController: this node is not the active controller; ask another.
	ErrNotController = errors.New("controller: this node is not the active controller")
	// ErrUnknown: leadership was lost or the disk hangs; the change may be made
	// or not.
	ErrUnknown = errors.New("controller: the outcome of the change is not known")
	// ErrClosed: the node stops.
	ErrClosed = errors.New("controller: closed")
)

// maxInFlight bounds the proposals in flight, and the requests that were decided and
// wait for a commit. maxBatch bounds the requests decided in one turn of the loop, and
// maxAttempts how often one request is decided.
const (
	maxInFlight = 4096
	maxBatch    = 256
	maxAttempts = 5
)

// Controller is the loop. Make it, give it to the Log as its follower, then
// Start it with the Log.
type Controller struct {
	cfg  Config
	done chan struct{}

	mu       sync.Mutex // leaf: guards the mailbox
	events   []func()   // from the Log, bounded by the proposals in flight
	requests []*request // from Submit, bounded by the number of callers
	closed   bool
	log      Log
	wake     chan struct{} // capacity 1

	active atomic.Bool // leading, for other goroutines

	// Loop-owned from here on.
	members         *Members // nil: broker sessions are not tracked
	leadershipKnown bool     // Leading or Following was called
	leading         bool
	term            uint64 // of the leadership, while leading
	committed       *meta.Image
	pending         *meta.Image
	inFlight        int
	restarting      bool       // a proposal failed: decide nothing until inFlight is 0
	waiting         []*request // decided; answered when their version is committed
	retry           []*request // dropped, to be decided again
}

// request is one call of Submit.
type request struct {
	name     string
	decide   Decision
	reply    chan reply // capacity 1
	attempts int

	version     int64 // answer when this is committed
	proposals   int   // proposals not answered yet
	err         error // of the decision
	proposalErr error // of a proposal
}

type reply struct {
	version int64
	err     error
}

// New makes a controller that waits for Start.
func New(cfg Config) *Controller {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.RequiredLevel == nil {
		cfg.RequiredLevel = meta.RequiredLevel
	}
	return &Controller{cfg: cfg, done: make(chan struct{}), wake: make(chan struct{}, 1), committed: meta.Empty(), pending: meta.Empty()}
}

// Start runs the loop.
func (c *Controller) Start(log Log) {
	c.mu.Lock()
	c.log = log
	c.mu.Unlock()
	go c.loop()
}

// Close ends the loop and answers all waiting requests. The Log must be closed
// before.
func (c *Controller) Close() {
	c.mu.Lock()
	c.closed = true
	started := c.log != nil
	c.mu.Unlock()
	c.wakeLoop()
	if started {
		<-c.done
	}
}

// Submit runs a decision, commits its records, and returns the version of the Image
// that contains them. It waits until leadership is known. err is the decision's own,
// or one of this package.
func (c *Controller) Submit(ctx context.Context, name string, d Decision) (version int64, err error) {
	a := &request{name: name, decide: d, reply: make(chan reply, 1)}
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return 0, ErrClosed
	}
	c.requests = append(c.requests, a)
	c.mu.Unlock()
	c.wakeLoop()
	select {
	case r := <-a.reply:
		return r.version, r.err
	case <-ctx.Done():
		c.withdraw(a)
		return 0, ctx.Err()
	case <-c.stalled():
		c.withdraw(a)
		return 0, ErrUnknown
	}
}

// withdraw removes a request that was not decided yet and whose caller has given up:
// while the loop is blocked, retries would pile up.
func (c *Controller) withdraw(a *request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := slices.Index(c.requests, a); i >= 0 {
		c.requests = slices.Delete(c.requests, i, i+1)
	}
}

// stalled is the Log's; nil (never) before Start.
func (c *Controller) stalled() <-chan struct{} {
	c.mu.Lock()
	log := c.log
	c.mu.Unlock()
	if log == nil {
		return nil
	}
	return log.Stalled()
}

// Leading, Committed and Following are called by the Log, in order.
func (c *Controller) Leading(term uint64, img *meta.Image) {
	c.post(func() {
		c.leadershipKnown, c.leading, c.term, c.committed = true, true, term, img
		if c.members != nil {
			c.members.start(img)
		}
		c.active.Store(true)
		c.restart()
	})
}

func (c *Controller) Committed(img *meta.Image) {
	c.post(func() {
		c.committed = img
		if !c.leading {
			c.pending = img
		}
		if c.members != nil {
			c.members.committed(img)
		}
		c.answerWaiting()
	})
}

func (c *Controller) Following() {
	c.post(func() {
		c.leadershipKnown, c.leading = true, false
		c.active.Store(false)
		if c.members != nil {
			c.members.resign()
		}
		c.answerWaiting()
	})
}

// Active tells whether this node is the active controller, as far as it knows.
func (c *Controller) Active() bool { return c.active.Load() }

// enqueue submits a decision without waiting for it. On the loop.
func (c *Controller) enqueue(name string, d Decision) {
	c.mu.Lock()
	if !c.closed {
		c.requests = append(c.requests, &request{name: name, decide: d, reply: make(chan reply, 1)})
	}
	c.mu.Unlock()
	c.wakeLoop()
}

func (c *Controller) post(f func()) {
	c.mu.Lock()
	c.events = append(c.events, f)
	c.mu.Unlock()
	c.wakeLoop()
}

func (c *Controller) wakeLoop() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func (c *Controller) takeEvents() (events []func(), closed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	events, c.events = c.events, nil
	return events, c.closed
}

// takeRequests returns the next group of requests, none while too many proposals are
// in flight.
func (c *Controller) takeRequests() []*request {
	if !c.leadershipKnown || c.restarting || c.inFlight >= maxInFlight || len(c.waiting) >= maxInFlight {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	n := min(len(c.requests), maxBatch)
	asks := c.requests[:n:n]
	c.requests = c.requests[n:]
	if len(c.requests) > 0 {
		c.wakeLoop()
	}
	return asks
}

// loop reads the mailbox whenever it is woken. Every event, and every change of
// restarting and inFlight, wakes it.
func (c *Controller) loop() {
	defer close(c.done)
	for range c.wake {
		events, closed := c.takeEvents()
		for _, e := range events {
			e()
		}
		if closed {
			c.failAll()
			return
		}
		c.decideAll(c.takeRequests())
	}
}

func (c *Controller) failAll() {
	c.mu.Lock()
	asks := c.requests
	c.requests = nil
	c.mu.Unlock()
	for _, a := range append(asks, c.retry...) {
		a.reply <- reply{err: ErrClosed}
	}
	for _, a := range c.waiting {
		a.reply <- reply{err: ErrUnknown}
	}
}

// decideAll decides on requests and proposes their records in one group.
func (c *Controller) decideAll(asks []*request) {
	if len(asks) == 0 {
		return
	}
	if !c.leading {
		for _, a := range asks {
			a.reply <- reply{err: ErrNotController}
		}
		return
	}
	var group []*meta.Proposal
	for _, a := range asks {
		group = append(group, c.decide(a)...)
	}
	c.propose(group)
	c.answerWaiting()
}

// decide makes one decision against pending and moves pending on.
func (c *Controller) decide(a *request) (group []*meta.Proposal) {
	a.attempts++
	a.proposalErr, a.proposals = nil, 0
	before := c.pending
	var records []meta.Record
	records, a.err = a.decide(c.pending)
	if a.err == nil {
		// Nodes that know no more than the level in force could not read on.
		a.err = c.pending.CheckLevel(records, c.cfg.RequiredLevel)
	}
	if a.err == nil && len(records) > 0 {
		for _, run := range meta.Split(a.name, records) {
			next, _, err := c.pending.With(run)
			if err != nil {
				// The decision contradicts the Image it was made on.
				c.pending, a.err, group, a.proposals = before, err, nil, 0
				if c.cfg.Fault != nil {
					c.cfg.Fault(a.name, err)
				}
				break
			}
			group = append(group, c.proposal(a, run))
			c.pending = next
			a.proposals++
		}
	}
	a.version = c.pending.Version()
	c.waiting = append(c.waiting, a)
	return group
}

func (c *Controller) proposal(a *request, records []meta.Record) *meta.Proposal {
	return &meta.Proposal{
		Base: c.pending.Version(), Term: c.term, Time: c.cfg.Now().UnixMilli(), Records: records,
		Done: func(err error) { c.post(func() { c.proposalDone(a, err) }) },
	}
}

func (c *Controller) propose(group []*meta.Proposal) {
	if len(group) == 0 {
		return
	}
	c.inFlight += len(group)
	if err := c.proposalLog().Propose(group); err != nil {
		for _, p := range group {
			p.Done(errors.Join(meta.ErrNotLeader, err))
		}
	}
}

func (c *Controller) proposalLog() Log {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.log
}

// proposalDone records the outcome of one proposal.
func (c *Controller) proposalDone(a *request, err error) {
	c.inFlight--
	a.proposals--
	if err != nil {
		c.restarting = true
		// The worse outcome wins: an unknown part makes the whole unknown.
		if a.proposalErr == nil || errors.Is(err, meta.ErrUnknown) {
			a.proposalErr = err
		}
	}
	c.answerWaiting()
	if c.restarting {
		c.restart()
	}
}

// answerWaiting answers those whose version is committed, and those that failed
// and need not wait for anything.
func (c *Controller) answerWaiting() {
	kept := c.waiting[:0]
	for _, a := range c.waiting {
		switch {
		case a.proposals > 0:
			kept = append(kept, a)
		case a.proposalErr != nil:
			c.fail(a)
		case a.version <= c.committed.Version():
			a.reply <- reply{a.version, a.err}
		case c.restarting:
			// It wrote nothing, but was decided on records that were dropped.
			c.retry = append(c.retry, a)
		case !c.leading:
			a.reply <- reply{err: ErrNotController}
		default:
			kept = append(kept, a)
		}
	}
	clear(c.waiting[len(kept):])
	c.waiting = kept
}

func (c *Controller) fail(a *request) {
	switch {
	case errors.Is(a.proposalErr, meta.ErrUnknown):
		a.reply <- reply{err: ErrUnknown}
	case errors.Is(a.proposalErr, meta.ErrNotLeader):
		a.reply <- reply{err: ErrNotController}
	case a.attempts >= maxAttempts:
		a.reply <- reply{err: ErrUnknown}
	default:
		c.retry = append(c.retry, a)
	}
}

// restart returns to the committed Image once no proposal is in flight, and decides
// on firstRecords and the dropped requests.
func (c *Controller) restart() {
	if c.inFlight > 0 {
		c.restarting = true
		return
	}
	c.restarting = false
	c.pending = c.committed
	again := c.retry
	c.retry = nil
	c.wakeLoop() // requests may be taken again
	if !c.leading {
		for _, a := range again {
			a.reply <- reply{err: ErrNotController}
		}
		return
	}
	// Decisions on brokers need to know which partitions those have.
	c.pending = c.pending.Indexed()
	first := &request{name: "begin", decide: c.firstRecords, reply: make(chan reply, 1)}
	c.decideAll(append([]*request{first}, again...))
}

// firstRecords are the first records of a new cluster. It also aborts a metadata
// transaction that the previous controller left open, and raises a level below LowestLevel. Every
// other decision comes after these records, so none is made at such a level.
func (c *Controller) firstRecords(img *meta.Image) ([]meta.Record, error) {
	var records []meta.Record
	if _, open := img.TransactionOpen(); open {
		records = append(records, meta.AbortTransactionRecord{})
	}
	if img.ClusterID() == "" && c.cfg.BootstrapRecords != nil {
		records = append(records, c.cfg.BootstrapRecords()...)
	}
	if img.ClusterID() != "" && img.Level() < c.cfg.LowestLevel {
		// The registrations are not checked as for UpdateFeatures, because they describe the programs that ran before the stop.
		records = append(records, meta.FeatureRecord{Name: meta.GregorVersion, Level: c.cfg.LowestLevel})
	}
	return records, nil
}
