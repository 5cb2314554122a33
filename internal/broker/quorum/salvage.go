// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	pb "go.etcd.io/raft/v3/raftpb"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/protocol/batch"
)

// Salvage is what can still be read of a damaged metadata log of which no other controller has
// a copy: the newest readable snapshot, and every readable entry after it. A record holds the
// whole state of what it names, so entries after a damaged one are still useful.
type Salvage struct {
	Image   *meta.Image
	Voters  []Voter // as of the last entry
	Damage  []error // what cannot be read
	Entries int     // readable ones after the snapshot
	Missing uint64  // entries that are known to be lost
	Skipped int     // records that depend on a lost one

	index, term uint64
	lastTerm    uint64 // of the entry at index; term may be higher, after elections without a winner
	next        int64
	version     int64
	uncertain   int64 // by how much missing entries may have raised the version
}

// ReadSalvage reads a metadata directory and changes nothing.
func ReadSalvage(fsys vfs.FS, dir string) (*Salvage, error) {
	return ReadSalvageUntil(fsys, dir, func(*meta.Image) bool { return false })
}

// ReadSalvageUntil is ReadSalvage, but leaves out the entries after the first image that is enough for the caller.
func ReadSalvageUntil(fsys vfs.FS, dir string, isEnough func(*meta.Image) bool) (*Salvage, error) {
	s := &Salvage{Image: meta.Empty()}
	entries, err := fsys.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		s.Damage = append(s.Damage, fmt.Errorf("%s is gone", dir))
		return s, nil
	}
	if err != nil {
		return nil, err
	}

	var segments []string
	state := false
	for _, e := range slices.Backward(entries) {
		path := filepath.Join(dir, e.Name())
		_, _, snapshot := parseSnapshotName(e.Name())
		switch {
		case e.Name() == StateFile:
			state = true
			err = s.readState(fsys, path)
		case snapshot && s.index == 0:
			err = s.readSnapshot(fsys, path)
		case strings.HasSuffix(e.Name(), ".log"):
			segments = append(segments, path)
		}
		if err != nil {
			return nil, err
		}
	}

	if !state {
		s.Damage = append(s.Damage, fmt.Errorf("%s is gone", filepath.Join(dir, StateFile)))
	}

	slices.Sort(segments)
	voters := map[uint64]Voter{}
	for _, v := range s.Voters {
		voters[v.RaftID()] = v
	}
	for _, path := range segments {
		if isEnough(s.Image) {
			break
		}
		b, err := s.readFile(fsys, path)
		if err != nil {
			return nil, err
		}
		s.readSegment(path, b, voters, isEnough)
	}

	s.Voters = nil
	for _, v := range voters {
		s.Voters = append(s.Voters, v)
	}
	s.Voters = sortVoters(s.Voters)
	return s, nil
}

// readFile reads a file, with zeroes for unreadable sectors.
func (s *Salvage) readFile(fsys vfs.FS, path string) ([]byte, error) {
	b, err := vfs.ReadFile(fsys, path)
	if !errors.Is(err, syscall.EIO) {
		return b, err
	}
	s.Damage = append(s.Damage, err)
	f, err := fsys.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	b = make([]byte, size)
	for at := int64(0); at < size; at += sector {
		part := b[at:min(at+sector, size)]
		if n, err := f.ReadAt(part, at); n < len(part) && err != nil {
			clear(part)
		}
	}
	return b, nil
}

// sector is the smallest unit that a disk fails to read.
const sector = 4096

// readState reads the term, and the initial voters if no snapshot was read before.
func (s *Salvage) readState(fsys vfs.FS, path string) error {
	b, err := s.readFile(fsys, path)
	if err != nil {
		return err
	}
	hard := false
	for i := 0; (i+1)*statePage <= len(b); i++ {
		page := b[i*statePage : (i+1)*statePage]
		if fd, ok := decodeBootstrap(page); ok && s.Voters == nil {
			s.Voters = fd.voters
		}
		if h, ok := decodeHard(page); ok {
			s.term, hard = max(s.term, h.term), true
		}
	}
	if !hard || s.Voters == nil {
		s.Damage = append(s.Damage, &DamageError{path, 0, "identity, term or vote cannot be read"})
	}
	return nil
}

func (s *Salvage) readSnapshot(fsys vfs.FS, path string) error {
	b, err := s.readFile(fsys, path)
	if err != nil {
		return err
	}
	m, img, err := decodeSnapshot(path, b)
	if errors.Is(err, meta.ErrUnknownRecord) {
		return err
	}
	if err != nil {
		s.Damage = append(s.Damage, err)
		return nil
	}
	s.Image, s.index, s.next, s.version = img, m.index, m.next, m.version
	s.term, s.lastTerm = max(s.term, m.term), m.term
	if m.voters != nil {
		s.Voters = m.voters
	}
	return nil
}

// readSegment reads the undamaged entries of a segment. After damage it searches for the next
// one.
func (s *Salvage) readSegment(path string, b []byte, voters map[uint64]Voter, isEnough func(*meta.Image) bool) {
	end := len(bytes.TrimRight(b, "\x00")) // the rest is preallocated space
	for at, intact := 0, true; at < end && !isEnough(s.Image); {
		v, _, err := batch.Next(b[at:])
		var e *pb.Entry
		if err == nil {
			e, err = decodeEntry(v)
		}
		if err == nil {
			s.addEntry(v, e, voters)
			at += len(v)
			intact = true
			continue
		}
		if intact {
			s.Damage = append(s.Damage, &DamageError{path, int64(at), err.Error()})
		}
		intact = false
		at++
		next := -1
		if at+batchMagicAt < len(b) {
			next = bytes.IndexByte(b[at+batchMagicAt:], batchMagic)
		}
		if next < 0 {
			return
		}
		at += next
	}
}

// The position and value of the format field in a batch.
const (
	batchMagicAt = 16
	batchMagic   = 2
)

func (s *Salvage) addEntry(v batch.View, e *pb.Entry, voters map[uint64]Voter) {
	if e.GetIndex() <= s.index {
		return // the snapshot has it
	}
	gone := e.GetIndex() - s.index - 1
	s.Missing += gone
	s.uncertain += int64(gone)
	s.Entries++
	s.lastTerm = e.GetTerm()
	s.index, s.term = e.GetIndex(), max(s.term, e.GetTerm())
	if gone == 0 {
		s.next += int64(v.Count()) // not v.NextOffset, because the checksum does not cover the offset
	} else {
		s.next = max(s.next, v.NextOffset())
	}
	switch kindOf(e) {
	case entryVoters:
		_, _ = changeVoters(voters, e) // an entry that cannot be decoded changes nothing
	case entryChange:
		ch, _, err := readChange(e.GetData())
		if err != nil || ch.base < s.version || ch.base > s.version+s.uncertain {
			return // it was dropped when it was committed
		}
		s.version, s.uncertain = ch.base+1, 0
		records, err := ch.records()
		if err != nil {
			s.Skipped++
			return
		}
		s.apply(records)
	}
}

// apply applies the records of an entry, one by one if they fail together.
func (s *Salvage) apply(records []meta.Record) {
	if img, _, err := s.Image.With(records); err == nil {
		s.Image = img
		return
	}
	for _, r := range records {
		img, _, err := s.Image.With([]meta.Record{r})
		if err != nil {
			s.Skipped++
			continue
		}
		s.Image = img
	}
}

// Position returns the term and index of the last readable entry. Of two logs, that with the greater pair is the newer.
func (s *Salvage) Position() (term, index uint64) { return s.lastTerm, s.index }

// Add applies records from another source.
func (s *Salvage) Add(records []meta.Record) error {
	img, _, err := s.Image.With(records)
	if err == nil {
		s.Image = img
	}
	return err
}

// numberGap is the gap between the last readable index, offset and version and the first ones
// of the restored log. Other nodes may have fetched entries that are lost here, and must not
// mistake new entries for those: because of the gap they get a snapshot. It is more than a cluster writes in years.
const numberGap = 1 << 30

// Restore makes a metadata directory with the salvaged state, and f's node as the only voter.
// f.Directory must be a new id, because others may have votes of the old one.
func (s *Salvage) Restore(fsys vfs.FS, dir string, f Bootstrap) error {
	self := []Voter{{ID: f.Node, Directory: f.Directory, Endpoints: f.Voters[0].Endpoints}}
	m := snapshotMeta{index: s.index + numberGap, term: max(s.term, 1), next: s.next + numberGap,
		version: max(s.version, s.Image.Version()) + numberGap, conf: bootstrapConf(self), voters: self}
	load := meta.NewLoader(m.version)
	for r := range s.Image.Records() {
		if err := load.Add(r); err != nil {
			return fmt.Errorf("restore metadata: %w", err)
		}
	}
	if err := fsys.MkdirAll(dir); err != nil {
		return fmt.Errorf("restore metadata: %w", err)
	}
	if _, err := writeSnapshot(fsys, dir, m, load.Image()); err != nil {
		return err
	}
	st := newState(fsys, dir, bootstrapState{
		node:      f.Node,
		directory: f.Directory,
		raftID:    RaftID(f.Node, f.Directory),
		cluster:   f.Cluster,
		voters:    self,
	})
	if err := st.create(hardState{term: m.term, commit: m.index}); err != nil {
		return err
	}
	return errors.Join(fsys.SyncDir(filepath.Dir(dir)), st.close())
}
