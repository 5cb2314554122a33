// SPDX-License-Identifier: Apache-2.0

package discovery

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"gregor/internal/broker/quorum"
)

// LocatorConfig is what a Locator needs of its node.
type LocatorConfig struct {
	Node    int32
	Cluster string
	// Membership returns the voters, and Stored the address of one in the metadata log.
	Membership func() *quorum.Membership
	Stored     func(quorum.Voter) (string, error)
	// Candidates are the addresses at which voters are searched: controller.quorum.bootstrap.servers.
	Candidates []string
	// Static: the addresses are in the settings, so voters cannot move.
	Static bool
	// Handshake returns the handshake of the node at an address, and false if none answers in time.
	Handshake func(ctx context.Context, addr string) (Handshake, bool)
	HasLeader func() bool
	Logger    *slog.Logger
}

// Locator finds the voters of a dynamic quorum that are no longer at their addresses in the metadata
// log. Only a leader can change those, so a majority that has moved could never elect one.
//
// Invariant: an address is used only after the voter, with its directory and cluster, has answered
// there and not at its stored address, and only as long as the stored address is the same. So a
// bootstrap server that is a load balancer does not replace an address that works.
//
// Differs from Kafka, whose voters send their requests for votes to the stored addresses only.
//
// In every quorum it also collects the voters that other nodes know. A node that has missed the addition of
// its leader must answer that leader before it gets the change.
//
// Concurrency: one goroutine searches until Close. mu is a leaf and guards moved and reported.
type Locator struct {
	cfg     LocatorConfig
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex
	moved    map[uint64]move         // by Raft id
	reported map[uint64]quorum.Voter // by Raft id
}

type move struct{ stored, found string }

const (
	searchInterval = time.Second
	// searchWithLeaderEvery is the number of intervals between searches while there is a leader. They are
	// needed too, because a voter may hear from a leader that it cannot answer.
	searchWithLeaderEvery = 10
	// adviseEvery is the number of intervals between two warnings about missing voters.
	adviseEvery = 30
)

// StartLocator makes a Locator and starts its goroutine.
func StartLocator(cfg LocatorConfig) *Locator {
	ctx, cancel := context.WithCancel(context.Background())
	l := &Locator{cfg: cfg, cancel: cancel, moved: map[uint64]move{}, reported: map[uint64]quorum.Voter{}}
	l.running.Go(func() { l.run(ctx) })
	return l
}

// Close ends the goroutine and waits for it.
func (l *Locator) Close() {
	l.cancel()
	l.running.Wait()
}

// Address returns the address at which a voter was found, or else its stored one.
func (l *Locator) Address(v quorum.Voter, stored string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if m, ok := l.moved[v.RaftID()]; ok && m.stored == stored {
		return m.found
	}
	return stored
}

// Reported returns a voter that another node of the cluster has named.
func (l *Locator) Reported(raftID uint64) (quorum.Voter, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	v, ok := l.reported[raftID]
	return v, ok
}

func (l *Locator) noteVoters(g Handshake) {
	if g.Refusal != "" || g.Cluster != l.cfg.Cluster {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, v := range g.CurrentVoters {
		l.reported[v.RaftID()] = v
	}
}

func (l *Locator) run(ctx context.Context) {
	tick := time.NewTicker(searchInterval)
	defer tick.Stop()
	for round := 1; ; round++ {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		// The first search is always made, because that is when voters have most likely moved.
		if !l.cfg.Membership().Self || (l.cfg.HasLeader() && (l.cfg.Static || round%searchWithLeaderEvery != 1)) {
			continue
		}
		missing := l.search(ctx)
		if len(missing) > 0 && round%adviseEvery == adviseEvery/3 && !l.cfg.HasLeader() && ctx.Err() == nil {
			l.cfg.Logger.Warn("the controllers have no leader, and voters are not found; if their addresses have changed, list the new ones in "+
				"controller.quorum.bootstrap.servers of every node and restart it (\"Changed addresses\" in docs/guide/replacing.md)",
				"missing", missing, "also_tried", l.cfg.Candidates)
		}
	}
}

// search looks for the other voters, and returns those that it finds nowhere.
func (l *Locator) search(ctx context.Context) (missing []string) {
	candidates := sync.OnceValue(func() []Handshake { return l.ask(ctx, l.cfg.Candidates) })
	var voters []quorum.Voter
	var stored []string
	for _, v := range l.cfg.Membership().Voters {
		if addr, err := l.cfg.Stored(v); err == nil && v.ID != l.cfg.Node {
			voters = append(voters, v)
			stored = append(stored, addr)
		}
	}
	for i, answer := range l.ask(ctx, stored) {
		v := voters[i]
		isVoter := func(g Handshake) bool {
			return g.Refusal == "" && g.Cluster == l.cfg.Cluster && g.Node == v.ID && g.Directory == v.Directory
		}
		if isVoter(answer) {
			l.note(v, move{stored[i], stored[i]})
			continue
		}
		if l.cfg.Static {
			continue
		}
		at := slices.IndexFunc(candidates(), isVoter)
		if at < 0 {
			missing = append(missing, v.String()+" at "+stored[i])
			continue
		}
		l.note(v, move{stored[i], l.cfg.Candidates[at]})
	}
	return missing
}

// ask returns the answers from all addresses, in their order. That of a silent one is zero.
func (l *Locator) ask(ctx context.Context, addrs []string) []Handshake {
	answers := make([]Handshake, len(addrs))
	var asking sync.WaitGroup
	for i, addr := range addrs {
		asking.Go(func() {
			if g, ok := l.cfg.Handshake(ctx, addr); ok {
				answers[i] = g
				l.noteVoters(g)
			}
		})
	}
	asking.Wait()
	return answers
}

func (l *Locator) note(v quorum.Voter, m move) {
	l.mu.Lock()
	before := l.moved[v.RaftID()]
	l.moved[v.RaftID()] = m
	l.mu.Unlock()
	if m != before && m.found != m.stored {
		l.cfg.Logger.Info("a controller was found at another address", "controller", v.ID, "stored", m.stored, "found", m.found)
	}
}
