// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"gregor/internal/base/invariant"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
)

// Log stores the entries; *storage.Log implements it.
type Log interface {
	AppendAll(vs []batch.View, a storage.Append) (storage.Appended, error)
	Read(from, upTo int64, maxBytes int, minOne bool) (storage.Slice, error)
	Start() int64
	End() int64
	Flush() error
	TruncateTo(off int64) error
	TruncateFully(start int64) error
	IncrementStart(off int64) error
	// SetHighWatermark sets the offset below which entries are committed.
	SetHighWatermark(off int64)
}

// raftStorage is the stable storage of Raft: the file of the hard state, the log with a map
// from index to offset, and the snapshots. It implements raft.Storage. Loop-owned.
//
// Example, after snapshots at index 4 and 7; the log is kept from the older one on:
//
//	compacted = {index 4, term 1, next 30}
//	positions = [{term 1, off 30, end 33}, {1, 33, 34}, {2, 34, 35}, ...]   index 5, 6, 7, ...
//	snaps     = [4, 7]
//
// Invariants: positions[i] is the entry of index compacted.index+1+i; there are no gaps between
// offsets; terms never decrease; every entry in positions is in the log and flushed, unless
// append is running.
type raftStorage struct {
	fs    vfs.FS
	dir   string
	log   Log
	state *stateFile

	compacted snapshotMeta // the entry before the first in positions
	positions []entryPosition
	// committedChange is the index, at open, of the last change of voters but one; 0: the log
	// has fewer than two. It is certainly committed, because a leader proposes a change only
	// after the previous one is committed.
	//
	// The commit index is not made durable with every entry, so after a restart it is lower.
	// If it were lower by two changes of voters, this node could be elected by a majority of
	// former voters that has no member in common with a majority of the present ones (see
	// TestSimMembership). After a single change any two majorities have a common member.
	committedChange uint64
	snaps           []snapshotMeta // on disk, oldest first, at most keepSnapshots
	image           *meta.Image    // of the last snapshot, at open
	snapshotDamage  error          // why a new snapshot is needed at once; nil: it is not

	recent      []*pb.Entry // the last entries, a cache for followers and apply
	recentBytes int

	retry func(error) bool // tells whether to repeat a failed append; may block
	// computing runs the work of compute; see keepAlive. It may be nil.
	computing func(work func())
	// syncing runs the work of sync; see slow_disks.go. It may be nil.
	syncing func(termIsDurable bool, work func())
	builder batch.Builder
	scratch []byte
}

type entryPosition struct {
	term     uint64
	off, end int64
}

const (
	// keepSnapshots: the snapshot before the last is kept, with the log from there on, in
	// case the last is damaged.
	keepSnapshots = 2
	// maxRecentBytes bounds the entries kept decoded in memory.
	maxRecentBytes = 4 << 20
	readBytes      = 1 << 20
)

var _ raft.Storage = (*raftStorage)(nil)

func (s *raftStorage) lastIndex() uint64 { return s.compacted.index + uint64(len(s.positions)) }

func (s *raftStorage) lastTerm() uint64 {
	if n := len(s.positions); n > 0 {
		return s.positions[n-1].term
	}
	return s.compacted.term
}

// next is the offset after the entry at index, which is that of compacted or in positions.
func (s *raftStorage) next(index uint64) int64 {
	if index == s.compacted.index {
		return s.compacted.next
	}
	return s.positions[index-s.compacted.index-1].end
}

// lastSnapshot is the newest snapshot on disk, or the initial state of a cluster.
func (s *raftStorage) lastSnapshot() snapshotMeta {
	if n := len(s.snaps); n > 0 {
		return s.snaps[n-1]
	}
	return snapshotMeta{conf: bootstrapConf(s.state.voters), voters: s.state.voters}
}

func bootstrapConf(voters []Voter) *pb.ConfState { return &pb.ConfState{Voters: raftIDs(voters)} }

// InitialState, Entries, Term, LastIndex, FirstIndex and Snapshot implement raft.Storage.
func (s *raftStorage) InitialState() (*pb.HardState, *pb.ConfState, error) {
	h := s.state.hard
	hs := &pb.HardState{Term: new(h.term), Vote: new(h.vote), Commit: new(max(h.commit, s.lastSnapshot().index, s.committedChange))}
	return hs, s.lastSnapshot().conf, nil
}

func (s *raftStorage) LastIndex() (uint64, error)  { return s.lastIndex(), nil }
func (s *raftStorage) FirstIndex() (uint64, error) { return s.compacted.index + 1, nil }

func (s *raftStorage) Term(i uint64) (uint64, error) {
	switch {
	case i < s.compacted.index:
		return 0, raft.ErrCompacted
	case i == s.compacted.index:
		return s.compacted.term, nil
	case i > s.lastIndex():
		return 0, raft.ErrUnavailable
	}
	return s.positions[i-s.compacted.index-1].term, nil
}

func (s *raftStorage) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	if lo <= s.compacted.index {
		return nil, raft.ErrCompacted
	}
	if hi > s.lastIndex()+1 {
		return nil, raft.ErrUnavailable
	}
	var out []*pb.Entry
	size := uint64(0)
	add := func(e *pb.Entry) bool {
		size += uint64(len(e.GetData())) + 16
		if len(out) > 0 && size > maxSize {
			return false
		}
		out = append(out, e)
		return e.GetIndex()+1 < hi
	}
	firstRecent := s.lastIndex() + 1 - uint64(len(s.recent))
	if lo < firstRecent {
		more := true
		err := s.read(s.next(lo-1), s.next(min(hi, firstRecent)-1), func(_ batch.View, e *pb.Entry) error {
			more = more && add(e)
			return nil
		})
		if err != nil {
			return nil, err
		}
		if !more || hi <= firstRecent {
			return out, nil
		}
		lo = firstRecent
	}
	for _, e := range s.recent[lo-firstRecent:] {
		if !add(e) {
			break
		}
	}
	return out, nil
}

// Snapshot returns the newest snapshot, for a follower that is too far behind. The data is that
// of the file. If the file is damaged, another snapshot will be written.
func (s *raftStorage) Snapshot() (*pb.Snapshot, error) {
	if len(s.snaps) == 0 || s.snapshotDamage != nil {
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	m := s.lastSnapshot()
	path := filepath.Join(s.dir, m.fileName())
	data, err := vfs.ReadFile(s.fs, path)
	if err == nil {
		err = checkSnapshotBytes(path, data)
	}
	if err != nil {
		s.snapshotDamage = fmt.Errorf("the snapshot for a controller that is behind does not read: %w", err)
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	return &pb.Snapshot{Data: data, Metadata: &pb.SnapshotMetadata{ConfState: m.conf, Index: new(m.index), Term: new(m.term)}}, nil
}

// read calls fn for the entries in [from, upTo) of the log.
func (s *raftStorage) read(from, upTo int64, fn func(batch.View, *pb.Entry) error) error {
	for from < upTo {
		next, err := s.readBatches(from, upTo, fn)
		if err != nil {
			return err
		}
		if next <= from {
			return fmt.Errorf("metadata log ends at offset %d, before %d", from, upTo)
		}
		from = next
	}
	return nil
}

func (s *raftStorage) readBatches(from, upTo int64, fn func(batch.View, *pb.Entry) error) (next int64, err error) {
	sl, err := s.log.Read(from, upTo, readBytes, true)
	if err != nil {
		return 0, fmt.Errorf("read metadata log at offset %d: %w", from, err)
	}
	if sl.Release != nil {
		defer sl.Release()
	}
	b := sl.Bytes
	if b == nil && sl.N > 0 {
		b = make([]byte, sl.N)
		if n, err := sl.File.ReadAt(b, sl.Off); n < len(b) && err != nil && !errors.Is(err, io.EOF) {
			return 0, fmt.Errorf("read metadata log at offset %d: %w", from, err)
		}
	}
	next = from
	for all := len(b); len(b) > 0; {
		v, rest, err := batch.Next(b)
		if err != nil {
			return 0, s.damageAt(sl, all-len(b), fmt.Errorf("offset %d: %w", next, err))
		}
		e, err := decodeEntry(v)
		if err != nil {
			return 0, s.damageAt(sl, all-len(b), fmt.Errorf("offset %d: %w", v.BaseOffset(), err))
		}
		err = fn(v, e)
		var misplaced misplacedError
		if errors.As(err, &misplaced) {
			return 0, s.damageAt(sl, all-len(b), err)
		}
		if err != nil {
			return 0, err
		}
		next, b = v.NextOffset(), rest
	}
	return next, nil
}

// misplacedError says that an entry is not the one expected at its offset.
type misplacedError string

func (e misplacedError) Error() string { return string(e) }

// damageAt returns a DamageError for a position in a slice of the log.
func (s *raftStorage) damageAt(sl storage.Slice, at int, why error) error {
	d := &DamageError{Path: sl.Path, Pos: sl.Off + int64(at), Reason: why.Error()}
	if d.Path == "" {
		d.Path = s.dir
	}
	return d
}

// restartAfter makes the log empty, with its start after a snapshot.
func (s *raftStorage) restartAfter(m snapshotMeta) error {
	if err := s.log.TruncateFully(m.next); err != nil {
		return fmt.Errorf("move metadata log to the snapshot: %w", err)
	}
	for _, o := range s.snaps {
		if o.index != m.index {
			_ = s.fs.Remove(filepath.Join(s.dir, o.fileName()))
		}
	}
	s.snaps, s.compacted = []snapshotMeta{m}, m
	s.positions, s.recent, s.recentBytes = nil, nil, 0
	s.committedChange = 0
	return nil
}

func (s *raftStorage) addRecent(e *pb.Entry) {
	s.recent = append(s.recent, e)
	s.recentBytes += len(e.GetData())
	for s.recentBytes > maxRecentBytes && len(s.recent) > 1 {
		s.recentBytes -= len(s.recent[0].GetData())
		s.recent[0] = nil
		s.recent = s.recent[1:]
	}
}

// append writes entries, and returns when they are durable. They replace later entries in the
// log, if there are any.
func (s *raftStorage) append(entries []*pb.Entry) error {
	if len(entries) == 0 {
		return nil
	}
	first := entries[0].GetIndex()
	invariant.Holds(first > s.compacted.index && first <= s.lastIndex()+1, "entry %d after %d", first, s.lastIndex())
	invariant.Holds(entries[len(entries)-1].GetTerm() <= s.state.hard.term, "entries of term %d before it is durable", entries[len(entries)-1].GetTerm())
	if first <= s.lastIndex() {
		if err := s.sync(true, func() error { return s.truncateFrom(first) }); err != nil {
			return err
		}
	}
	var views []batch.View
	var slots []entryPosition
	var err error
	s.compute(func() { views, slots, err = s.encode(entries) })
	if err != nil {
		return err
	}
	if err := s.sync(true, func() error { return s.write(views) }); err != nil {
		return err
	}
	s.positions = append(s.positions, slots...)
	for _, e := range entries {
		s.addRecent(e)
	}
	if cap(s.scratch) > readBytes {
		s.scratch = nil
	}
	return nil
}

// write appends batches durably.
func (s *raftStorage) write(views []batch.View) error {
	for {
		_, err := s.log.AppendAll(views, storage.Append{LeaderEpoch: views[len(views)-1].LeaderEpoch(), Origin: storage.Replication})
		if err == nil {
			break
		}
		if s.retry == nil || !s.retry(err) {
			return fmt.Errorf("append to metadata log: %w", err)
		}
	}
	if err := s.log.Flush(); err != nil {
		return fmt.Errorf("flush metadata log: %w", err)
	}
	return nil
}

// sync runs work that waits for the disk.
func (s *raftStorage) sync(termIsDurable bool, work func() error) (err error) {
	if s.syncing == nil {
		return work()
	}
	s.syncing(termIsDurable, func() { err = work() })
	return err
}

// compute runs work that may take long and does not use the disk.
func (s *raftStorage) compute(work func()) {
	if s.computing == nil {
		work()
		return
	}
	s.computing(work)
}

// encode returns the batches of entries that continue the log. They are valid until the next call.
func (s *raftStorage) encode(entries []*pb.Entry) (views []batch.View, slots []entryPosition, err error) {
	s.scratch = s.scratch[:0]
	off := s.next(entries[0].GetIndex() - 1)
	ends := make([]int, 0, len(entries))
	for _, e := range entries {
		if s.scratch, err = appendEntry(s.scratch, &s.builder, e, off); err != nil {
			return nil, nil, fmt.Errorf("encode entry %d: %w", e.GetIndex(), err)
		}
		next := s.builder.NextOffset()
		slots = append(slots, entryPosition{e.GetTerm(), off, next})
		ends = append(ends, len(s.scratch))
		off = next
	}
	at := 0
	for _, end := range ends {
		views = append(views, batch.View(s.scratch[at:end:end]))
		at = end
	}
	return views, slots, nil
}

// truncateFrom removes the entries from index on.
func (s *raftStorage) truncateFrom(index uint64) error {
	if err := s.log.TruncateTo(s.next(index - 1)); err != nil {
		return fmt.Errorf("truncate metadata log: %w", err)
	}
	gone := int(s.lastIndex() + 1 - index)
	s.positions = s.positions[:len(s.positions)-gone]
	if gone >= len(s.recent) {
		s.recent, s.recentBytes = nil, 0
		return nil
	}
	for _, e := range s.recent[len(s.recent)-gone:] {
		s.recentBytes -= len(e.GetData())
	}
	s.recent = s.recent[:len(s.recent)-gone]
	return nil
}

// install replaces the log by a leader's snapshot.
func (s *raftStorage) install(p *pb.Snapshot) (*meta.Image, error) {
	var m snapshotMeta
	var img *meta.Image
	var err error
	s.compute(func() { m, img, err = decodeSnapshot("snapshot from the leader", p.GetData()) })
	if err != nil {
		return nil, err
	}
	if m.index != p.GetMetadata().GetIndex() || m.term != p.GetMetadata().GetTerm() {
		return nil, fmt.Errorf("snapshot of index %d sent as that of %d", m.index, p.GetMetadata().GetIndex())
	}
	if _, err := writeSnapshot(s.fs, s.dir, m, img); err != nil {
		return nil, err
	}
	// After a crash here the old log still exists; openLog detects that.
	if err := s.restartAfter(m); err != nil {
		return nil, err
	}
	return img, nil
}

// addSnapshot adds a snapshot that was written, deletes the oldest beyond keepSnapshots, and
// deletes the log before the oldest that is left.
func (s *raftStorage) addSnapshot(m snapshotMeta) error {
	if (m.index <= s.lastSnapshot().index && len(s.snaps) > 0) || m.index > s.lastIndex() {
		return nil // a leader's snapshot was installed meanwhile
	}
	s.snaps = append(s.snaps, m)
	if len(s.snaps) <= keepSnapshots {
		return nil
	}
	gone := s.snaps[:len(s.snaps)-keepSnapshots]
	s.snaps = slices.Clone(s.snaps[len(gone):])
	oldest := s.snaps[0]
	drop := int(oldest.index - s.compacted.index)
	if keep := int(s.lastIndex() - oldest.index); keep < len(s.recent) {
		s.recent = slices.Clone(s.recent[len(s.recent)-keep:])
		s.recentBytes = 0
		for _, e := range s.recent {
			s.recentBytes += len(e.GetData())
		}
	}
	s.positions = slices.Clone(s.positions[drop:])
	s.compacted = oldest
	if err := s.log.IncrementStart(oldest.next); err != nil {
		return fmt.Errorf("trim metadata log: %w", err)
	}
	for _, o := range gone {
		_ = s.fs.Remove(filepath.Join(s.dir, o.fileName()))
	}
	return nil
}
