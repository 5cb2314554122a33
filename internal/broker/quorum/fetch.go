// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path/filepath"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/fields"
)

// A node that does not vote fetches the committed log from a voter (private key 32001). The
// batches are sent as they are stored, which is the same on all nodes.
//
//	request   format u8 = 0 | cluster string | node uvarint | directory 16
//	          | flags u8 (1 may become a voter, 2 verify my position)
//	          | kind u8 | index u64 | term u64 | at u64 | wait ms uvarint | bytes uvarint
//
//	kind 0    entries after the one at index, which ends at offset at
//	kind 1    the snapshot of index and term, from byte at on
//
//	response  format u8 = 0 | code u8 | term u64 | leader u8: 1 = a voter follows
//	          | index u64 | of term u64 | size u64 | bytes (the rest)
//
//	code 0    entries: bytes are batches, index is the last committed one
//	code 1    the entries are deleted: fetch the snapshot of index and of term, size bytes
//	code 2    a chunk of a snapshot of size bytes
//	code 3    refused: bytes are the reason
//	code 4    there are no entries after index, or the snapshot does not exist any more

// FetchRequest is the request of an observer.
type FetchRequest struct {
	Cluster     string
	Node        int32
	Directory   meta.UUID
	Controller  bool // it may become a voter
	Verify      bool // this source has not verified the position yet
	Snapshot    bool // a chunk of a snapshot is requested, from byte At on
	Index, Term uint64
	At          int64
	Wait        time.Duration // how long to wait for new entries
	MaxBytes    int
}

// FetchResult is the code of a FetchResponse.
type FetchResult byte

const (
	FetchedEntries       FetchResult = 0
	FetchNeedsSnapshot   FetchResult = 1
	FetchedSnapshotChunk FetchResult = 2
	FetchRefused         FetchResult = 3
	FetchedNothing       FetchResult = 4
	maxFetchBytes                    = 8 << 20
	maxFetchWait                     = time.Minute
)

// FetchResponse is the answer to a FetchRequest.
type FetchResponse struct {
	Code       FetchResult
	Term       uint64 // the source's
	Leader     *Voter // as the source knows it; nil: none
	Index      uint64
	SnapshotOf uint64 // the snapshot's term
	Size       int64
	Bytes      []byte
}

var errMalformedFetch = errors.New("malformed fetch")

// Append writes the request.
func (q FetchRequest) Append(b []byte) []byte {
	b = fields.AppendBytes(append(b, 0), q.Cluster)
	b = binary.AppendUvarint(b, uint64(uint32(q.Node)))
	b = append(b, q.Directory[:]...)
	flags, kind := byte(0), byte(0)
	if q.Controller {
		flags |= 1
	}
	if q.Verify {
		flags |= 2
	}
	if q.Snapshot {
		kind = 1
	}
	b = append(b, flags, kind)
	for _, v := range []uint64{q.Index, q.Term, uint64(q.At)} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	b = binary.AppendUvarint(b, uint64(q.Wait/time.Millisecond))
	return binary.AppendUvarint(b, uint64(q.MaxBytes))
}

// DecodeFetchRequest is the inverse of Append.
func DecodeFetchRequest(b []byte) (q FetchRequest, err error) {
	r := fields.Reader{B: b}
	format := r.Byte()
	q.Cluster = string(r.BytesUpTo(maxText))
	q.Node, q.Directory = int32(r.UvarintUpTo(math.MaxInt32)), r.UUID()
	flags, snapshot := r.Byte(), r.Byte()
	q.Controller, q.Verify, q.Snapshot = flags&1 != 0, flags&2 != 0, snapshot == 1
	q.Index = r.Uint64()
	q.Term = r.Uint64()
	q.At = r.Int64()
	wait, most := r.Uvarint(), r.Uvarint()
	if !r.Whole() || format != 0 || flags > 3 || snapshot > 1 || q.At < 0 {
		return FetchRequest{}, errMalformedFetch
	}
	q.Wait = time.Duration(min(wait, uint64(maxFetchWait/time.Millisecond))) * time.Millisecond
	q.MaxBytes = int(min(most, maxFetchBytes))
	return q, nil
}

// Append writes the response.
func (a FetchResponse) Append(b []byte) []byte {
	be := binary.BigEndian
	b = be.AppendUint64(append(b, 0, byte(a.Code)), a.Term)
	if a.Leader != nil {
		b = appendVoter(append(b, 1), *a.Leader)
	} else {
		b = append(b, 0)
	}
	for _, v := range []uint64{a.Index, a.SnapshotOf, uint64(a.Size)} {
		b = be.AppendUint64(b, v)
	}
	return append(b, a.Bytes...)
}

// DecodeFetchResponse is the inverse of Append; Bytes refers to b.
func DecodeFetchResponse(b []byte) (a FetchResponse, err error) {
	r := fields.Reader{B: b}
	format := r.Byte()
	a.Code, a.Term = FetchResult(r.Byte()), r.Uint64()
	some := r.Byte()
	if some == 1 {
		v := readVoter(&r)
		a.Leader = &v
	}
	a.Index = r.Uint64()
	a.SnapshotOf = r.Uint64()
	a.Size = r.Int64()
	a.Bytes = r.B
	if r.Bad || format != 0 || a.Code > FetchedNothing || some > 1 || a.Size < 0 {
		return FetchResponse{}, errMalformedFetch
	}
	return a, nil
}

// served describes what observers can fetch. The loop publishes a new one after each change,
// and closes moved of the one before.
type served struct {
	term      uint64
	index     uint64 // the last that is committed and applied here
	ofTerm    uint64 // its term
	next      int64  // the offset after it
	compacted uint64
	snapshot  snapshotMeta
	stopping  bool
	moved     chan struct{}
}

// publishServed is called on the loop after each step.
func (n *Node) publishServed(stopping bool) {
	c := n.core
	index := max(c.applied, c.st.compacted.index)
	s := &served{
		term:      c.rn.BasicStatus().GetTerm(),
		index:     index,
		next:      c.st.next(index),
		compacted: c.st.compacted.index,
		snapshot:  c.st.lastSnapshot(),
		stopping:  stopping,
	}
	s.ofTerm, _ = c.st.Term(index) // not compacted, so it is known
	old := n.served.Load()
	samePosition := old != nil && old.term == s.term && old.index == s.index && old.compacted == s.compacted
	if samePosition && old.snapshot.index == s.snapshot.index && !stopping {
		return
	}
	s.moved = make(chan struct{})
	n.served.Store(s)
	if old != nil {
		close(old.moved)
	}
}

// ServeFetch answers an observer. It waits up to q.Wait for new entries, and reads the disk
// on the caller's goroutine. Only the verification of a position runs on the loop.
func (n *Node) ServeFetch(ctx context.Context, q FetchRequest) FetchResponse {
	s := n.served.Load()
	refuse := func(format string, args ...any) FetchResponse {
		return FetchResponse{Code: FetchRefused, Term: s.term, Leader: n.leaderHint(), Bytes: fmt.Appendf(nil, format, args...)}
	}

	if q.Cluster != n.cfg.Cluster {
		return refuse("node %d belongs to cluster %s, not %s", n.cfg.NodeID, n.cfg.Cluster, q.Cluster)
	}
	if !n.Membership().Self {
		return refuse("node %d does not vote, it follows itself", n.cfg.NodeID)
	}
	if q.Snapshot {
		return n.serveSnapshotChunk(q, s)
	}

	n.observers.fetched(q, s, time.Now())
	if q.Verify {
		if err := n.verifyPosition(ctx, q); err != nil {
			return refuse("%v", err)
		}
	}

	s = n.await(ctx, q, s)
	a := FetchResponse{Term: s.term, Leader: n.leaderHint(), Index: s.index}
	switch {
	case q.Index < s.compacted:
		return n.snapshotNeeded(a, s)
	case q.Index >= s.index:
		a.Code = FetchedNothing
		return a
	}

	var err error
	if a.Bytes, err = n.readCommitted(q.At, s.next, q.MaxBytes); err != nil {
		s = n.served.Load()
		var gone storage.ErrOffsetOutOfRange
		if !errors.As(err, &gone) && s.snapshot.index <= q.Index {
			n.replaceSnapshot(fmt.Errorf("entries for node %d do not read, so it gets a snapshot: %w", q.Node, err))
			a.Code = FetchedNothing
			return a
		}
		return n.snapshotNeeded(a, s)
	}
	return a
}

// snapshotNeeded answers that the newest snapshot is to be fetched, if that can be read.
func (n *Node) snapshotNeeded(a FetchResponse, s *served) FetchResponse {
	a.Code = FetchedNothing
	size, err := n.checkedSnapshot(s.snapshot)
	switch {
	case errors.Is(err, fs.ErrNotExist): // a newer one has replaced it
	case err != nil:
		n.replaceSnapshot(fmt.Errorf("the snapshot for a node that is behind does not read: %w", err))
	default:
		a.Code, a.Index, a.SnapshotOf, a.Size = FetchNeedsSnapshot, s.snapshot.index, s.snapshot.term, size
	}
	return a
}

// checkedSnapshot checks a snapshot's file and returns its size. The result is kept for
// checkedFor, because all observers may need the snapshot at the same time.
func (n *Node) checkedSnapshot(m snapshotMeta) (int64, error) {
	if c := n.checked.Load(); c != nil && c.index == m.index && time.Since(c.at) < checkedFor {
		return c.size, nil
	}
	path := filepath.Join(n.cfg.Dir, m.fileName())
	b, err := vfs.ReadFile(n.cfg.FS, path)
	if err == nil {
		err = checkSnapshotBytes(path, b)
	}
	if err != nil {
		return 0, err
	}
	n.checked.Store(&checkedFile{m.index, int64(len(b)), time.Now()})
	return int64(len(b)), nil
}

const checkedFor = 10 * time.Second

// checkedFile is a snapshot that was found undamaged at a time.
type checkedFile struct {
	index uint64
	size  int64
	at    time.Time
}

// replaceSnapshot has the loop write a new snapshot. It does not wait for it, because the
// observer repeats its request.
func (n *Node) replaceSnapshot(why error) {
	select {
	case n.calls <- func() {
		if n.core.st.snapshotDamage == nil {
			n.core.st.snapshotDamage = why
		}
	}:
	default:
	}
}

func (n *Node) serveSnapshotChunk(q FetchRequest, s *served) FetchResponse {
	a := FetchResponse{Code: FetchedNothing, Term: s.term, Leader: n.leaderHint(), Index: q.Index, SnapshotOf: q.Term}
	f, err := n.cfg.FS.Open(filepath.Join(n.cfg.Dir, snapshotMeta{index: q.Index, term: q.Term}.fileName()))
	if err != nil {
		return a // a newer one has replaced it
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil || q.At >= size {
		return a
	}
	b := make([]byte, min(int64(max(q.MaxBytes, 1)), size-q.At))
	if got, err := f.ReadAt(b, q.At); got < len(b) && err != nil {
		return a
	}
	a.Code, a.Size, a.Bytes = FetchedSnapshotChunk, size, b
	return a
}

// await waits until there is something after q's position.
func (n *Node) await(ctx context.Context, q FetchRequest, s *served) *served {
	if q.Index < s.index || q.Wait <= 0 {
		return s
	}
	t := time.NewTimer(q.Wait)
	defer t.Stop()
	term := s.term
	for q.Index >= s.index && s.term == term && !s.stopping {
		select {
		case <-s.moved:
			s = n.served.Load()
		case <-t.C:
			return s
		case <-ctx.Done():
			return s
		}
	}
	return s
}

// verifyPosition checks that the position of the request exists in this log.
func (n *Node) verifyPosition(ctx context.Context, q FetchRequest) error {
	got := make(chan error, 1)
	err := n.do(func() {
		st := n.core.st
		if q.Index < st.compacted.index || q.Index > n.core.applied {
			got <- nil // the observer needs a snapshot, or this node is behind
			return
		}
		if term, err := st.Term(q.Index); err != nil || term != q.Term || st.next(q.Index) != q.At {
			got <- fmt.Errorf("the log of node %d does not go with that of node %d: index %d is of term %d and ends at offset %d there, of term %d and at %d here",
				q.Node, n.cfg.NodeID, q.Index, q.Term, q.At, term, st.next(q.Index))
			return
		}
		got <- nil
	})
	if err != nil {
		return err
	}
	select {
	case err := <-got:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case <-n.done:
		return ErrStopped
	}
}

// readCommitted copies batches in [from, upTo) out of the log.
func (n *Node) readCommitted(from, upTo int64, most int) ([]byte, error) {
	sl, err := n.cfg.Log.Read(from, upTo, most, true)
	if err != nil {
		return nil, err
	}
	if sl.Release != nil {
		defer sl.Release()
	}
	b := append([]byte(nil), sl.Bytes...)
	if sl.Bytes == nil && sl.N > 0 {
		b = make([]byte, sl.N)
		if got, err := sl.File.ReadAt(b, sl.Off); got < len(b) && err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
	}
	return validBatches(b)
}

// validBatches gives the batches before the first that is damaged, or an error
// if that is the first: the disk may have changed since storage checked it.
func validBatches(b []byte) ([]byte, error) {
	for rest := b; len(rest) > 0; {
		v, after, err := batch.Next(rest)
		if err == nil {
			_, err = decodeEntry(v)
		}
		if at := len(b) - len(rest); err != nil && at > 0 {
			return b[:at], nil
		} else if err != nil {
			return nil, err
		}
		rest = after
	}
	return b, nil
}

// leaderHint is the leader as far as this node knows. Only voters return one: nodes that do
// not vote could tell each other of a former leader for ever.
func (n *Node) leaderHint() *Voter {
	if v, ok := n.Leader(); ok && n.Membership().Self {
		return &v
	}
	return nil
}
