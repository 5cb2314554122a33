// SPDX-License-Identifier: Apache-2.0

package discovery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
)

// Config of a Discovery.
type Config struct {
	Node      int32
	Directory meta.UUID
	// Incarnation is a new random id of each process.
	Incarnation meta.UUID
	Cluster     string // that the directory was formatted for, "" for none
	// Fresh: the directory never belonged to a cluster, so this node cannot have lost a
	// metadata log.
	Fresh bool
	// Lost: this node has lost its metadata log. It waits for a node that has one, and does
	// not create a cluster.
	Lost bool
	// StaticVoters are the static voters, this node among them if it is one.
	StaticVoters []StaticVoter
	// Others are addresses of nodes that know a cluster.
	Others []string
	// Takeover is set on a node that continues a cluster of Kafka.
	Takeover *Takeover
	// NewCluster returns a new cluster id.
	NewCluster func() string
	// Founding returns Handshake.Founding of this node; nil: it compares no foundings.
	Founding func() int64
	// Handshake sends a handshake to an address and returns the answer.
	Handshake func(ctx context.Context, addr string, g Handshake) (Handshake, error)
	// Waiting is called every reportEvery rounds with what Run waits for; may be nil.
	Waiting func(why []string)
}

// StaticVoter is a voter of controller.quorum.voters.
type StaticVoter struct {
	Addr     string
	ID       int32
	Endpoint meta.Endpoint // Addr as an endpoint of the controllers' listener
}

// ErrMetadataLogLost: this node's directory is that of a voter, but its metadata log is lost. A
// voter that has lost its votes must not vote again under the same id.
var ErrMetadataLogLost = errors.New("the metadata log of a voter is gone")

// Outcome is the cluster that was found or created, with its initial voters.
type Outcome struct {
	Cluster string
	Voters  []quorum.Voter
}

// Discovery answers handshakes and, in Run, finds or creates the cluster.
type Discovery struct {
	cfg Config

	mu         sync.Mutex // leaf: guards what follows
	outcome    *Outcome
	members    func() []quorum.Voter
	emptyNodes map[int32]meta.UUID // directories of nodes that belonged to no cluster in their last handshake
}

const (
	// The first rounds follow each other quickly, because nodes that start together are ready within milliseconds.
	firstRoundInterval = 2 * time.Millisecond
	roundInterval      = 100 * time.Millisecond
	askTimeout         = time.Second
	// reportEvery is the number of rounds between two calls of Config.Waiting.
	reportEvery = 50
)

// New makes a Discovery that knows of no cluster.
func New(cfg Config) *Discovery { return &Discovery{cfg: cfg, emptyNodes: map[int32]meta.UUID{}} }

// SetOutcome sets the cluster that handshakes name.
func (m *Discovery) SetOutcome(o Outcome) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.outcome = &o
}

// SetVoters sets the function that returns the current voters for handshakes.
func (m *Discovery) SetVoters(members func() []quorum.Voter) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.members = members
}

// handshake returns this node's own handshake.
func (m *Discovery) handshake() Handshake {
	m.mu.Lock()
	founded, members := m.outcome, m.members
	m.mu.Unlock()
	g := Handshake{Node: m.cfg.Node, Directory: m.cfg.Directory, Incarnation: m.cfg.Incarnation, Cluster: m.cfg.Cluster}
	if m.cfg.Founding != nil {
		g.Founding = m.cfg.Founding()
	}
	if founded != nil {
		g.Cluster, g.Bootstrapped, g.BootstrapVoters, g.CurrentVoters = founded.Cluster, true, founded.Voters, founded.Voters
	}
	if founded == nil && m.cfg.Takeover != nil {
		g.Kafka = &m.cfg.Takeover.Log
	}
	if members != nil {
		g.CurrentVoters = members()
	}
	return g
}

// Answer returns the answer to another node's handshake.
func (m *Discovery) Answer(g Handshake) Handshake {
	a := m.handshake()
	switch {
	case g.Node == a.Node && g.Directory != a.Directory:
		a.Refusal = fmt.Sprintf("another node has node.id %d already: its directory is %s, yours %s", g.Node, meta.FormatUUID(a.Directory), meta.FormatUUID(g.Directory))
	case g.Node == a.Node && g.Incarnation != a.Incarnation:
		a.Refusal = fmt.Sprintf("another process runs node %d with a copy of the same directory, %s", g.Node, meta.FormatUUID(a.Directory))
	case a.Cluster != "" && g.Cluster != "" && a.Cluster != g.Cluster:
		a.Refusal = fmt.Sprintf("node %d belongs to cluster %s, not %s", a.Node, a.Cluster, g.Cluster)
	case g.IsOfAnotherFounding(a):
		a.Refusal = fmt.Sprintf("node %d belongs to incarnation %d of the cluster, not %d", a.Node, a.Founding, g.Founding)
	default:
		m.noteEmpty(g)
	}
	return a
}

func (m *Discovery) noteEmpty(g Handshake) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !g.Bootstrapped {
		m.emptyNodes[g.Node] = g.Directory
	}
}

// Run sends handshakes until the cluster is found or created.
func (m *Discovery) Run(ctx context.Context) (Outcome, error) {
	pauses := wait.Backoff{First: firstRoundInterval, Longest: roundInterval}
	for round := 0; ; round++ {
		next := time.After(pauses.Delay(round + 1))
		heard, missing := m.round(ctx)
		o, err := m.decide(heard)
		if err != nil {
			return o, err
		}
		if o.Voters != nil {
			m.SetOutcome(o)
			return o, nil
		}
		if round%reportEvery == reportEvery-1 && m.cfg.Waiting != nil {
			m.cfg.Waiting(m.waitingFor(heard, missing))
		}
		select {
		case <-ctx.Done():
			return o, fmt.Errorf("%w while waiting for the cluster: %s", ctx.Err(), strings.Join(m.waitingFor(heard, missing), "; "))
		case <-next:
		}
	}
}

// round sends a handshake to every known address once.
func (m *Discovery) round(ctx context.Context) (heard map[string]Handshake, missing map[string]error) {
	var addrs []string
	for _, s := range m.cfg.StaticVoters {
		// A node also asks its own address, in case another node uses it. The only voter of a takeover does not, because
		// it need not be a super user, and would refuse itself.
		if m.cfg.Takeover == nil || len(m.cfg.StaticVoters) > 1 || s.ID != m.cfg.Node {
			addrs = append(addrs, s.Addr)
		}
	}
	if t := m.cfg.Takeover; t != nil {
		for _, v := range t.Voters {
			if v.ID != m.cfg.Node && v.Addr != "" {
				addrs = append(addrs, v.Addr)
			}
		}
	}
	addrs = append(addrs, m.cfg.Others...)
	slices.Sort(addrs)
	addrs = slices.Compact(addrs)
	heard, missing = map[string]Handshake{}, map[string]error{}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, addr := range addrs {
		wg.Go(func() {
			g, err := m.cfg.Handshake(ctx, addr, m.handshake())
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				missing[addr] = err
				return
			}
			heard[addr] = g
			m.noteEmpty(g)
		})
	}
	wg.Wait()
	return heard, missing
}

// decide returns the result of a round; without voters there is none yet.
func (m *Discovery) decide(heard map[string]Handshake) (Outcome, error) {
	cluster := m.cfg.Cluster
	for _, addr := range slices.Sorted(maps.Keys(heard)) {
		g := heard[addr]
		switch {
		case g.Node == m.cfg.Node && g.Directory == m.cfg.Directory:
			continue // this node itself, by another address
		case g.Refusal != "":
			return Outcome{}, fmt.Errorf("%s refuses this node: %s", addr, g.Refusal)
		case cluster != "" && g.Cluster != "" && cluster != g.Cluster:
			return Outcome{}, fmt.Errorf("node %d at %s belongs to cluster %s, but this node or another that it knows to cluster %s", g.Node, addr, g.Cluster, cluster)
		}
		if cluster == "" {
			cluster = g.Cluster
		}
	}
	for _, addr := range slices.Sorted(maps.Keys(heard)) {
		if g := heard[addr]; g.Bootstrapped {
			return m.join(addr, g, heard)
		}
	}
	if t := m.cfg.Takeover; t != nil && !m.cfg.Lost && t.obstacles(m.cfg.Node, heard) == nil {
		return t.Found()
	}
	return m.bootstrap(cluster, heard), nil
}

// join joins the cluster in a handshake. Without voters in the result, it has to wait for the
// handshake of the node that created the cluster.
func (m *Discovery) join(addr string, g Handshake, heard map[string]Handshake) (Outcome, error) {
	names := func(vs []quorum.Voter) bool {
		return slices.ContainsFunc(vs, func(v quorum.Voter) bool { return v.ID == m.cfg.Node && v.Directory == m.cfg.Directory })
	}
	if (names(g.BootstrapVoters) || names(g.CurrentVoters)) && !m.cfg.Fresh {
		switch m.bootstrapTime(g.BootstrapVoters, heard) {
		case unknown:
			return Outcome{}, nil
		case beforeStart:
			return Outcome{}, fmt.Errorf("%w: node %d at %s knows this directory (id %s) as one", ErrMetadataLogLost, g.Node, addr, meta.FormatUUID(m.cfg.Directory))
		}
	}
	return Outcome{Cluster: g.Cluster, Voters: g.BootstrapVoters}, nil
}

// bootstrapTime is when the cluster was created, relative to the start of this node.
type bootstrapTime int

const (
	beforeStart bootstrapTime = iota
	unknown                   // until the handshake of the node that created it
	sinceStart
)

// bootstrapTime tells when a cluster with these initial voters was created. It was since this
// node's start if the first voter belonged to no cluster then, and does now. Handshakes of other
// nodes are not sufficient: the first voter may have created the cluster earlier and lost its
// log too.
func (m *Discovery) bootstrapTime(voters []quorum.Voter, heard map[string]Handshake) bootstrapTime {
	if len(voters) == 0 {
		return beforeStart
	}
	first := voters[0] // they are sorted
	m.mu.Lock()
	dir, ok := m.emptyNodes[first.ID]
	m.mu.Unlock()
	if !ok || dir != first.Directory {
		return beforeStart
	}
	for _, g := range heard {
		if g.Node == first.ID && g.Directory == first.Directory {
			if g.Bootstrapped {
				return sinceStart
			}
			return beforeStart
		}
	}
	return unknown
}

// bootstrap creates the cluster if this is the first static voter and all others have answered.
func (m *Discovery) bootstrap(cluster string, heard map[string]Handshake) Outcome {
	if m.cfg.Lost || m.cfg.Takeover != nil {
		return Outcome{}
	}
	for _, g := range heard {
		if g.Kafka != nil {
			return Outcome{} // An empty cluster would take the place of Kafka's.
		}
	}
	var voters []quorum.Voter
	mine := false
	for _, s := range m.cfg.StaticVoters {
		v := quorum.Voter{ID: s.ID, Directory: m.cfg.Directory, Endpoints: []meta.Endpoint{s.Endpoint}}
		if s.ID < m.cfg.Node {
			return Outcome{}
		}
		if s.ID == m.cfg.Node {
			mine = true
		} else {
			g, ok := heard[s.Addr]
			if !ok || g.Node != s.ID {
				return Outcome{}
			}
			v.Directory = g.Directory
		}
		voters = append(voters, v)
	}
	if !mine {
		return Outcome{}
	}
	slices.SortFunc(voters, func(a, b quorum.Voter) int { return int(a.ID) - int(b.ID) })
	if cluster == "" {
		cluster = m.cfg.NewCluster()
	}
	return Outcome{Cluster: cluster, Voters: voters}
}

// waitingFor describes what Run waits for, for logs and errors.
func (m *Discovery) waitingFor(heard map[string]Handshake, missing map[string]error) (why []string) {
	for _, s := range m.cfg.StaticVoters {
		if g, ok := heard[s.Addr]; ok && g.Node != s.ID && s.ID != m.cfg.Node {
			why = append(why, fmt.Sprintf("at %s, where node %d should be, is node %d", s.Addr, s.ID, g.Node))
		}
	}
	for _, addr := range slices.Sorted(maps.Keys(missing)) {
		if slices.ContainsFunc(m.cfg.StaticVoters, func(s StaticVoter) bool { return s.ID == m.cfg.Node && s.Addr == addr }) {
			continue
		}
		why = append(why, fmt.Sprintf("%s: %v", addr, missing[addr]))
	}
	if t := m.cfg.Takeover; t != nil {
		why = append(why, t.obstacles(m.cfg.Node, heard)...)
	}
	if len(why) == 0 {
		why = append(why, "nobody that was reached knows of a cluster, and none of them is to create it: format one controller with --standalone, or several with --initial-controllers")
		if len(m.cfg.StaticVoters) > 0 {
			why[0] = "the voter with the least id creates the cluster"
		}
		if m.cfg.Lost {
			why[0] = "this node has lost its metadata log, and nobody that was reached has one"
		}
	}
	return why
}
