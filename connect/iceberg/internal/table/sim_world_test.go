// SPDX-License-Identifier: Apache-2.0

package table

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"gregor/connect/iceberg/internal/catalog"
	"gregor/connect/iceberg/internal/manifest"
	"gregor/connect/iceberg/internal/metadata"
	"gregor/internal/base/objstore"
)

// This file has what surrounds the tasks of the simulation: the topic, the catalog, the store and other writers.

type simTopic struct {
	id         string
	partitions []*simPartition
	produced   int
	// spread is the number of partitions that the producer uses for keys.
	spread int
}

type simPartition struct {
	// records has the whole history. Consumers see only those from start on that are not cleaned.
	records []simRecord
	start   int64
}

type simRecord struct {
	id int64
	// number orders the records of all partitions.
	number                     int
	isDelete, isBad, isCleaned bool
	firstCleaning              time.Time
}

func (r simRecord) name() string { return fmt.Sprint("r", r.number) }

func (s *simulation) createTopic() {
	s.topic = &simTopic{
		id: fmt.Sprint("id-", len(s.topics)), partitions: []*simPartition{{}, {}}, produced: 1000 * len(s.topics), spread: 2,
	}
	if s.hazard.movesKeys() {
		s.topic.spread = 1
	}
	s.topics[s.topic.id] = s.topic
}

func (s *simulation) produce() {
	onlyBad := s.chance(5)
	for range s.random.IntN(4) {
		s.topic.produced++
		r := simRecord{id: s.random.Int64N(24), number: s.topic.produced, isBad: onlyBad}
		r.isDelete = s.isKeyed && s.chance(4)
		if s.hazard == overtakingDelete && s.hasHappened {
			r.id -= r.id % 2 // Only the key of the overtaking delete moves, since others would stop the task by another rule.
		}
		p := s.topic.partitions[r.id%int64(s.topic.spread)]
		p.records = append(p.records, r)
	}
}

// clean compacts the log as a broker does: a tombstone stays for a time after the cleaning that first meets it.
func (s *simulation) clean(p *simPartition) {
	isSuperseded := map[int64]bool{}
	for i := len(p.records) - 1; i >= 0; i-- {
		r := &p.records[i]
		if r.isBad {
			continue
		}
		if r.firstCleaning.IsZero() {
			r.firstCleaning = s.now
		}
		r.isCleaned = isSuperseded[r.id] || (r.isDelete && s.now.Sub(r.firstCleaning) > deleteRetention)
		isSuperseded[r.id] = true
	}
}

func (s *simulation) causeHazard() {
	t, err := s.catalog.Load(s.ctx, orders)
	if err != nil || s.hazard == noHazard || (s.hasHappened && s.hazard != logCompaction && s.hazard != dropTable) {
		return
	}

	s.logf("hazard %d", s.hazard)
	switch s.hazard {
	case rollback:
		line := t.Metadata.Ancestry(t.Metadata.CurrentSnapshotID)
		if len(line) < 2 {
			return
		}
		s.rewrite(func(m *metadata.Metadata) { setHead(m, line[1+s.random.IntN(len(line)-1)].ID) })
	case equalityDelete:
		if s.isByDay || t.Metadata.Current() == nil {
			return
		}
		s.deleteByEquality()
	case retention:
		for partition, p := range s.topic.partitions {
			if progress, _ := ProgressOf(t.Metadata); progress.offset(int32(partition)) != noOffset {
				s.produce()
				p.start = int64(len(p.records))
			}
		}
	case newTopic:
		s.createTopic()
		s.tasks = nil
	case logCompaction:
		for range 2 {
			s.produce()
			s.clean(s.topic.partitions[0])
			s.clean(s.topic.partitions[1])
			s.pass(time.Duration(s.random.IntN(30)) * time.Hour)
		}
	case overtakingDelete:
		const moved = 101
		old, added := s.topic.partitions[0], s.topic.partitions[1]
		s.topic.produced += 2
		s.topic.spread = 2
		old.records = append(old.records, simRecord{id: moved, number: s.topic.produced - 1})
		added.records = append(added.records, simRecord{id: moved, number: s.topic.produced, isDelete: true})
	case newPartitioner:
		for i := range 20 {
			if i == 10 {
				s.topic.spread, s.hasHappened = 2, true
			}
			s.produce()
		}
	case dropTable:
		s.dropTable()
	}
	s.hasHappened = true
}

// dropTable removes the table with its files. A new task fills it again, as far as the old one had got or not.
func (s *simulation) dropTable() {
	s.hasHappened = true
	for _, key := range s.store.Keys() {
		s.store.Change(key, func([]byte) []byte { return nil })
	}
	s.checker = checker{}

	if k := s.startTask(); k != nil {
		s.run(k, func(k *simTask) (err error) {
			k.shape, err = k.Shape(s.ctx, itemFields)
			return err
		})
	}
}

// engine returns a Writer that acts as a query engine does: it has no faults, and leaves the table's properties alone.
func (s *simulation) engine() *Writer {
	o := s.taskOptions()
	c := &engineCatalog{Catalog: s.catalog}
	o.Catalog, o.NoUpkeep = c, true
	w, err := Open(s.ctx, o)
	if err != nil {
		return nil
	}

	c.engine = w
	if w.refresh(s.ctx) != nil || w.table == nil || w.table.Metadata.Current() == nil {
		return nil
	}
	return w
}

// engineCatalog makes a Writer accept a table that was rolled back, as an engine does.
type engineCatalog struct {
	catalog.Catalog
	// engine is nil while the Writer is opened. The table is hidden until then.
	engine *Writer
}

func (c *engineCatalog) Load(ctx context.Context, name catalog.Name) (*catalog.Table, error) {
	if c.engine == nil {
		return nil, catalog.ErrNoTable
	}
	return c.trust(c.Catalog.Load(ctx, name))
}

// trust tells the Writer that it has already checked the lineage of this version.
func (c *engineCatalog) trust(t *catalog.Table, err error) (*catalog.Table, error) {
	if err != nil {
		return nil, err
	}
	if p, err := ProgressOf(t.Metadata); err == nil && p.marker != nil {
		c.engine.lineage = lineage{isKnown: true, marker: *p.marker, head: t.Metadata.CurrentSnapshotID, checksum: p.marker.Checksum}
	}
	return t, nil
}

func (c *engineCatalog) Commit(ctx context.Context, name catalog.Name, change metadata.Change) (*catalog.Table, error) {
	change.Properties = nil
	return c.trust(c.Catalog.Commit(ctx, name, change))
}

// stagedKey is a file of another writer, which may commit it at any time.
const stagedKey = "kafka/orders/data/00000-0-staged.parquet"

func (s *simulation) otherWriter() {
	w := s.engine()
	if w == nil {
		return
	}

	var err error
	switch m := w.table.Metadata; s.random.IntN(5) {
	case 0:
		s.logf("an engine tags a snapshot")
		s.rewrite(func(m *metadata.Metadata) {
			m.Refs["audit"] = metadata.Ref{SnapshotID: m.CurrentSnapshotID, Type: "tag"}
		})
		s.store.Change(stagedKey, func([]byte) []byte { return []byte("rows") })
		s.checker.hasStaged = true
	case 1:
		s.logf("an engine expires all that it can")
		err = s.expireAll(m)
	default:
		for range 1 + s.random.IntN(2) {
			s.logf("an engine compacts")
			err = errors.Join(err, s.compact(w))
		}
		if s.chance(3) {
			err = errors.Join(err, s.expireAll(w.table.Metadata))
		}
	}
	if err != nil {
		s.violate("an engine fails: %w", err)
	}
}

func (s *simulation) expireAll(m *metadata.Metadata) error {
	_, err := s.catalog.Commit(s.ctx, orders, metadata.Change{Base: m, Expire: expirable(m, s.now.AddDate(1, 0, 0), 0, 0)})
	return err
}

// compact rewrites the data files of one partition, and leaves their delete files.
func (s *simulation) compact(w *Writer) error {
	files := slices.DeleteFunc(w.contents.all(), func(f *file) bool { return f.content != manifest.Data })
	if len(files) == 0 {
		return nil
	}

	m := &merge{partition: files[0].partition}
	m.data = slices.DeleteFunc(files, func(f *file) bool { return f.partition != m.partition })
	return w.merge(s.ctx, m)
}

// deleteByEquality removes the rows with even ids. Only the checker knows what the delete file says.
func (s *simulation) deleteByEquality() {
	w := s.engine()
	f := newFile{DataFile: manifest.DataFile{
		Content: manifest.EqualityDeletes, Path: "memory:///" + stagedKey, Format: manifest.Parquet, Rows: 12, EqualityIDs: []int32{1},
	}}
	s.store.Change(stagedKey, func([]byte) []byte { return []byte("even ids") })
	s.checker.deletedBelow = w.Committed()

	derive := func(context.Context) (*edit, error) { return &edit{operation: "delete", added: []newFile{f}}, nil }
	if err := w.transact(s.ctx, transaction{snapshotID: newSnapshotID(), began: w.now(), derive: derive, onCommit: func() {}}); err != nil {
		s.violate("an engine fails: %w", err)
	}
}

var errTimeout = errors.New("timeout")

// simCatalog is the catalog of the tasks. It fails in all the ways in which a request to a server can.
type simCatalog struct{ s *simulation }

func (c simCatalog) withFaults(t *catalog.Table, err error) (*catalog.Table, error) {
	if err == nil {
		t.Storage.Store = simStore{t.Storage.Store, c.s}
	}
	return t, err
}

func (c simCatalog) Load(ctx context.Context, name catalog.Name) (*catalog.Table, error) {
	if c.s.chance(40) {
		return nil, errTimeout
	}
	defer c.s.interrupt(40)
	return c.withFaults(c.s.catalog.Load(ctx, name))
}

func (c simCatalog) Create(ctx context.Context, name catalog.Name, d metadata.Definition) (*catalog.Table, error) {
	c.s.interrupt(5)
	return c.withFaults(c.s.catalog.Create(ctx, name, d))
}

func (c simCatalog) Commit(_ context.Context, _ catalog.Name, change metadata.Change) (*catalog.Table, error) {
	s := c.s
	s.interrupt(6)
	if s.chance(20) {
		s.logf("a commit is delayed")
		s.delayed = append(s.delayed, func() { _, _ = s.apply(change) })
		return nil, errTimeout
	}

	t, err := s.apply(change)
	s.interrupt(20)
	if s.chance(15) {
		return nil, errTimeout
	}
	if s.chance(15) {
		return nil, metadata.ErrConflict // A proxy has sent the request twice.
	}
	return c.withFaults(t, err)
}

// apply commits a task's change, and checks the result.
func (s *simulation) apply(change metadata.Change) (*catalog.Table, error) {
	before, err := s.catalog.Load(s.ctx, orders)
	if err != nil {
		return nil, err
	}

	base := *change.Base
	if s.omitted == ruleSameTable {
		base.UUID = before.Metadata.UUID
	}
	if s.omitted == ruleSameHead && change.Snapshot != nil {
		base.CurrentSnapshotID = before.Metadata.CurrentSnapshotID
		change.Snapshot.SequenceNumber = before.Metadata.LastSequenceNumber + 1
	}
	change.Base = &base

	after, err := s.catalog.Commit(s.ctx, orders, change)
	if err != nil {
		return nil, err
	}
	s.logf("the table has the offsets %s", after.Metadata.Properties[offsetsProperty])
	s.checkOffsets(before.Metadata, after.Metadata)
	s.checkFiles()

	// Between two offsets of a compacted log, there may be no state that the table could equal.
	if change.Properties != nil && s.hazard != logCompaction {
		s.checkRows()
	}
	return after, nil
}

type simStore struct {
	objstore.Store
	s *simulation
}

func (f simStore) Put(ctx context.Context, key string, content io.Reader) error {
	f.s.interrupt(60)
	if f.s.chance(60) {
		return errTimeout
	}
	return f.Store.Put(ctx, key, content)
}

func (f simStore) Get(ctx context.Context, key string, offset, n int64) (io.ReadCloser, error) {
	if f.s.chance(200) || (strings.HasSuffix(key, ".avro") && f.s.chance(100)) {
		return nil, errTimeout
	}
	return f.Store.Get(ctx, key, offset, n)
}

func (f simStore) List(ctx context.Context, dir, after string, limit int) ([]objstore.Object, error) {
	defer f.s.interrupt(20)
	return f.Store.List(ctx, dir, after, limit)
}
