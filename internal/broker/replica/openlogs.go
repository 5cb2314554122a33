// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"sync/atomic"

	"gregor/internal/base/memory"
	"gregor/internal/base/wait"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica/partition"
	"gregor/internal/broker/storage"
)

// place is a partition by the id of its topic.
type place struct {
	topic meta.UUID
	index int32
}

// opening is a log to be opened or created, and the result.
type opening struct {
	place  place
	name   storage.Name
	dir    *storage.Dir // nil: none is online
	config *TopicConfig
	table  *Table
	// img is the metadata that assign the partition, and meta its state in them.
	img  *meta.Image
	meta *meta.Partition
	// adopted is the kept log that becomes the partition's, or nil.
	adopted *keptLog
	// absence is decided before the log is created, which removes the evidence.
	absence storage.Absence
	// missingDir is the replica's directory if this broker lacks it. The next two fields are set with it.
	missingDir meta.UUID
	foundIn    string
	fate       fate

	// Until ended is set, the result belongs to the queue of dir.
	ended   atomic.Bool
	log     *storage.Log
	created bool
	err     error
}

// openers is how many logs of a directory are opened at a time: after an unclean stop each is
// read and checked, and making one waits for the disk.
var openers = max(2, runtime.GOMAXPROCS(0))

// openAll opens the logs of the partitions that d assigns to this node for the first time.
func (t *Table) openAll(r *round, d *meta.Delta) map[place]*opening {
	jobs := map[place]*opening{}
	byDir := map[*storage.Dir][]*opening{}
	deleting := t.pendingDeletions()
	var where *layout
	for c := range d.TopicChanges() {
		if c.New == nil {
			continue
		}
		var config *TopicConfig
		for i, pc := range c.Partitions() {
			if pc.New == nil || !pc.New.HasReplica(t.config.NodeID) || t.ByID(c.New.ID, i) != nil {
				continue
			}
			if config == nil {
				config = t.config.Topic(d.New, c.Name)
			}
			if where == nil {
				where = t.layout()
			}
			o := &opening{
				place: place{c.New.ID, i}, name: storage.Name{Topic: c.Name, Partition: i}, config: config,
				table: t, img: d.New, meta: pc.New, adopted: t.kept.adoptedBy(d.New, c.New.ID, i),
			}
			jobs[o.place] = o
			o.missingDir = t.missingDirOf(o)
			if o.missingDir != (meta.UUID{}) {
				o.foundIn = t.findLog(o.name, c.New.ID)
				o.fate = t.situationOf(c.Name, o.missingDir, o.foundIn).fate(pc.New)
			}
			if o.fate != getsLog {
				continue
			}

			if dir := deleting[o.name]; dir != nil && dir.Err() == nil {
				o.dir = dir // Logs are deleted by name, so the new one must be made afterwards.
			}
			if o.adopted != nil {
				o.dir = o.adopted.dir
				t.clearNameEverywhere(r, d.New, o.name)
			}
			if o.dir == nil {
				o.dir = where.choose(o.name, c.New.ID, pc.New)
			}
			o.absence = t.absenceOf(o)
			byDir[o.dir] = append(byDir[o.dir], o)
		}
	}

	r.wait() // A crash must not leave an adopted log beside the one that it replaces.
	for dir, queue := range byDir {
		r.addForDir(dir, func() error {
			openEach(queue)
			return nil
		})
	}
	r.wait()
	return jobs
}

func openEach(queue []*opening) {
	// One sync serves all missing logs of the directory. If it fails, each opening tries again, and keeps the error.
	var absent []storage.AbsentLog
	for _, o := range queue {
		if o.absence.Missing {
			absent = append(absent, o.absentLog())
		}
	}
	if len(absent) > 0 {
		_ = queue[0].dir.NoteAbsent(absent...)
	}

	_ = wait.InParallel(len(queue), openers, func(i int) error { // Each opening keeps its own error.
		queue[i].open()
		queue[i].ended.Store(true)
		return nil
	})
}

func (o *opening) absentLog() storage.AbsentLog {
	return storage.AbsentLog{Name: o.name, ID: o.place.topic, Absence: o.absence}
}

func (o *opening) open() {
	if o.dir == nil {
		o.err = fmt.Errorf("open %s: %w", o.name, storage.ErrDirFailed)
		return
	}
	c := o.config.Log
	c.Create = true
	log, err := o.openOwn(c)
	if limit, ok := errors.AsType[*memory.LimitError](err); ok {
		o.err = leftClosedError{o.name, limit}
		return
	}
	if err != nil {
		o.err = fmt.Errorf("open %s in %s: %w", o.name, o.dir.Path(), err)
		return
	}
	if log.Config().Delete != c.Delete {
		log.Configure(c) // It was opened without retention, and could not be kept.
	}
	o.log = log
}

// openOwn opens the partition's log. Another log of that name is deleted or kept first.
func (o *opening) openOwn(c storage.LogConfig) (*storage.Log, error) {
	if o.adopted != nil {
		o.announceNewLog()
		return o.table.openAdopted(o.adopted.ID, o.name, c)
	}

	if err := o.dir.NoteAbsent(o.absentLog()); err != nil {
		return nil, err
	}
	o.created = !o.dir.HasLog(o.name)
	if o.created {
		o.announceNewLog()
	}
	if o.created && o.hasLostFolder() {
		if err := o.replaceLostFolder(); err != nil {
			return nil, err
		}
	}

	log, err := o.dir.Open(o.name, o.place.topic, c)
	if taken, ok := errors.AsType[*storage.NameError](err); ok && o.isLeftover(taken.Other) {
		if err := o.table.deleteLeftover(o.dir, taken.Other); err != nil {
			return nil, err
		}
		return o.dir.Open(o.name, o.place.topic, c)
	}
	standsInForLost := err == nil && o.hasLostFolder() && log.WasRecoveredEmpty()
	isOlder := err == nil && !standsInForLost && log.End() > log.Start() && predates(log.LatestEpoch(), o.meta)
	if !isOlder && !errors.Is(err, storage.ErrWrongTopicID) {
		return log, err
	}

	if err := o.table.clearName(o.img, o.dir, o.name); err != nil {
		return nil, err
	}
	o.created = true
	o.announceNewLog()
	return o.dir.Open(o.name, o.place.topic, c)
}

// hasLostFolder tells whether the replica's folder has disappeared with records. The loss of a whole directory has its own
// rules (missing_dirs.go).
func (o *opening) hasLostFolder() bool {
	return o.absence.HadDurablePoint && o.missingDir == meta.UUID{}
}

// replaceLostFolder makes the log keep its offsets, because the other replicas may have lost their folders too. As a follower
// the replica then copies everything again, and as the leader it reports the records as lost. An import begins empty instead,
// because it continues at the end of the log, and would skip the records that its source still has.
//
// Differs from Kafka, which starts such a partition again at offset 0.
func (o *opening) replaceLostFolder() error {
	if x := o.config.Import; !x.Copies() || x.Stopped != "" {
		return o.dir.RecreateFolder(o.name, o.place.topic)
	}

	if rebuilt := o.table.config.Events.Rebuilt; rebuilt != nil {
		rebuilt(filepath.Join(o.dir.Path(), o.name.String()), "the folder is missing, so its records must be copied again from another replica, the link's source or the backup")
	}
	return nil
}

func (o *opening) announceNewLog() {
	if creating := o.table.config.Creating; creating != nil {
		creating(o.dir, o.name)
	}
}

// isLeftover tells whether the directory has a log of that name whose topic was deleted.
func (o *opening) isLeftover(n storage.Name) bool {
	if !o.dir.HasLog(n) {
		return false
	}
	topic, err := o.dir.TopicID(n)
	return err == nil && o.img.WasDeleted(topic)
}

// pendingOpen is a partition whose log could not be made or opened, because the disk was full or unresponsive, or memory was short.
type pendingOpen struct {
	opening *opening
	meta    *meta.Partition // as it is now
}

// openLate gives a partition the log that it still lacks, if any. It is a step of the partition.
func (t *Table) openLate(p *Partition) error {
	l := p.whyNoLog().pending
	o := l.opening
	if o == nil {
		return nil
	}
	if o.mayBeRepeated() {
		o.config, o.err = p.config.Load(), nil
		o.open()
	}
	p.noteOpened(o, l.meta)
	if o.err != nil {
		return o.err
	}

	t.mu.Lock()
	t.byLog[o.log] = p
	t.mu.Unlock()
	if o.log.Damaged() {
		p.markDamaged()
	}
	p.mu.Lock()
	p.attach(o.log, l.meta, o.absence)
	p.offline = false
	p.mu.Unlock()
	o.log.Watch(p.version)
	if t.config.OpenedLate != nil {
		t.config.OpenedLate()
	}

	err := t.applyState(p, l.meta)
	if err != nil {
		p.failed(err)
	}
	return err
}

// attach gives the partition its log, before the partition can be found by others.
func (p *Partition) attach(log *storage.Log, m *meta.Partition, absence storage.Absence) {
	p.replicated.Store(len(m.Replicas) > 1)
	p.log.Store(log)
	p.startKeyIndex(log)
	if len(log.Recovery().Damage) > 0 {
		p.producersUnknownUntil.Store(notLedYet)
	}
	if log.WasRecoveredEmpty() {
		p.noteLogLost()
	}

	isOlderCopy := p.noteOlderCopy(log)
	p.standing.Opened(partition.Found{
		Missing: absence.Missing, HadDurablePoint: absence.HadDurablePoint, LostEnd: log.Recovery().LostEnd,
		Outdated: isOlderCopy || (!p.table.caughtUp.Load() && p.table.isOutdated(log, m)),
		Epoch:    max(log.LatestEpoch(), m.LeaderEpoch), Repaired: wasRepaired(m),
	})
}
