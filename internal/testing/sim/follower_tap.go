// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/wire"
	"gregor/internal/testing/sim/logload"
)

// followerTap shows the fetches that a node gets from its followers to the checks of the model.
type followerTap struct {
	c    *modelCluster
	node int32
	next wire.Handler

	mu       sync.Mutex // guards sessions; a leaf
	sessions map[*wire.Conn]*logload.Session
}

func newFollowerTap(c *modelCluster, node int32, next wire.Handler) *followerTap {
	return &followerTap{c: c, node: node, next: next, sessions: map[*wire.Conn]*logload.Session{}}
}

func (t *followerTap) Serve(ctx context.Context, r *wire.Request) (wire.Reply, wire.Pending) {
	if kmsg.Key(r.Key) != kmsg.Fetch || r.Version < 15 {
		return t.next.Serve(ctx, r)
	}
	req := &kmsg.FetchRequest{Version: r.Version}
	// A follower's fetch without a session is for a repair.
	if err := req.ReadFrom(slices.Clone(r.Body)); err != nil || req.ReplicaState.ID < 0 || req.SessionEpoch < 0 {
		return t.next.Serve(ctx, r)
	}

	fetch := &tappedFetch{version: r.Version, end: t.session(r.Conn).Begin(req)}
	reply, pending := t.next.Serve(ctx, r)
	if pending == nil {
		return fetch.show(reply), nil
	}
	fetch.Pending = pending
	return reply, fetch
}

func (t *followerTap) session(conn *wire.Conn) *logload.Session {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.sessions[conn] == nil {
		t.sessions[conn] = t.c.workload.FollowerSession(t.node, t.logEnd)
	}
	return t.sessions[conn]
}

func (t *followerTap) logEnd(topic [16]byte, partition int32) int64 {
	n := t.c.machines[t.node-1].running()
	if n == nil {
		return 0
	}
	p := n.Partitions().ByID(topic, partition)
	if p == nil {
		return 0
	}
	if log := p.Log(); log != nil {
		return log.End()
	}
	return 0
}

// tappedFetch is a follower's fetch whose response is still to come.
type tappedFetch struct {
	wire.Pending
	version int16
	end     func(*kmsg.FetchResponse)
}

func (f *tappedFetch) Reply() wire.Reply { return f.show(f.Pending.Reply()) }

// show leaves out a response that cannot be sent either, as when its node was killed.
func (f *tappedFetch) show(reply wire.Reply) wire.Reply {
	body := slices.Clone(reply.Body)
	for _, part := range reply.Parts {
		body = append(body, part.Bytes...)
		if part.File == nil {
			continue
		}
		body = append(body, make([]byte, part.N)...)
		if _, err := part.File.ReadAt(body[len(body)-part.N:], part.Off); err != nil {
			return reply
		}
	}

	resp := &kmsg.FetchResponse{Version: f.version}
	if err := resp.ReadFrom(body); err == nil {
		f.end(resp)
	}
	return reply
}
