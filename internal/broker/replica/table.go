// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica/partition"
	"gregor/internal/broker/storage"
)

// Controller is what the table asks of the cluster's controller. No method may
// block or call back; answers come as metadata, through Apply.
type Controller interface {
	// RaiseEpoch asks for a leader epoch above epoch, because the log may have
	// lost records of that epoch which clients have seen. It may come again.
	RaiseEpoch(topic [16]byte, partition, epoch int32)
	// LeaveSeats asks to be taken out of the ISR and the ELR, and no leader in
	// that epoch any more, where another replica can lead. It may be called again.
	LeaveISR(topic [16]byte, partition, epoch int32)
	// ChangeISR proposes an in-sync set. Refused tells the partition that it
	// was not accepted.
	ChangeISR(topic [16]byte, partition int32, c *partition.ISRChange)
}

// Config is what a Table needs.
type Config struct {
	NodeID     int32
	Controller Controller
	// Topic gives a topic's configuration under an image's metadata. The
	// result is kept and never changed.
	Topic  func(img *meta.Image, name string) *TopicConfig
	MaxLag time.Duration // replica.lag.time.max.ms; 30 s
	Fetch  FetchConfig   // how this node follows
	// RackAware: consumers are sent to the replica of their rack; nil: never.
	RackAware func() bool
	// InService tells whether this broker cannot have been fenced yet; nil: always.
	InService func() bool
	// Events are called for what happens in the directories, after the table has
	// handled them.
	Events storage.Events
	// Cordoned tells whether a directory takes no new logs as long as another one does;
	// nil: none is cordoned.
	Cordoned func(d *storage.Dir) bool
	// Stray is called for a log on disk that the metadata does not know. The log is kept:
	// the loss of a metadata log must not cause the loss of the data.
	Stray func(dir string, n storage.Name)
	// Moves between directories.
	Moves MoveEvents
	// Throttle slows the copying of replicas down.
	Throttle Throttle
	// Remote is the store of tiered partitions; nil: there is none.
	Remote Remote
	// SkipUploaded tells whether empty followers begin at the last segment boundary that is uploaded; nil: never.
	SkipUploaded func() bool
	// Now is the clock by whose wall time record timestamps are checked and set; nil is
	// time.Now.
	Now func() time.Time
}

// Table is the partitions hosted by this node.
//
// Apply, AddDir and Close belong to one goroutine, that which publishes
// metadata; everything else may be called from any. mu guards the maps only;
// nothing else is taken while it is held.
type Table struct {
	config Config
	dirs   []*storage.Dir
	// found are the logs that directories had at the start. Until caughtUp is set, a
	// partition that is not among them may have lost its log; see wasMissing.
	found       map[storage.Name]bool
	fetchers    *fetchers
	repairs     *repairs
	logsLost    atomic.Bool  // a partition may have lost its log
	truncations atomic.Int64 // numbers truncations, see partition.Incarnation
	brokers     atomic.Pointer[map[int32]knownBroker]
	unclean     map[*storage.Dir]bool
	caughtUp    atomic.Bool
	histories   map[*storage.Dir]dirHistory
	generation  int64 // the highest that a directory may have; it belongs to RaiseGeneration

	truncationEvents TruncationEvents

	mu     sync.RWMutex
	topics map[string]*topic
	ids    map[meta.UUID]*topic
	byLog  map[*storage.Log]*Partition
	all    atomic.Pointer[[]*Partition] // the result of All; nil after a change

	// applying is held by Apply, and while Tick makes the logs for which the disk had no
	// space; taken before mu. It guards the fields below it.
	applying  sync.Mutex
	late      map[*Partition]*late
	compared  bool         // previous was looked up
	previous  *meta.Broker // the registration of the process before this one; nil: there is none
	outdated  map[*storage.Dir]bool
	leftovers []Leftover // until Strays returns them

	movers *movers

	failMu  sync.Mutex     // guards closed; a leaf
	closed  bool           // no more goroutines are started in failing
	failing sync.WaitGroup // goroutines of inBackground
}

// topic holds the partitions hosted here at their index; others are nil. It
// belongs to the table's mutex.
type topic struct {
	version    storage.Version
	name       string
	id         meta.UUID
	partitions []*Partition
	hosted     int // those that are not nil
}

// NewTable makes a table without directories. Open those with Events and give
// them to AddDir before the first Apply.
func NewTable(c Config) *Table {
	c.MaxLag = cmp.Or(c.MaxLag, 30*time.Second)
	if c.Now == nil {
		c.Now = time.Now
	}
	t := &Table{
		config: c, fetchers: newFetchers(c.Fetch), found: map[storage.Name]bool{}, unclean: map[*storage.Dir]bool{},
		topics: map[string]*topic{}, ids: map[meta.UUID]*topic{}, byLog: map[*storage.Log]*Partition{},
		late: map[*Partition]*late{}, histories: map[*storage.Dir]dirHistory{}, outdated: map[*storage.Dir]bool{},
	}
	t.movers, t.repairs = newMovers(t), newRepairs(t)
	t.brokers.Store(&map[int32]knownBroker{})
	return t
}

// Events returns the events to open the table's directories with.
func (t *Table) Events() storage.Events {
	e := t.config.Events
	e.Flushed = func(l *storage.Log, end int64) {
		if p := t.ofLog(l); p != nil && p.log.Load() == l {
			p.flushed()
		}
		if t.config.Events.Flushed != nil {
			t.config.Events.Flushed(l, end)
		}
	}
	e.Follows, e.Uploaded = t.follows, t.uploadedEnd
	e.StartMoved = func(l *storage.Log, start int64) {
		t.inBackground(func() {
			if p := t.ofLog(l); p != nil {
				p.announceStart()
			}
		})
		if t.config.Events.StartMoved != nil {
			t.config.Events.StartMoved(l, start)
		}
	}
	e.Corrupt = func(n storage.Name, c *storage.CorruptError) {
		t.inBackground(func() { t.markDamaged(n) })
		if t.config.Events.Corrupt != nil {
			t.config.Events.Corrupt(n, c)
		}
	}
	e.DirFailed = func(dir string, err error) {
		t.inBackground(func() { t.dirFailed(dir) })
		if t.config.Events.DirFailed != nil {
			t.config.Events.DirFailed(dir, err)
		}
	}
	return e
}

// inBackground runs f on a goroutine of its own, because the event that asks for it
// may be called with a log's lock held. Close waits for it.
func (t *Table) inBackground(f func()) {
	t.failMu.Lock()
	defer t.failMu.Unlock()
	if !t.closed {
		t.failing.Go(f)
	}
}

// AddDir adds a directory, which the caller goes on to own and closes after
// the table.
func (t *Table) AddDir(d *storage.Dir) {
	t.dirs = append(t.dirs, d)
	t.histories[d] = historyOf(d)
	t.generation = max(t.generation, t.histories[d].generation.Number)
	t.unclean[d] = !d.Clean()
	for _, n := range d.Logs() {
		t.found[n] = true
	}
}

// Dirs are the table's directories.
func (t *Table) Dirs() []*storage.Dir { return t.dirs }

// Get returns a hosted partition, or nil. topic is borrowed.
func (t *Table) Get(topic []byte, index int32) *Partition {
	t.mu.RLock()
	p := t.topics[string(topic)].at(index)
	t.mu.RUnlock()
	return p
}

// Named is Get for a string.
func (t *Table) Named(topic string, index int32) *Partition {
	t.mu.RLock()
	p := t.topics[topic].at(index)
	t.mu.RUnlock()
	return p
}

// ByID returns a hosted partition, or nil.
func (t *Table) ByID(id [16]byte, index int32) *Partition {
	t.mu.RLock()
	p := t.ids[id].at(index)
	t.mu.RUnlock()
	return p
}

// All returns every hosted partition, by topic and index. The caller must not change the list.
func (t *Table) All() []*Partition {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if all := t.all.Load(); all != nil {
		return *all
	}
	topics := slices.AppendSeq(make([]*topic, 0, len(t.topics)), maps.Values(t.topics))
	slices.SortFunc(topics, func(a, b *topic) int { return cmp.Compare(a.name, b.name) })
	all := make([]*Partition, 0, len(t.byLog))
	for _, x := range topics {
		for _, p := range x.partitions {
			if p != nil {
				all = append(all, p)
			}
		}
	}
	t.all.Store(&all)
	return all
}

func (x *topic) at(i int32) *Partition {
	if x == nil || i < 0 || int(i) >= len(x.partitions) {
		return nil
	}
	return x.partitions[i]
}

func (t *Table) ofLog(l *storage.Log) *Partition {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.byLog[l]
}

// Apply carries out what metadata says: it creates, deletes and configures
// partitions and begins or ends leading them. A partition whose log cannot be
// opened is hosted offline; if only disk space was missing, Tick tries again. The error
// joins everything that failed; the rest of the change was carried out.
func (t *Table) Apply(d *meta.Delta) error {
	t.applying.Lock()
	defer t.applying.Unlock()
	now := time.Now()
	var errs []error
	t.learnBrokers(d, now)
	t.findOutdatedDirs(d.New)
	// Deletions come first: a topic that is created again needs the directory's name.
	for c := range d.TopicChanges() {
		gone := c.New == nil || c.Recreated()
		for i, pc := range c.Partitions() {
			if pc.Old == nil || !pc.Old.HasReplica(t.config.NodeID) {
				continue
			}
			if gone || pc.New == nil || !pc.New.HasReplica(t.config.NodeID) {
				refusal := kerr.NotLeaderForPartition
				if gone {
					refusal = kerr.UnknownTopicOrPartition
				}
				if err := t.drop(c.Old, i, refusal); err != nil {
					errs = append(errs, err)
				}
			}
		}
	}
	errs = append(errs, t.applyPointers(d, now)...)
	opened := t.openAll(d)
	for c := range d.TopicChanges() {
		if c.New == nil {
			continue
		}
		for i, pc := range c.Partitions() {
			if pc.New == nil || !pc.New.HasReplica(t.config.NodeID) {
				continue
			}
			p := t.ByID(c.New.ID, i)
			if p == nil {
				o := opened[place{c.New.ID, i}]
				p = t.host(d.New, c.New, i, pc.New, o)
				if o.err != nil {
					errs = append(errs, o.err)
				}
			}
			if l := t.late[p]; l != nil {
				l.meta = pc.New
			}
			if err := p.applyState(pc.New, t.config.NodeID, now); err != nil {
				errs = append(errs, err)
			}
			t.askForEpoch(p, pc.New)
		}
	}
	t.configure(d, now)
	return errors.Join(errs...)
}

// configure passes on changed settings: a topic's to that topic, the broker's
// to all.
func (t *Table) configure(d *meta.Delta, now time.Time) {
	names := map[string]bool{}
	for _, r := range d.Configs {
		switch r.Type {
		case meta.TopicResource:
			names[r.Name] = true
		case meta.BrokerResource:
			if r.Name != "" && r.Name != strconv.Itoa(int(t.config.NodeID)) {
				continue // The settings are those of another broker.
			}
			for n := range t.topics {
				names[n] = true
			}
		}
	}
	for n := range names {
		if d.New.Topic(n) == nil {
			continue
		}
		// Only this goroutine changes the maps, so it may read them without the lock.
		x := t.topics[n]
		if x == nil {
			continue
		}
		config := t.config.Topic(d.New, n)
		for _, p := range x.partitions {
			if p != nil {
				p.configure(config, now)
			}
		}
	}
}

// host adds a partition to the table; without a log it is offline.
func (t *Table) host(img *meta.Image, mt *meta.Topic, i int32, m *meta.Partition, o *opening) *Partition {
	p := &Partition{table: t, topic: mt.Name, id: mt.ID, index: i, lostTail: -1}
	p.config.Store(o.config)
	p.loadPointer(img)
	p.role.Store(&role{epoch: -1, refusal: kerr.NotLeaderForPartition})
	gone := t.wasMissing(o)
	if log := o.log; log == nil {
		p.offline = true
		p.role.Store(&role{epoch: -1, refusal: kerr.KafkaStorageError})
		if errors.Is(o.err, storage.ErrNoSpace) {
			t.late[p] = &late{o, m, gone}
		}
	} else {
		p.attach(log, m, gone)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	defer func() { // events find the partition from here on
		if o.log != nil && o.log.Damaged() {
			p.markDamaged()
		}
	}()
	x := t.ids[mt.ID]
	if x == nil {
		x = &topic{name: mt.Name, id: mt.ID}
		t.topics[mt.Name], t.ids[mt.ID] = x, x
	}
	for int(i) >= len(x.partitions) {
		x.partitions = append(x.partitions, nil)
	}
	x.partitions[i], p.version = p, &x.version
	t.all.Store(nil)
	x.hosted++
	if o.log != nil {
		t.byLog[o.log] = p
		o.log.Watch(p.version)
	}
	return p
}

// wasMissing tells whether a log that was created just now may have existed before the start.
// After a clean stop that needs evidence, because its topic may be newer than the stop.
func (t *Table) wasMissing(o *opening) bool {
	if o.dir == nil || t.caughtUp.Load() || t.found[o.name] {
		return false
	}
	return t.unclean[o.dir] || o.log != nil && o.log.HasDurablePoint()
}

// drop stops hosting a partition and deletes its log.
func (t *Table) drop(mt *meta.Topic, i int32, refusal *kerr.Error) error {
	t.mu.Lock()
	x := t.ids[mt.ID]
	p := x.at(i)
	if p == nil {
		t.mu.Unlock()
		return nil
	}
	x.partitions[i] = nil
	t.all.Store(nil)
	x.hosted--
	if x.hosted == 0 {
		delete(t.topics, mt.Name)
		delete(t.ids, mt.ID)
	}
	t.mu.Unlock()
	delete(t.late, p)

	t.movers.cancelFor(p)
	p.close(refusal)
	log := p.log.Load() // it can no longer move to another directory
	t.mu.Lock()
	delete(t.byLog, log)
	t.mu.Unlock()
	if log == nil {
		return nil
	}
	if err := log.Dir().Delete(storage.Name{Topic: p.topic, Partition: p.index}); err != nil && !errors.Is(err, storage.ErrDirFailed) {
		return fmt.Errorf("delete %s-%d: %w", p.topic, p.index, err)
	}
	return nil
}

// askForEpoch asks the controller for a new leader epoch if this node was elected with a
// log that may have lost its tail: such a log is led only in a newer epoch.
func (t *Table) askForEpoch(p *Partition, m *meta.Partition) {
	ask := m.Leader == t.config.NodeID && m.LeaderEpoch <= p.lostTail && p.log.Load() != nil
	p.mu.Lock()
	p.waitsForEpoch = ask
	p.mu.Unlock()
	if ask {
		t.config.Controller.RaiseEpoch(p.id, p.index, m.LeaderEpoch)
	}
}

// Tick proposes to remove replicas that lag, reports the positions of replicas that are
// not in sync to their leaders again, repeats requests for leader epochs, and creates
// logs for which the disk had no space. Call it every half of Config.MaxLag.
func (t *Table) Tick(now time.Time) {
	t.openLate(now)
	for _, p := range t.All() {
		p.mu.Lock()
		if p.leader != nil {
			p.applyEffects(p.leader.Tick(now))
			p.publishRole()
		}
		p.reportAgain()
		ask := p.waitsForEpoch && !p.closed && !p.offline
		p.mu.Unlock()
		if ask {
			t.config.Controller.RaiseEpoch(p.id, p.index, p.role.Load().epoch)
		}
	}
}

// Refused notes that the controller did not accept a proposed in-sync set.
func (t *Table) Refused(id [16]byte, index int32, c *partition.ISRChange) {
	if p := t.ByID(id, index); p != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.leader != nil {
			p.applyEffects(p.leader.Refused(c, time.Now()))
		}
	}
}

func (t *Table) dirFailed(dir string) {
	for _, p := range t.All() {
		if l := p.log.Load(); l != nil && l.Dir().Path() == dir {
			p.goOffline()
		}
	}
}

// Close stops hosting all partitions: appends and reads are refused, and all waiting
// requests are woken. The caller closes the directories afterwards.
func (t *Table) Close() {
	t.movers.close()
	t.fetchers.close()
	for _, p := range t.All() {
		p.close(kerr.NotLeaderForPartition)
	}
	t.failMu.Lock()
	t.closed = true
	t.failMu.Unlock()
	t.failing.Wait()
}
