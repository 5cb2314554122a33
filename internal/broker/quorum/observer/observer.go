// SPDX-License-Identifier: Apache-2.0

// Package observer fetches the committed metadata log from controllers, for nodes that do not
// vote. It chooses the controller and passes what it fetches to a quorum.Node, which has log,
// snapshots and images like a voter.
//
// It fetches from the leader if that is known, because the leader has new entries first and
// lists its observers; otherwise from any controller that answers. The requests are long polls,
// so that new entries arrive as soon as they are committed. If the log of a controller
// contradicts this node's, it reports an error and tries another controller. It never truncates
// this node's log.
//
// Concurrency: one goroutine, which Close ends and waits for. Voters have an Observer too; it
// is idle while there is a leader.
package observer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/wire/peer"
)

// Log receives fetched entries; *quorum.Node implements it.
type Log interface {
	// Follows: this node has to fetch the log.
	Follows() bool
	Position() quorum.Position
	AppendFetched(quorum.FetchResponse) error
	InstallFetched(quorum.FetchResponse, []byte) error
}

// Config of an Observer.
type Config struct {
	Cluster    string
	Node       int32
	Directory  meta.UUID
	Controller bool // this node may become a voter
	Log        Log
	Peer       peer.Config
	// Sources returns addresses of controllers. The leader need not be among them. The known voters
	// come first, with the addresses that Leader returns.
	Sources func() []string
	// Leader returns the address of a voter that leads.
	Leader func(quorum.Voter) (string, error)
	// StateChanged is called with an error when no controller can be fetched from, and with
	// nil when one can be again; may be nil.
	StateChanged func(err error)
}

const (
	// anyController: each request names the cluster, and only its voters answer, so that every source will do.
	anyController = -1
	// maxWait is the duration of a long poll, below any idle timeout of connections.
	maxWait = 500 * time.Millisecond
	// responseTimeout bounds the wait for a response, including the long poll. A broker needs that
	// long to notice a leader without power. With default settings, the next leader is elected after
	// 0.4 s at the earliest, and fences the brokers that have not found it 2 s later.
	responseTimeout = 2 * time.Second
	fetchBytes      = 1 << 20
	// maxSnapshot bounds what is assembled in memory.
	maxSnapshot = 1 << 30
	minPause    = 5 * time.Millisecond
	backOff     = 50 * time.Millisecond
	maxBackOff  = time.Second
	// checkInterval is how often a voter checks whether it still has a leader.
	checkInterval = 200 * time.Millisecond
	// unreachablePause is how long a leader is not tried again that controllers name but
	// this node cannot reach.
	unreachablePause = 10 * time.Second
)

// Observer fetches the log while its node does not vote.
type Observer struct {
	cfg    Config
	ctx    context.Context // of all requests; Close ends it
	cancel context.CancelFunc
	wg     sync.WaitGroup

	snapshotBytes atomic.Int64

	// Owned by the goroutine.
	peer             *peer.Peer
	addr             string
	atLeader         bool          // addr is that of the leader in the last response
	expected         int32         // the node that peer must reach, or anyController
	verified         bool          // the controller has verified this node's position
	snapshotMissed   bool          // the last attempt to fetch a snapshot failed
	leader           *quorum.Voter // in the last response
	nextSource       int           // in Sources
	failures         int
	failing          bool
	unreachable      string // an address of a leader that did not answer
	unreachableUntil time.Time
}

// Start makes an Observer and starts its goroutine.
func Start(cfg Config) *Observer {
	ctx, cancel := context.WithCancel(context.Background())
	o := &Observer{cfg: cfg, ctx: ctx, cancel: cancel}
	o.wg.Go(o.run)
	return o
}

// Close ends the goroutine and waits for it.
func (o *Observer) Close() {
	o.cancel()
	o.wg.Wait()
}

func (o *Observer) run() {
	defer o.disconnect()
	for o.ctx.Err() == nil {
		if !o.cfg.Log.Follows() {
			o.disconnect()
			o.failures = 0
			_ = wait.Sleep(o.ctx, checkInterval)
			continue
		}
		err := o.fetch()
		if o.ctx.Err() != nil || errors.Is(err, quorum.ErrStopped) {
			return
		}
		o.reportState(err)
		if err == nil {
			continue
		}
		o.disconnect()
		if o.leader != nil && o.atLeader {
			o.unreachable, o.unreachableUntil = o.addr, time.Now().Add(unreachablePause)
			o.nextSource = 0 // A source after the voters may be another name of the failed leader.
		}
		o.skipFailedSource()
		o.leader = nil
		_ = wait.Sleep(o.ctx, retryPause(o.failures, len(o.cfg.Sources())))
		o.failures++
	}
}

// skipFailedSource makes the next attempt go to another source than the one that has just failed.
// A leader without power fails only by a timeout, and during a second timeout the next leader would
// fence this broker.
func (o *Observer) skipFailedSource() {
	sources := o.cfg.Sources()
	if len(sources) > 0 && sources[o.nextSource%len(sources)] == o.addr {
		o.nextSource++
	}
}

// retryPause is the pause after a number of failures in a row. It is short until every source
// was tried once, because after the end of a leader the others soon know the next one.
func retryPause(failures, sources int) time.Duration {
	if failures < sources {
		return minPause
	}
	return wait.Backoff{First: backOff, Longest: maxBackOff}.Delay(failures - sources + 1)
}

// reportState reports a failure once every source was tried, and the first success after it.
func (o *Observer) reportState(err error) {
	switch {
	case err == nil:
		o.failures = 0
		if o.failing {
			o.failing = false
			o.report(nil)
		}
	case !o.failing && o.failures >= len(o.cfg.Sources()):
		o.failing = true
		o.report(err)
	}
}

func (o *Observer) report(err error) {
	if o.cfg.StateChanged != nil {
		o.cfg.StateChanged(err)
	}
}

func (o *Observer) disconnect() {
	if o.peer != nil {
		o.peer.Close()
		o.peer = nil
	}
}

// connect connects to the leader, or to the next source.
func (o *Observer) connect() error {
	addr, expected := "", int32(anyController)
	if l := o.leader; l != nil && l.ID != o.cfg.Node {
		a, err := o.cfg.Leader(*l)
		if err == nil && (a != o.unreachable || time.Now().After(o.unreachableUntil)) {
			addr, expected = a, l.ID
		}
	}
	if addr == "" && o.peer != nil {
		return nil
	}
	o.atLeader = addr != ""
	if addr == "" {
		sources := o.cfg.Sources()
		if len(sources) == 0 {
			return errors.New("no controller's address is known")
		}
		addr = sources[o.nextSource%len(sources)]
		o.nextSource++
	}
	if o.peer != nil && o.addr == addr && o.expected == expected {
		return nil
	}
	o.disconnect()
	o.addr, o.verified, o.snapshotMissed = addr, false, false
	o.expected = expected
	cfg := o.cfg.Peer
	if expected != anyController {
		cfg = cfg.To(expected)
	}
	o.peer = peer.New(cfg, func() (string, error) { return addr, nil })
	return nil
}

// fetch sends one request and processes the response.
func (o *Observer) fetch() error {
	if err := o.connect(); err != nil {
		return err
	}
	p := o.cfg.Log.Position()
	a, release, err := o.request(quorum.FetchRequest{
		Index:    p.Index,
		Term:     p.Term,
		At:       p.Next,
		Wait:     maxWait,
		MaxBytes: fetchBytes,
		Verify:   !o.verified,
	})
	if err != nil {
		return fmt.Errorf("%s: %w", o.addr, err)
	}
	defer release()
	o.leader = a.Leader
	switch a.Code {
	case quorum.FetchRefused:
		return fmt.Errorf("%s: %s", o.addr, a.Bytes)
	case quorum.FetchNeedsSnapshot:
		o.verified = true
		return o.fetchSnapshot(a)
	case quorum.FetchedEntries, quorum.FetchedNothing:
		o.verified = true
		if a.Code == quorum.FetchedNothing && a.Index < p.Index && a.Leader == nil {
			return fmt.Errorf("%s is behind this node and knows of no leader", o.addr)
		}
		if a.Code == quorum.FetchedNothing && a.Index > p.Index {
			return fmt.Errorf("%s has neither the entries after index %d any more nor its snapshot", o.addr, p.Index)
		}
		if err := o.cfg.Log.AppendFetched(a); err != nil {
			return fmt.Errorf("%s: %w", o.addr, err)
		}
		return nil
	}
	return fmt.Errorf("%s: an answer of kind %d", o.addr, a.Code)
}

// SnapshotBytes returns how many bytes of snapshots have arrived. It shows progress while no entry is applied.
func (o *Observer) SnapshotBytes() int64 { return o.snapshotBytes.Load() }

func (o *Observer) fetchSnapshot(of quorum.FetchResponse) error {
	if of.Size > maxSnapshot {
		return fmt.Errorf("%s: a snapshot of %d bytes", o.addr, of.Size)
	}
	var data []byte
	for int64(len(data)) < of.Size {
		a, release, err := o.request(quorum.FetchRequest{
			Snapshot: true,
			Index:    of.Index,
			Term:     of.SnapshotOf,
			At:       int64(len(data)),
			MaxBytes: fetchBytes,
		})
		if err != nil {
			return fmt.Errorf("%s: %w", o.addr, err)
		}
		if a.Code != quorum.FetchedSnapshotChunk || a.Size != of.Size || len(a.Bytes) == 0 {
			release()
			o.snapshotMissed = !o.snapshotMissed
			if o.snapshotMissed {
				return nil // a newer one has replaced it, which the next response names
			}
			return fmt.Errorf("%s does not give its snapshot of index %d", o.addr, of.Index)
		}
		data = append(data, a.Bytes...)
		o.snapshotBytes.Add(int64(len(a.Bytes)))
		release()
	}
	o.snapshotMissed = false
	return o.cfg.Log.InstallFetched(of, data)
}

func (o *Observer) request(q quorum.FetchRequest) (quorum.FetchResponse, func(), error) {
	q.Cluster, q.Node, q.Directory, q.Controller = o.cfg.Cluster, o.cfg.Node, o.cfg.Directory, o.cfg.Controller
	ctx, cancel := context.WithTimeout(o.ctx, responseTimeout)
	defer cancel()
	answer, err := o.peer.Do(ctx, peer.Request{Key: extension.KeyQuorumFetch, Flexible: true, Body: q.Append(nil)})
	if err != nil {
		return quorum.FetchResponse{}, nil, err
	}
	a, err := quorum.DecodeFetchResponse(answer.Body)
	if err != nil {
		answer.Release()
		return a, nil, err
	}
	return a, answer.Release, nil
}
