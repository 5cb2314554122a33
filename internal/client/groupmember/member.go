// SPDX-License-Identifier: Apache-2.0

// Package groupmember is a member of a classic group of any protocol type. It joins, sends heartbeats and leaves;
// a Handler gives meaning to the metadata and the assignments. Connect and the schema registry use it.
//
// Kafka: clients/consumer/internals/AbstractCoordinator.java.
package groupmember

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
)

// Config names a group and its timeouts.
type Config struct {
	Group, ProtocolType string
	SessionTimeout      time.Duration // default 10 s
	RebalanceTimeout    time.Duration // default 60 s
	HeartbeatInterval   time.Duration // default 3 s
	Log                 *slog.Logger
}

// Protocol is a protocol that a member offers, with the member's metadata for it.
type Protocol struct {
	Name     string
	Metadata []byte
}

// Peer is a member as the leader sees it.
type Peer struct {
	ID       string
	Metadata []byte
}

// Generation is the outcome of one round of joins.
type Generation struct {
	Number                       int32
	MemberID, LeaderID, Protocol string
}

// Handler is called by Run, one call at a time. Heartbeats continue during a call, and its context ends when
// the membership is lost. After an error the member joins again.
type Handler interface {
	// Protocols is called before each join, and returns the protocols in order of preference.
	Protocols(ctx context.Context) ([]Protocol, error)
	// Assign is called on the leader, and returns the assignments by member id.
	Assign(ctx context.Context, g Generation, peers []Peer) (map[string][]byte, error)
	// Assigned receives this member's assignment.
	Assigned(ctx context.Context, g Generation, assignment []byte) error
	// Lost says that the assignment is void: the coordinator removed the member, or did not respond for a
	// session timeout. It is also called when Run ends, before the member leaves.
	Lost(cause error)
}

// Member is one member. Its methods are safe for concurrent use.
//
// Run's goroutine joins and calls the handler, and a second one sends heartbeats during each session.
// A session expires, counted from the sending of its last answered heartbeat, no later than the coordinator
// lets it expire. The member leaves the group only after Handler.Lost has returned.
type Member struct {
	config   Config
	client   kmsg.Requestor
	handler  Handler
	rejoin   chan string                // the reason of a requested join
	outdated chan *Generation           // a generation that a heartbeat found to have ended
	current  atomic.Pointer[Generation] // nil before the first join of a session
	failure  atomic.Pointer[error]
	id       string // owned by Run
}

// New returns a member that sends its requests through client, a *kgo.Client.
func New(client kmsg.Requestor, c Config, h Handler) *Member {
	c.SessionTimeout = cmp.Or(c.SessionTimeout, 10*time.Second)
	c.RebalanceTimeout = cmp.Or(c.RebalanceTimeout, time.Minute)
	c.HeartbeatInterval = cmp.Or(c.HeartbeatInterval, 3*time.Second)
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler)).With("group", c.Group)

	if cl, ok := client.(*kgo.Client); ok {
		client = &coordinatorRoute{group: c.Group, client: cl, broker: func(id int32) kmsg.Requestor { return cl.Broker(int(id)) }}
	}
	return &Member{config: c, client: client, handler: h, rejoin: make(chan string, 1), outdated: make(chan *Generation, 1)}
}

// Rejoin makes the member join again, and does not wait. The coordinator starts a rebalance if the member is
// the leader or its metadata has changed.
func (m *Member) Rejoin(reason string) {
	select {
	case m.rejoin <- reason:
	default:
	}
}

// Err returns why the last attempt to join failed, or nil if it succeeded.
func (m *Member) Err() error {
	if err := m.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// Run keeps the member in the group until ctx ends, and then leaves. It retries after every error.
func (m *Member) Run(ctx context.Context) {
	for ctx.Err() == nil {
		m.runSession(ctx)
	}
	m.leave(ctx)
}

// runSession returns when the membership is lost or ctx ends.
func (m *Member) runSession(ctx context.Context) {
	session, lose := context.WithCancelCause(ctx)
	defer lose(nil)
	// Heartbeats outlast ctx, so that nobody takes the work over while Lost is stopping it.
	beating, stopBeating := context.WithCancel(context.WithoutCancel(ctx))
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		lose(m.sendHeartbeats(beating))
	}()
	cause := m.stayJoined(session)
	if ctx.Err() == nil {
		m.report(cause)
	}
	m.handler.Lost(cause)
	stopBeating()
	<-stopped
	m.current.Store(nil)
	if errors.Is(cause, kerr.UnknownMemberID) {
		m.id = ""
	}
}

var joinBackoff = wait.Backoff{First: 50 * time.Millisecond, Longest: 2 * time.Second}

func (m *Member) stayJoined(ctx context.Context) error {
	reason, failures := "", 0
	for ctx.Err() == nil {
		switch err := m.rebalance(ctx, reason); {
		case err == nil:
			m.failure.Store(nil)
			failures = 0
			reason = m.awaitRejoin(ctx)
		case errors.Is(err, kerr.UnknownMemberID):
			return err
		case ctx.Err() != nil, errors.Is(err, kerr.MemberIDRequired), errors.Is(err, kerr.RebalanceInProgress):
		default:
			m.report(err)
			failures++
			_ = wait.Sleep(ctx, joinBackoff.Delay(failures)) // The loop sees the end of ctx.
		}
	}
	return context.Cause(ctx)
}

// awaitRejoin returns the next reason to join.
func (m *Member) awaitRejoin(ctx context.Context) string {
	for {
		select {
		case reason := <-m.rejoin:
			return reason
		case g := <-m.outdated:
			if g == m.current.Load() {
				return "the group is rebalancing"
			}
		case <-ctx.Done():
			return ""
		}
	}
}

// report keeps err for Err, and logs it unless it repeats the last one.
func (m *Member) report(err error) {
	last := m.failure.Swap(&err)
	// Style exception: the texts are compared because the log shows nothing else.
	if last == nil || (*last).Error() != err.Error() {
		m.config.Log.Warn("not in the group; trying to join again", "error", err)
	}
}

func (m *Member) rebalance(ctx context.Context, reason string) error {
	select {
	case reason = <-m.rejoin:
	default:
	}
	protocols, err := m.handler.Protocols(ctx)
	if err != nil {
		return err
	}
	g, peers, err := m.join(ctx, protocols, reason)
	if err != nil {
		return fmt.Errorf("joining group %s: %w", m.config.Group, err)
	}
	m.current.Store(&g)
	var assignments map[string][]byte
	if g.LeaderID == g.MemberID {
		if assignments, err = m.handler.Assign(ctx, g, peers); err != nil {
			return err
		}
	}
	assignment, err := m.sync(ctx, g, assignments)
	if err != nil {
		return fmt.Errorf("getting an assignment in group %s: %w", m.config.Group, err)
	}
	return m.handler.Assigned(ctx, g, assignment)
}
