// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/protocol/batch"
)

// open reads snapshots and log, and checks that they are consistent with the hard state.
func (s *raftStorage) open() (warnings []error, err error) {
	if warnings, err = s.openSnapshots(); err != nil {
		return warnings, err
	}
	if err := s.openLog(); err != nil {
		return warnings, err
	}
	h := s.state.hard
	switch last := s.lastIndex(); {
	case h.commit > last:
		return warnings, &DamageError{s.dir, 0, fmt.Sprintf("the log ends at index %d, but %d were committed", last, h.commit)}
	case h.term < s.lastTerm():
		return warnings, &DamageError{s.state.path, 2 * statePage, fmt.Sprintf("term %d is below the log's %d", h.term, s.lastTerm())}
	}
	if s.state.f == nil {
		return warnings, nil
	}
	// If the last sync before the restart failed, the hard state may be in the page cache
	// only. It is written again, so that a power failure cannot revert a vote.
	return warnings, s.state.save(h.term, h.vote, h.commit)
}

// openSnapshots loads the newest readable snapshot. Damaged ones are returned as warnings.
func (s *raftStorage) openSnapshots() (warnings []error, err error) {
	entries, err := s.fs.List(s.dir)
	if err != nil {
		return nil, fmt.Errorf("list snapshots: %w", err)
	}

	s.image = meta.Empty()
	for _, e := range slices.Backward(entries) {
		name := e.Name()
		if filepath.Ext(name) == ".tmp" {
			_ = s.fs.Remove(filepath.Join(s.dir, name)) // an incomplete snapshot
			continue
		}

		index, term, ok := parseSnapshotName(name)
		if !ok {
			continue
		}
		path := filepath.Join(s.dir, name)
		b, err := vfs.ReadFile(s.fs, path)
		if err != nil {
			return warnings, err
		}

		m, img, err := decodeSnapshot(path, b)
		if err == nil && (m.index != index || m.term != term) {
			err = &DamageError{path, 0, fmt.Sprintf("the file holds the snapshot of index %d, term %d", m.index, m.term)}
		}
		if err != nil {
			if errors.Is(err, meta.ErrUnknownRecord) {
				return warnings, err
			}
			warnings = append(warnings, err)
			continue
		}

		if m.voters == nil { // format 0, written by a single voter
			m.voters = s.state.voters
		}
		if len(s.snaps) == 0 {
			s.image = img
		}
		s.snaps = slices.Insert(s.snaps, 0, m)
	}
	return warnings, nil
}

// openLog builds the map from index to offset.
func (s *raftStorage) openLog() error {
	s.findCompacted()
	lastChange := uint64(0)
	err := s.read(max(s.compacted.next, s.log.Start()), s.log.End(), func(v batch.View, e *pb.Entry) error {
		want := s.lastIndex() + 1
		if e.GetIndex() != want || v.BaseOffset() != s.next(want-1) || e.GetTerm() < s.lastTerm() {
			return misplacedError(fmt.Sprintf("offset %d holds index %d of term %d, where index %d at offset %d belongs (the snapshots or entries before it are gone)",
				v.BaseOffset(), e.GetIndex(), e.GetTerm(), want, s.next(want-1)))
		}
		s.positions = append(s.positions, entryPosition{e.GetTerm(), v.BaseOffset(), v.NextOffset()})
		s.addRecent(e)
		if kindOf(e) == entryVoters {
			s.committedChange, lastChange = lastChange, want
		}
		return nil
	})
	if err != nil {
		return err
	}
	if term, err := s.Term(s.lastSnapshot().index); err != nil || term != s.lastSnapshot().term {
		// The node crashed after it wrote a leader's snapshot and before it truncated the
		// log (see install).
		return s.restartAfter(s.lastSnapshot())
	}
	if end := s.log.End(); len(s.positions) == 0 && end > s.compacted.next {
		return &DamageError{s.dir, 0, fmt.Sprintf("the log begins at offset %d, after the snapshot's %d", end, s.compacted.next)}
	} else if end < s.compacted.next {
		return s.restartAfter(s.compacted)
	}
	return nil
}

// findCompacted sets compacted to the oldest snapshot that the log continues. It deletes older
// ones, which remain if a crash interrupts addSnapshot.
func (s *raftStorage) findCompacted() {
	for len(s.snaps) > 1 && s.snaps[0].next < s.log.Start() {
		_ = s.fs.Remove(filepath.Join(s.dir, s.snaps[0].fileName()))
		s.snaps = s.snaps[1:]
	}
	if len(s.snaps) > 0 {
		s.compacted = s.snaps[0]
	}
}
