// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"path/filepath"

	"gregor/internal/base/invariant"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/protocol/fields"
)

// StateFile holds the state that a voter must never lose, in addition to the log. It is
// overwritten in place, so that a vote needs one sync and no rename:
//
//	page 0  bootstrap       page 1  the same
//	page 2  hard state A    page 3  the same
//	page 4  hard state B    page 5  the same
//
// A page has 4096 bytes, of which the first are used:
//
//	bootstrap:   "GREGORQ1" | format u16 = 1 | node id i32 | directory id 16
//	             | raft id u64 | length u16 | cluster id string
//	             | voters (see voters.go) | crc32c u32
//	hard state:  "GREGORH1" | sequence u64 | term u64 | vote u64 | commit u64 | crc32c u32
//
// All integers are big-endian; a CRC covers the bytes before it in its page.
//
// Writes of the hard state alternate between A and B, so that after a torn write the previous
// state is left. Each state is written twice, so that damage to one page never loses a vote: a
// damaged page is restored from an undamaged copy. If both copies are damaged, the write was
// interrupted; if A and B are both damaged, that is an error.
//
// The voters are the initial voters of the cluster, whether or not this node is among them:
// Raft's log begins with them. None means that the directory was formatted to join a cluster
// that the node has not found yet. Format 0 was written by single voters, and has Raft ids
// instead of voters (length is their number).
const StateFile = "gregor-quorum-state"

const (
	statePage      = 4096
	bootstrapMagic = "GREGORQ1"
	hardMagic      = "GREGORH1"
	hardSize       = 8 + 4*8 + 4
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// DamageError names a damaged place in a file of the quorum. The node does not start, because
// it might contradict its earlier votes and acknowledgements.
type DamageError struct {
	Path   string
	Pos    int64
	Reason string
}

func (e *DamageError) Error() string {
	return fmt.Sprintf("%s is damaged at byte %d: %s", e.Path, e.Pos, e.Reason)
}

// RaftID derives a voter's Raft id from its node id and the id of its directory, so that a
// voter that lost its log never uses the id again under which it voted. It is never 0, which
// means "no node" in Raft; node id 0 is allowed.
func RaftID(node int32, directory meta.UUID) uint64 {
	var b [20]byte
	binary.BigEndian.PutUint32(b[:], uint32(node))
	copy(b[4:], directory[:])
	sum := sha256.Sum256(b[:])
	return max(1, binary.BigEndian.Uint64(sum[:]))
}

// bootstrapState is written once, when a directory is formatted.
type bootstrapState struct {
	node      int32
	directory meta.UUID
	raftID    uint64
	cluster   string  // "" in files of format 0
	voters    []Voter // the initial ones, by id
}

// hardState is Raft's hard state, with the sequence number of the write.
type hardState struct {
	sequence, term, vote, commit uint64
}

// stateFile is the open StateFile. Loop-owned.
type stateFile struct {
	fs   vfs.FS
	dir  string
	f    vfs.File // nil until the first save of a new directory
	path string
	bootstrapState
	hard hardState
}

// newState is the state of a directory that is not formatted yet. The file is created with the
// first hard state, so that both need one sync. Before that the node has not voted, and after a
// crash the directory can be formatted again.
func newState(fsys vfs.FS, dir string, fd bootstrapState) *stateFile {
	invariant.Holds(fd.raftID != 0, "identity %+v", fd)
	return &stateFile{fs: fsys, dir: dir, path: filepath.Join(dir, StateFile), bootstrapState: fd}
}

func (s *stateFile) create(h hardState) error {
	// There may be an unreadable file, if a crash interrupted its creation.
	_ = s.fs.Remove(s.path)
	f, err := s.fs.Create(s.path)
	if err != nil {
		return fmt.Errorf("format metadata directory: %w", err)
	}
	b := make([]byte, 6*statePage)
	fd := s.bootstrapState
	page := fd.encode()
	copy(b, page)
	copy(b[statePage:], page)
	hard := h.encode()
	at := (2 + 2*(h.sequence%2)) * statePage
	copy(b[at:], hard)
	copy(b[at+statePage:], hard)
	if _, err = f.WriteAt(b, 0); err == nil {
		err = f.Sync()
	}
	if err == nil {
		err = s.fs.SyncDir(s.dir)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("format metadata directory: %w", err), f.Close())
	}
	s.f, s.hard = f, h
	return nil
}

// openState reads the file; fs.ErrNotExist when there is none. repaired tells
// that a damaged copy was restored from the other.
func openState(fsys vfs.FS, dir string) (s *stateFile, repaired bool, err error) {
	path := filepath.Join(dir, StateFile)
	f, err := fsys.OpenRW(path)
	if err != nil {
		return nil, false, err
	}
	b := make([]byte, 6*statePage)
	if _, err := f.ReadAt(b, 0); err != nil && !errors.Is(err, io.EOF) {
		return nil, false, errors.Join(fmt.Errorf("read %s: %w", path, err), f.Close())
	}
	s = &stateFile{fs: fsys, dir: dir, f: f, path: path}
	repaired, err = s.load(b)
	if err == nil && repaired {
		if _, err = f.WriteAt(b, 0); err == nil {
			err = f.Datasync()
		}
	}
	if err != nil {
		return nil, false, errors.Join(err, f.Close())
	}
	return s, repaired, nil
}

// load decodes the pages, and restores in b damaged ones that have an undamaged copy.
func (s *stateFile) load(b []byte) (repaired bool, err error) {
	page := func(i int) []byte { return b[i*statePage : (i+1)*statePage] }
	fd, ok := decodeBootstrap(page(0))
	fd2, ok2 := decodeBootstrap(page(1))
	switch {
	case !ok && !ok2:
		return false, &DamageError{s.path, 0, "the page with the identity cannot be read"}
	case !ok:
		fd = fd2
		copy(page(0), page(1))
	case !ok2:
		copy(page(1), page(0))
	}
	repaired = !ok || !ok2
	s.bootstrapState = fd

	found := false
	for _, i := range []int{2, 4} {
		h, ok := decodeHard(page(i))
		h2, ok2 := decodeHard(page(i + 1))
		switch {
		case !ok && !ok2:
			continue
		case ok && ok2 && h != h2:
			// The write was interrupted between the copies, so the state was never used.
			// Either one is valid.
			if h2.sequence > h.sequence {
				h = h2
			}
		case !ok:
			h = h2
			copy(page(i), page(i+1))
			repaired = true
		case !ok2:
			copy(page(i+1), page(i))
			repaired = true
		}

		if !found || h.sequence > s.hard.sequence {
			s.hard, found = h, true
		}
	}

	if !found {
		return false, &DamageError{s.path, 2 * statePage, "no hard state reads: term and vote are lost"}
	}
	return repaired, nil
}

// save makes a hard state durable.
func (s *stateFile) save(term, vote, commit uint64) error {
	h := hardState{sequence: s.hard.sequence + 1, term: term, vote: vote, commit: commit}
	invariant.Holds(term >= s.hard.term, "term goes back from %d to %d", s.hard.term, term)
	invariant.Holds(term > s.hard.term || s.hard.vote == 0 || vote == s.hard.vote,
		"vote in term %d changes from %x to %x", term, s.hard.vote, vote)
	if s.f == nil {
		return s.create(h)
	}
	page := h.encode()
	b := make([]byte, statePage+len(page))
	copy(b, page)
	copy(b[statePage:], page)
	at := int64(2+2*(h.sequence%2)) * statePage
	if _, err := s.f.WriteAt(b, at); err != nil {
		return fmt.Errorf("write %s: %w", s.path, err)
	}
	if err := s.f.Datasync(); err != nil {
		return fmt.Errorf("sync %s: %w", s.path, err)
	}
	s.hard = h
	return nil
}

func (s *stateFile) close() error {
	if s.f == nil {
		return nil
	}
	return s.f.Close()
}

func (fd bootstrapState) encode() []byte {
	be := binary.BigEndian
	b := []byte(bootstrapMagic)
	b = be.AppendUint16(b, 1)
	b = be.AppendUint32(b, uint32(fd.node))
	b = append(b, fd.directory[:]...)
	b = be.AppendUint64(b, fd.raftID)
	voters := AppendVoters(fields.AppendBytes(nil, fd.cluster), fd.voters)
	b = be.AppendUint16(b, uint16(len(voters)))
	b = append(b, voters...)
	return be.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

const bootstrapFixedBytes = 8 + 2 + 4 + 16 + 8 + 2

func decodeBootstrap(b []byte) (fd bootstrapState, ok bool) {
	be := binary.BigEndian
	if len(b) < bootstrapFixedBytes || string(b[:8]) != bootstrapMagic {
		return fd, false
	}
	format, n := be.Uint16(b[8:]), int(be.Uint16(b[bootstrapFixedBytes-2:]))
	if format == 0 {
		n *= 8
	}
	end := bootstrapFixedBytes + n
	if format > 1 || end+4 > len(b) || crc32.Checksum(b[:end], castagnoli) != be.Uint32(b[end:]) {
		return fd, false
	}
	fd.node = int32(be.Uint32(b[10:]))
	copy(fd.directory[:], b[14:30])
	fd.raftID = be.Uint64(b[30:])
	if format == 0 {
		if n != 8 || be.Uint64(b[bootstrapFixedBytes:]) != RaftID(fd.node, fd.directory) {
			return fd, false
		}
		fd.voters = []Voter{{ID: fd.node, Directory: fd.directory}}
		return fd, fd.raftID != 0
	}
	r := fields.Reader{B: b[bootstrapFixedBytes:end]}
	fd.cluster = string(r.BytesUpTo(maxText))
	fd.voters = ReadVoters(&r)
	return fd, r.Whole() && fd.raftID != 0
}

func (h hardState) encode() []byte {
	be := binary.BigEndian
	b := []byte(hardMagic)
	for _, v := range []uint64{h.sequence, h.term, h.vote, h.commit} {
		b = be.AppendUint64(b, v)
	}
	return be.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func decodeHard(b []byte) (h hardState, ok bool) {
	be := binary.BigEndian
	if len(b) < hardSize || string(b[:8]) != hardMagic || crc32.Checksum(b[:hardSize-4], castagnoli) != be.Uint32(b[hardSize-4:]) {
		return h, false
	}
	return hardState{sequence: be.Uint64(b[8:]), term: be.Uint64(b[16:]), vote: be.Uint64(b[24:]), commit: be.Uint64(b[32:])}, true
}

// ErrKafkaDirectory: the metadata in the directory was written by Apache Kafka.
var ErrKafkaDirectory = errors.New("the metadata log was written by Apache Kafka, which Gregor does not read: give Gregor log.dirs of its own")

// CheckDirectory tells whether a metadata directory (the one that ends in
// __cluster_metadata-0) is formatted. It returns ErrKafkaDirectory for one of Kafka's. It is to
// be called before the log in it is opened.
func CheckDirectory(fsys vfs.FS, dir string) (formatted bool, err error) {
	entries, err := fsys.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("look into metadata directory: %w", err)
	}
	foreign := false
	for _, e := range entries {
		switch name := e.Name(); {
		case name == StateFile:
			formatted = true
		case name == "quorum-state" || filepath.Ext(name) == ".checkpoint":
			foreign = true
		}
	}
	if foreign {
		return false, fmt.Errorf("%s: %w", dir, ErrKafkaDirectory)
	}
	return formatted, nil
}
