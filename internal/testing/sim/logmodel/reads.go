// SPDX-License-Identifier: Apache-2.0

package logmodel

import "fmt"

// CheckReplica takes the offsets of all records that one replica has. It requires that compaction has left the replica the same
// state as the model: a tombstone or a marker goes only after the records that it refers to. So replicas that pass are equal.
func (l *Log) CheckReplica(offsets []int64) error {
	has, ended := map[int64]bool{}, map[*Txn]bool{}
	for _, offset := range offsets {
		if offset >= l.End() {
			return fmt.Errorf("%w: the replica has offset %d, but the log ends at %d", ErrOffsets, offset, l.End())
		}
		has[offset] = true
		if r := &l.records[offset]; r.Marker {
			ended[r.Txn] = true
		}
	}

	for _, offset := range offsets {
		r := &l.records[offset]
		if r.Txn != nil && l.open[r.Txn] == nil && !ended[r.Txn] {
			return fmt.Errorf("%w: offset %d is left without its marker", ErrResurrected, offset)
		}
		if last := l.latest[string(r.Key)]; r.Key != nil && r.Value != nil && !r.aborted() && last > offset && !has[last] {
			return fmt.Errorf("%w: key %q is left at offset %d without its last record at %d", ErrResurrected, r.Key, offset, last)
		}
	}
	return nil
}

// CheckCompacted is CheckReplica for a replica whose compaction has finished: no aborted or replaced record is left.
func (l *Log) CheckCompacted(offsets []int64) error {
	if err := l.CheckReplica(offsets); err != nil {
		return err
	}

	for _, offset := range offsets {
		r := &l.records[offset]
		if last := l.latest[string(r.Key)]; r.aborted() || (r.Key != nil && last > offset) {
			return fmt.Errorf("%w: offset %d is left (aborted: %t), and its key's last record is at %d", ErrUncompacted, offset, r.aborted(), last)
		}
	}
	return nil
}

// MaxSize returns an upper bound of the bytes that all records take in segments.
func (l *Log) MaxSize() (size int64) {
	for i := range l.records {
		size += int64(l.records[i].MaxSize())
	}
	return size
}

// LastRequired returns the offset of the last record that a consumer must get, or -1.
func (l *Log) LastRequired(committedOnly bool) int64 {
	offset := l.End() - 1
	if committedOnly {
		offset = l.Stable() - 1
	}

	for ; offset >= 0; offset-- {
		if _, ok := l.firstRequired(offset, offset+1, committedOnly); ok && !l.records[offset].Marker {
			break
		}
	}
	return offset
}

// Consumed is a record that a client library has returned. Control records are among them.
type Consumed struct {
	Offset, Time int64
	Key, Value   []byte
	Marker       bool
}

// CheckConsumed checks the record that a consumer has got at the position next.
func (l *Log) CheckConsumed(next int64, got Consumed, committedOnly bool) error {
	if got.Offset < next || got.Offset >= l.End() {
		return fmt.Errorf("%w: got offset %d, want one from %d to %d", ErrWrongRecord, got.Offset, next, l.End()-1)
	}
	if err := l.checkSkipped(next, got.Offset, committedOnly); err != nil {
		return err
	}

	want := &l.records[got.Offset]
	switch {
	case committedOnly && (want.aborted() || l.open[want.Txn] != nil):
		return fmt.Errorf("%w: offset %d is not committed", ErrIsolation, got.Offset)
	case want.Marker && got.Marker:
		return nil
	}
	return want.compare(got.Time, got.Key, got.Value)
}

// CheckSearch checks the offset that a search for the first record at or after a time has found. It is -1 for none.
func (l *Log) CheckSearch(time, found int64) error {
	upTo := found
	switch {
	case found < 0:
		upTo = l.End()
	case found >= l.End() || (!l.records[found].Marker && l.records[found].Time < time):
		return fmt.Errorf("%w: offset %d is not at or after time %d", ErrSearch, found, time)
	}

	for offset := l.maxStart; offset < upTo; offset++ {
		if r := &l.records[offset]; !r.Marker && r.Time >= time && !l.optional(offset) {
			return fmt.Errorf("%w: got offset %d for time %d, want at most %d, which has time %d", ErrSearch, found, time, offset, r.Time)
		}
	}
	return nil
}
