// SPDX-License-Identifier: Apache-2.0

package kafkameta

import (
	"errors"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"strconv"

	"gregor/internal/base/lazyregexp"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/protocol/batch"
)

// maxBatchBytes is twice the size that Kafka's controllers allow.
const maxBatchBytes = 16 << 20

var (
	snapshotName = lazyregexp.New(`^(0\d{19})-(\d{10})\.checkpoint$`)
	segmentName  = lazyregexp.New(`^(0\d{19})\.log$`)
)

// ReadKRaft replays the newest snapshot in the folder of a metadata log, and the records after it.
func ReadKRaft(fsys vfs.FS, dir string) (*Cluster, error) {
	entries, err := fsys.List(dir)
	if err != nil {
		return nil, err
	}

	r := &logReader{replay: newReplay(), fs: fsys}
	var snapshot string
	var bases []int64
	for _, e := range entries {
		if m := snapshotName().FindStringSubmatch(e.Name()); m != nil {
			end, _ := strconv.ParseInt(m[1], 10, 64) // A number that is too large gives the largest one, which no log continues.
			epoch, _ := strconv.ParseInt(m[2], 10, 32)
			snapshot = e.Name()
			r.End, r.Epoch = end, int32(epoch)
		} else if m := segmentName().FindStringSubmatch(e.Name()); m != nil {
			base, _ := strconv.ParseInt(m[1], 10, 64)
			bases = append(bases, base)
		}
	}

	if snapshot != "" {
		if err := r.readSnapshot(filepath.Join(dir, snapshot)); err != nil {
			return nil, err
		}
	}
	for i, base := range bases {
		isLast := i == len(bases)-1
		if !isLast && bases[i+1] <= r.End {
			continue
		}
		if err := r.readSegment(filepath.Join(dir, segment.FileName(base, segment.LogSuffix)), isLast); err != nil {
			return nil, err
		}
	}
	return r.finish(), nil
}

type logReader struct {
	*replay
	fs vfs.FS
	// hasFooter tells that the last batch was the end of a snapshot.
	hasFooter bool
	// fromLog counts the batches that were applied after the snapshot.
	fromLog int
}

func (r *logReader) readSnapshot(path string) error {
	// The snapshot at offset 0 has the first voters. Its other records count only once the log has them too.
	onlyControl := r.End == 0
	err := r.walk(path, false, func(v batch.View) error {
		if onlyControl && !v.Attributes().Control() {
			return nil
		}
		return r.apply(v)
	})
	if err == nil && !r.hasFooter {
		return fmt.Errorf("%s is damaged: its end is missing", path)
	}
	return err
}

func (r *logReader) readSegment(path string, isLast bool) error {
	return r.walk(path, isLast, func(v batch.View) error {
		switch {
		case v.NextOffset() <= r.End:
			return nil
		case v.LeaderEpoch() < r.Epoch && r.fromLog == 0:
			return nil // The node has fetched the snapshot, and has not yet removed the log that the snapshot replaces.
		case v.BaseOffset() != r.End || v.LeaderEpoch() < r.Epoch:
			return fmt.Errorf("it does not continue the log, which ends at offset %d in epoch %d", r.End, r.Epoch)
		}
		r.End, r.Epoch, r.Written = v.NextOffset(), v.LeaderEpoch(), v.MaxTimestamp()
		r.fromLog++
		return r.apply(v)
	})
}

// walk passes whole batches to visit. With mayBeTorn, invalid bytes at the end of the file are an interrupted write.
func (r *logReader) walk(path string, mayBeTorn bool, visit func(batch.View) error) error {
	f, err := r.fs.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	size, err := f.Size()
	if err != nil {
		return err
	}

	end, reason, err := segment.Walk(f, 0, size, 0, true, func(position int64, v batch.View) error {
		whole, err := wholeBatch(f, position, v)
		if err == nil {
			err = visit(whole)
		}
		if err != nil {
			return fmt.Errorf("%s, batch at offset %d: %w", path, v.BaseOffset(), err)
		}
		return nil
	})
	if err != nil || end == size {
		return err
	}

	if mayBeTorn {
		if _, _, followed, err := segment.Resync(f, end, size, 0, math.MaxInt64); err != nil || !followed {
			return err
		}
	}
	return fmt.Errorf("%s is damaged at position %d: %s", path, end, reason)
}

func wholeBatch(f io.ReaderAt, position int64, v batch.View) (batch.View, error) {
	switch {
	case v.Attributes().Codec() != batch.None:
		return nil, errors.New("it is compressed, which Kafka's metadata never is")
	case v.Size() > maxBatchBytes:
		return nil, fmt.Errorf("it has %d bytes, more than Kafka writes", v.Size())
	case len(v) == v.Size():
		return v, nil
	}
	whole := make(batch.View, v.Size())
	_, err := io.ReadFull(io.NewSectionReader(f, position, int64(len(whole))), whole)
	return whole, err
}

func (r *logReader) apply(v batch.View) error {
	return v.EachInTurn(func(record batch.Record) error {
		if !v.Attributes().Control() {
			r.hasFooter = false
			return r.frame(record.Value)
		}

		control, err := batch.ParseControl(record)
		r.hasFooter = control.Type == batch.SnapshotFooter
		if err != nil || control.Type != batch.KRaftVoters {
			return err
		}
		return r.voters(control.Value)
	})
}
