// SPDX-License-Identifier: Apache-2.0

package transport

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/wire/peer"
)

// Raft is notified of failures; *quorum.Node implements it. No method may block for long.
type Raft interface {
	Unreachable(to uint64)
	SnapshotSent(to uint64, ok bool) error
	// Leads tells whether a voter leads; ProcessExited, that its process is gone.
	Leads(voter uint64) bool
	ProcessExited(voter uint64) error
}

// Config of a Sender.
type Config struct {
	// Cluster is the cluster's id.
	Cluster string
	// Address returns the address of a voter.
	Address func(voter uint64) (string, error)
	Peer    peer.Config
	// Check returns the check of connections to a voter; nil: they are not checked.
	Check func(voter uint64) peer.Check
	// Timeout of a request; 2 s, as controller.quorum.request.timeout.ms.
	Timeout time.Duration
	// PortRefuses dials an address and tells whether its host refuses connections;
	// any other outcome is false. nil: nobody is dialled.
	PortRefuses func(ctx context.Context, addr string) bool
	// Tick is between two such dials; 50 ms.
	Tick time.Duration
	// StateChanged is called with an error when requests to a voter begin to fail, and with
	// nil when they succeed again, on the Sender's goroutines; may be nil.
	StateChanged func(voter uint64, err error)
}

// Sender sends Raft's messages to the other voters.
type Sender struct {
	cfg    Config
	ctx    context.Context // of all requests; Close ends it
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu     sync.Mutex // leaf: guards what follows
	raft   Raft       // nil before Start: messages are dropped
	links  map[uint64]*link
	closed bool
}

const (
	// maxQueued and maxQueuedBytes bound the queue of a link. They are larger than Raft's own
	// window (16 MiB), so that only messages to a stopped voter are dropped.
	maxQueued      = 4096
	maxQueuedBytes = 32 << 20
	// maxBatchBytes bounds a request, but for a single larger message.
	maxBatchBytes = 4 << 20
	chunkBytes    = 1 << 20
)

// MaxRequestBytes bounds the requests of a Sender, with room for their framing.
const MaxRequestBytes = 2 * maxBatchBytes

// New makes a Sender, which drops all messages before Start.
func New(cfg Config) *Sender {
	if cfg.Timeout <= 0 {
		cfg.Timeout = 2 * time.Second
	}
	if cfg.Tick <= 0 {
		cfg.Tick = 50 * time.Millisecond
	}
	ctx, cancel := context.WithCancel(context.Background())
	return &Sender{cfg: cfg, ctx: ctx, cancel: cancel, links: map[uint64]*link{}}
}

// Start starts sending. r is notified of failures.
func (c *Sender) Start(r Raft) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.raft = r
}

// Send queues messages; it implements quorum.Transport.
func (c *Sender) Send(ms []*pb.Message) {
	for _, m := range ms {
		l, raft := c.link(m.GetTo())
		switch {
		case l == nil:
		case m.GetType() == pb.MsgSnap:
			l.sendSnapshot(m, raft)
		default:
			l.enqueue(m)
		}
	}
}

// Retain closes the links to voters for which keep returns false, so that a removed voter is not
// dialled for ever.
func (c *Sender) Retain(keep func(voter uint64) bool) {
	c.mu.Lock()
	var gone []*link
	for id, l := range c.links {
		if !keep(id) {
			gone = append(gone, l)
			delete(c.links, id)
		}
	}
	c.mu.Unlock()
	for _, l := range gone {
		l.cancel()
	}
}

// Close ends all links and waits for them.
func (c *Sender) Close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.cancel()
	c.wg.Wait()
}

func (c *Sender) link(to uint64) (*link, Raft) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.raft == nil {
		return nil, nil
	}
	l := c.links[to]
	if l == nil {
		l = &link{c: c, to: to, raft: c.raft, wake: make(chan struct{}, 1)}
		l.ctx, l.cancel = context.WithCancel(c.ctx)
		cfg := c.cfg.Peer
		cfg.Ended = func(error) { l.connectionEnded() }
		if c.cfg.Check != nil {
			cfg.Check = c.cfg.Check(to)
		}
		l.peer = peer.New(cfg, func() (string, error) { return c.cfg.Address(to) })
		c.links[to] = l
		c.wg.Go(l.run)
	}
	return l, c.raft
}

// link is the queue and the connection to one voter.
type link struct {
	c      *Sender
	to     uint64
	raft   Raft
	peer   *peer.Peer
	ctx    context.Context
	cancel context.CancelFunc
	wake   chan struct{} // capacity 1
	wg     sync.WaitGroup

	mu              sync.Mutex // leaf: guards what follows
	waiting         []*pb.Message
	bytes           int
	sendingSnapshot bool
	failing         bool
	probing         bool
	closed          bool
}

func (l *link) enqueue(m *pb.Message) {
	size := proto.Size(m)
	l.mu.Lock()
	if len(l.waiting) < maxQueued && l.bytes+size <= maxQueuedBytes {
		l.waiting = append(l.waiting, m)
		l.bytes += size
	}
	l.mu.Unlock()
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// nextBatch encodes waiting messages, up to maxBatchBytes.
func (l *link) nextBatch() (out [][]byte) {
	l.mu.Lock()
	ms := l.waiting
	n, size := 0, 0
	for n < len(ms) && n < maxMessages && (n == 0 || size+proto.Size(ms[n]) <= maxBatchBytes) {
		size += proto.Size(ms[n])
		n++
	}
	l.waiting = ms[n:]
	if len(l.waiting) == 0 {
		l.waiting = nil
	}
	l.bytes -= size
	l.mu.Unlock()
	for _, m := range ms[:n] {
		b, err := proto.Marshal(m)
		if err != nil {
			continue // cannot happen with a message of Raft's
		}
		out = append(out, b)
	}
	return out
}

// dropQueue empties the queue: messages after a lost one will be obsolete when the voter
// answers again.
func (l *link) dropQueue() {
	l.mu.Lock()
	l.waiting, l.bytes = nil, 0
	l.mu.Unlock()
}

// run is the link's goroutine.
func (l *link) run() {
	defer l.close()
	for {
		ms := l.nextBatch()
		if len(ms) == 0 {
			select {
			case <-l.wake:
				continue
			case <-l.ctx.Done():
				return
			}
		}
		err := l.request(extension.KeyRaftStep, appendStep(nil, l.c.cfg.Cluster, ms))
		if l.ctx.Err() != nil {
			return
		}
		l.reportState(err)
		if err != nil {
			l.dropQueue()
			l.raft.Unreachable(l.to)
		}
	}
}

func (l *link) close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.wg.Wait()
	l.peer.Close()
}

// refusedError is a response with another code than accepted.
type refusedError struct {
	code code
	text string
}

func (e *refusedError) Error() string {
	if e.text != "" {
		return e.text
	}
	return fmt.Sprintf("refused with code %d", e.code)
}

func (l *link) request(key int16, body []byte) error {
	ctx, cancel := context.WithTimeout(l.ctx, l.c.cfg.Timeout)
	defer cancel()
	a, err := l.peer.Do(ctx, peer.Request{Key: key, Flexible: true, Body: body})
	if err != nil {
		return err
	}
	defer a.Release()
	k, text, err := decodeAnswer(a.Body)
	if err == nil && k != accepted {
		err = &refusedError{k, text}
	}
	return err
}

// reportState reports the first failure after a success, and the first success after a failure.
func (l *link) reportState(err error) {
	l.mu.Lock()
	changed := l.failing != (err != nil)
	l.failing = err != nil
	l.mu.Unlock()
	if changed && l.c.cfg.StateChanged != nil {
		l.c.cfg.StateChanged(l.to, err)
	}
}

// sendSnapshot sends a snapshot on another goroutine; Raft waits for SnapshotSent before the
// next.
func (l *link) sendSnapshot(m *pb.Message, raft Raft) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sendingSnapshot || l.closed { // Raft sends another after the present one
		return
	}
	l.sendingSnapshot = true
	l.wg.Go(func() {
		err := l.snapshot(m)
		l.mu.Lock()
		l.sendingSnapshot = false
		l.mu.Unlock()
		l.reportState(err)
		_ = raft.SnapshotSent(l.to, err == nil) // an error means that this node has stopped
	})
}

func (l *link) snapshot(m *pb.Message) error {
	data := m.GetSnapshot().GetData()
	head := proto.CloneOf(m)
	head.Snapshot.Data = nil
	message, err := proto.Marshal(head)
	if err != nil {
		return err
	}
	meta := m.GetSnapshot().GetMetadata()
	k := chunk{
		cluster: l.c.cfg.Cluster,
		from:    m.GetFrom(),
		to:      m.GetTo(),
		index:   meta.GetIndex(),
		term:    meta.GetTerm(),
		size:    uint64(len(data)),
	}
	for range maxSnapshotAttempts {
		for at := 0; ; {
			k.at = uint64(at)
			k.piece = data[at:min(len(data), at+chunkBytes)]
			k.message = nil
			if k.last() {
				k.message = message
			}
			err = l.request(extension.KeySnapshotChunk, k.encode())
			at += len(k.piece)
			if err != nil || k.last() {
				break
			}
		}
		var refused *refusedError
		if !errors.As(err, &refused) || refused.code != outOfOrder {
			return err
		}
	}
	return err
}

// maxSnapshotAttempts bounds how often one snapshot is sent from the start, because the receiver
// dropped it for those of other senders.
const maxSnapshotAttempts = 3
