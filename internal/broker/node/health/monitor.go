// SPDX-License-Identifier: Apache-2.0

// Package health finds the partial failures of a node: disks that hang or are slow, brokers that it cannot reach, and a lack
// of CPU time. Heartbeats carry them to the controller, which moves work away (plan.GiveWay) and replies with those of the others.
// A disk that is merely busy is told from these by its progress (volume.go), and nothing moves for it.
package health

import (
	"context"
	"log/slog"
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/diagnose/condition"
)

const (
	tick = 500 * time.Millisecond
	// A disk is probed at each tick while it has a delay of suspectDelay or was slow within peakWindow, and otherwise
	// every idleProbeInterval.
	suspectDelay      = 100 * time.Millisecond
	idleProbeInterval = 3 * time.Second
	// firstProbes is the number of ticks at the start that probe any disk. They tell a directory its latency before a load does.
	firstProbes = 3
	// resignInterval is how often a controller with a slow disk tries to have another take over.
	resignInterval = 5 * time.Second
	// controllerChange is how much longer than a session the conditions of other brokers are kept without news.
	controllerChange = 3 * time.Second
)

// Config is what a Monitor needs of its node. No function may wait for a disk.
type Config struct {
	Node   int32
	Limits func() Limits
	// Session is broker.session.timeout.ms.
	Session time.Duration
	// Image is the newest metadata that the node knows.
	Image func() *meta.Image
	// Behind tells whether committed metadata wait to be applied.
	Behind func() bool
	// Incomplete returns the replicas whose gaps are under repair, without waiting. It may be nil.
	Incomplete func() []plan.IncompleteReplica
	// Damaged returns the replicas with damage that is not repaired yet, without waiting. It may be nil.
	Damaged func() []plan.DamagedReplica
	// IncompleteKnown tells whether Incomplete and Damaged have those of before the start too, without waiting. It may be nil.
	IncompleteKnown func() bool
	// KeyIndexComplete tells whether a replica is open and has a complete key index, without waiting. It may be nil.
	KeyIndexComplete func(topic string, partition int32) bool
	// Source connects to a broker.
	Source func(leader int32, lane int) replica.Source
	// Names explains why a broker that has just started is unreachable. It may be nil.
	Names Names
	// Act is called at each tick, on the monitor's goroutine.
	Act func(*State)
	// Resign has another controller take over if this one is active. It alone may wait.
	Resign func(context.Context)
	// HeartbeatNow has the broker send its next heartbeat at once.
	HeartbeatNow func()
	// Succeeded gets PeerVitals.Successors of each reply that has vitals.
	Succeeded func([]meta.Leadership)
	Log       *slog.Logger
}

// Dir is a log directory with its uses.
type Dir struct {
	*storage.Dir
	Data, Metadata bool
}

// State is the result of one tick. It is immutable.
type State struct {
	// Own are the conditions of this node, and All include those of other brokers.
	Own, All []condition.Condition
	// Vitals are for the next heartbeat.
	Vitals plan.Vitals
	// Unresponsive reports that a disk has not answered for a short while.
	Unresponsive bool
	// Hanging are the data directories that hang while another directory or another broker can serve clients.
	Hanging []*storage.Dir
	// Blocked is the condition of a disk whose hang stops the whole node, or nil.
	Blocked *condition.Condition
	// Fence reports that the broker is blocked, and that others can do its work.
	Fence bool
	// MetadataHangs, MetadataGivesWay and MetadataGivesWayEarly are about the disk of the metadata log.
	MetadataHangs, MetadataGivesWay, MetadataGivesWayEarly bool
}

// Monitor watches a node between Start and Close. Its other methods may be called at any time, and never wait.
//
// Concurrency: one goroutine ticks, one resigns, one hurries, and one for each silent broker probes. They take no lock of a
// log or a partition.
//
// The monitor has goroutines with ticks of 500 ms and of 5 s, for its judgements and for the resignation of a
// slow controller. It starts a probe for each silent leader, which is a fetch of about 15 KB and takes at most
// 4 s. Monitor.Close cancels them all and waits. Each scrape collects its metrics on a goroutine that ends by
// itself, and that the scrape gives up while a disk is stalled (gatherer.go).
//
// Overload must move no partition. A disk's present delay is compared with the peaks of the others. Time is
// counted in ticks, so a pause of the process does not count, and neither does a delay below four times that of
// the tick itself.
type Monitor struct {
	cfg     Config
	state   atomic.Pointer[State]
	cancel  context.CancelFunc
	running sync.WaitGroup
	// gaveWayEarly has the capacity 1, and gets a value when the node begins to give way early.
	gaveWayEarly chan struct{}

	// Start sets these: its time, and the addresses of this machine.
	startedAt time.Time
	addresses []netip.Addr

	// These belong to the goroutine that ticks. behind and connected are for how long metadata have waited, and the
	// controller has answered.
	dirs              []Dir
	places            [][]*watched // those of each directory
	mounts            []*mount
	indexes           indexWatch
	processor         processor
	behind, connected time.Duration

	mu                 sync.Mutex // a leaf; guards the rest
	added              []Dir      // the directories that the next tick begins to watch
	links              map[int32]*link
	peers              *plan.PeerVitals
	peersAt, repliedAt time.Time
}

// New makes a Monitor that knows no condition.
func New(cfg Config) *Monitor {
	m := &Monitor{cfg: cfg, links: map[int32]*link{}, cancel: func() {}, gaveWayEarly: make(chan struct{}, 1)}
	m.state.Store(&State{})
	return m
}

// Start begins to watch.
func (m *Monitor) Start(dirs []Dir) {
	m.Add(dirs...)

	ctx, cancel := context.WithCancel(context.Background())
	m.cancel = cancel
	m.startedAt = time.Now()
	if m.cfg.Names != nil {
		m.addresses = m.cfg.Names.OwnAddresses()
	}
	m.watchAdded()
	m.running.Go(func() { m.run(ctx) })
	m.running.Go(func() { m.resignWhileSlow(ctx) })
	m.running.Go(func() { m.hurry(ctx) })
}

// Add has further directories watched. Unlike the other methods, it waits for their disks.
func (m *Monitor) Add(dirs ...Dir) {
	for _, d := range dirs {
		_, _ = d.Usage() // Reports get this value if the disk stalls before its first probe.
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.added = append(m.added, dirs...)
}

func (m *Monitor) watchAdded() {
	m.mu.Lock()
	added := m.added
	m.added = nil
	m.mu.Unlock()

	for _, d := range added {
		places := []*watched{m.watch(d.Dir)}
		if journal := d.JournalDisk(); journal != nil {
			places = append(places, m.watch(journal))
		}
		m.dirs, m.places = append(m.dirs, d), append(m.places, places)
	}
}

// Close ends the goroutines.
func (m *Monitor) Close() {
	m.cancel()
	m.running.Wait()
}

// State returns the result of the last tick.
func (m *Monitor) State() *State { return m.state.Load() }

// Vitals implements membership.Health.
func (m *Monitor) Vitals() (vitals *plan.Vitals, fence bool) {
	s := m.State()
	return &s.Vitals, s.Fence
}

// Replied implements membership.Health.
func (m *Monitor) Replied(peers *plan.PeerVitals) {
	if peers != nil {
		m.cfg.Succeeded(peers.Successors)
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.repliedAt = time.Now()
	if peers != nil {
		m.peers, m.peersAt = peers, m.repliedAt
	}
}

func (m *Monitor) run(ctx context.Context) {
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case due := <-ticker.C:
			runtime.Gosched() // A timer's goroutine runs before those that wait, so it would not notice their queue.
			next := m.check(ctx, time.Since(due))
			previous := m.state.Swap(next)
			if next.Vitals.GivesWayEarly() && !previous.Vitals.GivesWayEarly() {
				wait.Wake(m.gaveWayEarly)
			}
			m.cfg.Act(next)
			m.logChanges(previous, next)
		}
	}
}

func (m *Monitor) resignWhileSlow(ctx context.Context) {
	// Controllers that are all slower than the other brokers must not pass the leadership around.
	slowToo := func(c condition.Condition) bool {
		ofDisk := c.Kind == condition.DiskSlow || c.Kind == condition.DiskHangs
		return c.Node != m.cfg.Node && ofDisk && m.cfg.Image().Controller(c.Node) != nil
	}
	for wait.Sleep(ctx, resignInterval) == nil {
		if s := m.State(); s.MetadataGivesWay && !slices.ContainsFunc(s.All, slowToo) {
			attempt, cancel := context.WithTimeout(ctx, resignInterval)
			m.cfg.Resign(attempt)
			cancel()
		}
	}
}

func (m *Monitor) check(ctx context.Context, late time.Duration) *State {
	m.watchAdded()
	m.behind = lasted(m.behind, m.cfg.Behind())
	shared, ofPeers := m.readReplies()
	m.processor.observe(late)
	shared.late, shared.starved = late, m.processor.starved

	s := m.checkDisks(shared)
	if c, found := m.processor.condition(m.cfg.Node); found {
		s.Own = append(s.Own, c)
	}
	s.Vitals.Conditions = s.Own
	s.Vitals.Addresses = m.addressesToReport()
	if m.cfg.Incomplete != nil {
		known := m.cfg.IncompleteKnown == nil || m.cfg.IncompleteKnown() // It must be read before the lists.
		s.Vitals.Incomplete = m.cfg.Incomplete()
		if m.cfg.Damaged != nil {
			s.Vitals.Damaged = m.cfg.Damaged()
		}
		s.Vitals.MoreIncomplete = !known || max(len(s.Vitals.Incomplete), len(s.Vitals.Damaged)) >= plan.MaxIncomplete
	}
	if m.cfg.KeyIndexComplete != nil {
		s.Vitals.KeyIndexes = m.indexes.check(m.cfg.Image(), m.cfg.Node, m.cfg.KeyIndexComplete)
	}
	s.Own = slices.Concat(s.Own, m.checkLinks(ctx))
	// A broker that was cut off from the controller too must probe its links again before it blames others.
	if m.connected > linkProbeTimeout+tick {
		s.Vitals.Conditions = s.Own
	}
	s.All = slices.Concat(s.Own, ofPeers)
	return s
}

// readReplies returns what the samples of all disks share, and the conditions of other brokers.
func (m *Monitor) readReplies() (shared sample, ofPeers []condition.Condition) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.connected = lasted(m.connected, time.Since(m.repliedAt) <= m.cfg.Session)

	age := time.Since(m.peersAt)
	if age > m.cfg.Session+controllerChange {
		return sample{}, nil
	}
	if age <= m.cfg.Session {
		shared.peers = m.peers
	}
	return shared, m.peers.Conditions
}

func (m *Monitor) checkDisks(shared sample) *State {
	for _, mount := range m.mounts {
		mount.measure(time.Now())
	}

	s := &State{}
	dataDiskAnswers := false
	for i, dir := range m.dirs {
		if dir.Err() != nil { // It is reported as offline.
			dir.SetUnresponsive(false)
			continue
		}

		hangs := m.checkDir(s, dir, m.places[i], shared)
		dataDiskAnswers = dataDiskAnswers || (dir.Data && !hangs)
		if dir.Data && hangs {
			s.Hanging = append(s.Hanging, dir.Dir)
		}
	}

	// The other disks are of no use once their fetchers or their metadata wait for the one that hangs.
	wholeNode := !dataDiskAnswers || s.MetadataHangs || m.behind >= unresponsiveAfter
	for i, c := range s.Own {
		if c.Kind == condition.DiskHangs && (wholeNode || m.State().Blocked != nil) {
			s.Blocked = &s.Own[i]
			s.Vitals.StayFenced = true
			s.Fence = s.Fence || c.GivesWay
		}
	}
	if !dataDiskAnswers && !s.Fence {
		s.Hanging = nil
	}
	return s
}

// checkDir adds a directory's disks to the state. Each has its own condition, but the commits of its topics wait for both.
func (m *Monitor) checkDir(s *State, dir Dir, places []*watched, shared sample) (hangs bool) {
	shared.appendBlocks = dir.AppendBlocks()
	var unresponsive, givesWay, givesWayEarly bool
	for _, w := range places {
		d := &w.disk
		m.measure(w.place, d, w.mount, shared)
		hangs = hangs || d.hangs
		unresponsive = unresponsive || d.unresponsive()
		givesWay = givesWay || d.givesWay.holds
		givesWayEarly = givesWayEarly || d.givesWayEarly.holds

		s.Vitals.StayFenced = s.Vitals.StayFenced || d.uncompared
		s.Vitals.DiskDelay = max(s.Vitals.DiskDelay, d.peak())
		if c, found := d.condition(); found {
			c.Node = m.cfg.Node
			c.Dir, c.DirID = w.Path(), dir.ID()
			s.Own = append(s.Own, c)
		}
	}

	dir.SetUnresponsive(unresponsive)
	s.Unresponsive = s.Unresponsive || unresponsive
	if dir.Metadata {
		s.MetadataHangs, s.MetadataGivesWay, s.MetadataGivesWayEarly = hangs, givesWay, givesWayEarly
	}
	return hangs
}

// measure gives a disk its sample, and starts a probe if one is due.
func (m *Monitor) measure(dir place, d *disk, mount *mount, s sample) {
	s.Delays = dir.Delays(time.Now())
	s.progress = mount.progress
	s.committed = dir.Workload().Committed
	limits := m.cfg.Limits()
	d.observe(s, limits)

	delay := max(s.Probe, s.Pending)
	seemsSlow := limits.Slow > 0 && delay >= limits.Slow
	mount.probeLatencyIfDue(seemsSlow || delay >= queuedDelay)

	// One quick probe between two stalls does not clear an idle disk, or it would count as quick until the next probe is due.
	wasSlow := limits.Slow > 0 && d.peak() >= limits.Slow
	suspect := delay >= suspectDelay || wasSlow || m.behind > tick
	// The only broker has nobody to give way to, so its idle disk may sleep.
	due := d.samples%int(idleProbeInterval/tick) == 0 && m.cfg.Image().BrokerCount() > 1
	if suspect || due || d.samples <= firstProbes {
		dir.Probe()
	}
}

// lasted adds a tick to the time for which something has held without a break.
func lasted(before time.Duration, holds bool) time.Duration {
	if !holds {
		return 0
	}
	return before + tick
}

func (m *Monitor) logChanges(previous, next *State) {
	for _, c := range next.Own {
		same := func(o condition.Condition) bool {
			return sameSubject(c, o) && c.Kind == o.Kind && c.GivesWay == o.GivesWay
		}
		switch {
		case slices.ContainsFunc(previous.Own, same):
		case c.Kind == condition.DiskSaturated:
			m.cfg.Log.Warn("a disk is saturated, and writers wait for it", "dir", c.Dir, "bytes_per_second", c.Rate)
		default:
			m.cfg.Log.Warn("this node is impaired", "cause", c.String(), "gives_way", c.GivesWay || c.GivesWayEarly)
		}
	}
	for _, c := range previous.Own {
		switch {
		case slices.ContainsFunc(next.Own, func(o condition.Condition) bool { return sameSubject(c, o) }):
		case c.Kind == condition.DiskSaturated:
			m.cfg.Log.Info("a disk is no longer saturated", "dir", c.Dir)
		default:
			m.cfg.Log.Info("an impairment of this node has ended", "was", c.String())
		}
	}
	if next.Fence && !previous.Fence {
		m.cfg.Log.Error("this broker asks to be fenced until its disk answers", "dir", next.Blocked.Dir)
	}
}

func sameSubject(a, b condition.Condition) bool {
	return a.Dir == b.Dir && a.Peer == b.Peer && (a.Kind == condition.Starved) == (b.Kind == condition.Starved)
}
