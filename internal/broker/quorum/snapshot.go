// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"strconv"
	"strings"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/fields"
)

// A snapshot is the Image at an index, in a file of record batches named
// <index, 20 digits>-<term, 10 digits>.gregor-snapshot:
//
//	batch 0, control   one record: format u8 = 1 | index uvarint | term uvarint
//	                   | next offset uvarint | version uvarint
//	                   | length uvarint, Raft's ConfState | voters (see voters.go)
//	batches            the Image's records, one frame each, about 1 MiB a batch
//	last, control      one record: count of frames uvarint
//
// Base offsets count records within the file. The file is written under another name, synced
// and renamed, so it is always complete. Every batch has a CRC, and the last one shows that no
// batch is missing. In format 0 Raft's ConfState is the last field, without a length.
const snapshotSuffix = ".gregor-snapshot"

const snapshotBatchBytes = 1 << 20

// snapshotMeta is the header of a snapshot.
type snapshotMeta struct {
	index, term uint64
	next        int64 // offset in the log after the entry at index
	version     int64
	conf        *pb.ConfState
	voters      []Voter // those in conf, by id; nil in format 0
}

func (m snapshotMeta) fileName() string {
	return fmt.Sprintf("%020d-%010d%s", m.index, m.term, snapshotSuffix)
}

// parseSnapshotName returns the index and term in a file name.
func parseSnapshotName(name string) (index, term uint64, ok bool) {
	name, ok = strings.CutSuffix(name, snapshotSuffix)
	if !ok || len(name) != 31 || name[20] != '-' {
		return 0, 0, false
	}
	index, err1 := strconv.ParseUint(name[:20], 10, 64)
	term, err2 := strconv.ParseUint(name[21:], 10, 64)
	return index, term, err1 == nil && err2 == nil
}

// encodeSnapshot calls write with the content of the file, in parts.
func encodeSnapshot(m snapshotMeta, img *meta.Image, write func([]byte) error) error {
	conf, err := proto.Marshal(m.conf)
	if err != nil {
		return err
	}

	head := []byte{1}
	for _, v := range []uint64{m.index, m.term, uint64(m.next), uint64(m.version)} {
		head = binary.AppendUvarint(head, v)
	}

	var b batch.Builder
	offset := int64(0)
	flush := func() error {
		v, err := b.Bytes()
		if err != nil {
			return err
		}
		offset = b.NextOffset()
		return write(v)
	}
	begin := func(control bool) {
		b.Reset()
		b.SetBaseOffset(offset)
		b.SetLeaderEpoch(int32(m.term))
		b.SetControl(control)
	}

	head = append(binary.AppendUvarint(head, uint64(len(conf))), conf...)
	begin(true)
	b.Append(0, nil, AppendVoters(head, m.voters))
	if err := flush(); err != nil {
		return err
	}

	begin(false)
	var frame []byte
	count := uint64(0)
	for r := range img.Records() {
		frame = meta.AppendRecord(frame[:0], r)
		b.Append(0, nil, frame)
		count++
		if b.Size() >= snapshotBatchBytes {
			if err := flush(); err != nil {
				return err
			}
			begin(false)
		}
	}
	if b.Count() > 0 {
		if err := flush(); err != nil {
			return err
		}
	}

	begin(true)
	b.Append(0, nil, binary.AppendUvarint(nil, count))
	return flush()
}

// decodeSnapshot decodes a whole file. An error names the position of the damage.
func decodeSnapshot(path string, b []byte) (m snapshotMeta, img *meta.Image, err error) {
	bad := func(rest []byte, err error) (snapshotMeta, *meta.Image, error) {
		return m, nil, &DamageError{path, int64(len(b) - len(rest)), err.Error()}
	}

	var load *meta.Loader
	var count uint64
	var next int64
	for rest := b; ; {
		v, after, err := batch.Next(rest)
		if err == nil {
			err = v.CheckCRC()
		}
		if err == nil && (v.BaseOffset() != next || (load != nil && uint64(v.LeaderEpoch()) != m.term)) {
			err = fmt.Errorf("base offset %d, leader epoch %d out of line", v.BaseOffset(), v.LeaderEpoch()) // the checksum leaves them out
		}
		if err != nil {
			return bad(rest, err)
		}
		next = v.NextOffset()

		first := load == nil
		switch {
		case first && v.Attributes().Control():
			if m, err = decodeSnapshotHead(v); err == nil && m.term != uint64(v.LeaderEpoch()) {
				err = errors.New("leader epoch and term differ")
			}
			if err == nil {
				load = meta.NewLoader(m.version)
			}
		case first:
			err = errors.New("no head")
		case v.Attributes().Control():
			if err = checkSnapshotEnd(v, count); err == nil && len(after) > 0 {
				err = errors.New("bytes after the end")
			}
			if err == nil {
				return m, load.Image(), nil
			}
		default:
			err = v.Each(nil, func(r batch.Record) error {
				rec, left, err := meta.DecodeRecord(r.Value)
				if err == nil && len(left) > 0 {
					err = errors.New("bytes after a record")
				}
				if err == nil {
					err = load.Add(rec)
				}
				count++
				return err
			})
		}

		if err != nil {
			return bad(rest, err)
		}
		rest = after
	}
}

// checkSnapshotBytes checks the checksums of a file, and that it is complete.
func checkSnapshotBytes(path string, b []byte) error {
	ended := false
	for rest := b; len(rest) > 0; {
		v, after, err := batch.Next(rest)
		if err == nil {
			err = v.CheckCRC()
		}
		if err != nil {
			return &DamageError{path, int64(len(b) - len(rest)), err.Error()}
		}
		ended = v.BaseOffset() > 0 && v.Attributes().Control()
		rest = after
	}
	if !ended {
		return &DamageError{path, int64(len(b)), "it has no end"}
	}
	return nil
}

func onlyValue(v batch.View) ([]byte, error) {
	r := batch.NewReader(v.Records(), v.Count())
	rec, ok, err := r.Next()
	if err == nil && (!ok || v.Count() != 1 || v.Attributes().Codec() != batch.None) {
		err = errors.New("not one record")
	}
	return rec.Value, err
}

func decodeSnapshotHead(v batch.View) (m snapshotMeta, err error) {
	b, err := onlyValue(v)
	if err != nil {
		return m, err
	}
	if len(b) == 0 || b[0] > 1 {
		return m, errors.New("unknown format of snapshot")
	}
	r := fields.Reader{B: b[1:]}
	m = snapshotMeta{index: r.Uvarint(), term: r.Uvarint(), next: int64(r.Uvarint()), version: int64(r.Uvarint()), conf: &pb.ConfState{}}
	if r.Bad {
		return m, errors.New("malformed head")
	}
	if b[0] == 0 {
		if err := proto.Unmarshal(r.B, m.conf); err != nil {
			return m, err
		}
		return m, checkConf(m.conf)
	}
	conf := r.Bytes()
	if r.Bad {
		return m, errors.New("malformed head")
	}
	if err := proto.Unmarshal(conf, m.conf); err != nil {
		return m, err
	}
	if err := checkConf(m.conf); err != nil {
		return m, err
	}
	m.voters = ReadVoters(&r)
	switch {
	case r.Bad:
		err = errors.New("malformed voter")
	case len(r.B) > 0:
		err = errors.New("bytes after the voters")
	case m.index > math.MaxInt64 || m.term > math.MaxInt32 || m.next < 0:
		err = fmt.Errorf("impossible index %d, term %d, offset %d", m.index, m.term, m.next)
	}
	return m, err
}

func checkSnapshotEnd(v batch.View, count uint64) error {
	b, err := onlyValue(v)
	if err != nil {
		return err
	}
	r := fields.Reader{B: b}
	if want := r.Uvarint(); r.Bad || want != count {
		return fmt.Errorf("%d records, the end says %d", count, want)
	}
	return nil
}

// writeSnapshot writes a snapshot file durably.
func writeSnapshot(fsys vfs.FS, dir string, m snapshotMeta, img *meta.Image) (size int64, err error) {
	path := filepath.Join(dir, m.fileName())
	tmp := path + ".tmp"
	_ = fsys.Remove(tmp)
	f, err := fsys.Create(tmp)
	if err != nil {
		return 0, err
	}
	err = encodeSnapshot(m, img, func(b []byte) error {
		_, err := f.WriteAt(b, size)
		if err == nil && len(b) >= snapshotBatchBytes {
			// The logs usually share this disk. Their commits then wait for one batch, and not for the sync of the whole file.
			err = f.WriteRange(size, int64(len(b)))
		}
		size += int64(len(b))
		return err
	})
	if err == nil {
		err = f.Sync()
	}
	err = cmp.Or(err, f.Close())
	if err == nil {
		err = fsys.Rename(tmp, path)
	}
	if err == nil {
		err = fsys.SyncDir(dir)
	}
	if err != nil {
		_ = fsys.Remove(tmp)
		return 0, fmt.Errorf("write snapshot %s: %w", path, err)
	}
	return size, nil
}
