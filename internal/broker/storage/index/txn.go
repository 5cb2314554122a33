// SPDX-License-Identifier: Apache-2.0

package index

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sort"
)

// AbortedTxn is one aborted transaction: its producer, the offset of its first
// batch, that of its abort marker, and the last stable offset after it ended.
type AbortedTxn struct {
	ProducerID   int64
	FirstOffset  int64
	LastOffset   int64
	StableOffset int64
}

// AppendTxn appends the entry's bytes to b.
func AppendTxn(b []byte, t AbortedTxn) []byte {
	b = binary.BigEndian.AppendUint16(b, 0)
	b = binary.BigEndian.AppendUint64(b, uint64(t.ProducerID))
	b = binary.BigEndian.AppendUint64(b, uint64(t.FirstOffset))
	b = binary.BigEndian.AppendUint64(b, uint64(t.LastOffset))
	return binary.BigEndian.AppendUint64(b, uint64(t.StableOffset))
}

// ParseTxns reads a transaction index of the segment at base.
func ParseTxns(base int64, b []byte) ([]AbortedTxn, error) {
	if len(b)%TxnEntrySize != 0 {
		return nil, fmt.Errorf("transaction index: the size of %d bytes is not a multiple of %d", len(b), TxnEntrySize)
	}
	ts := make([]AbortedTxn, 0, len(b)/TxnEntrySize)
	last := base - 1
	for i := 0; i < len(b); i += TxnEntrySize {
		if v := binary.BigEndian.Uint16(b[i:]); v != 0 {
			return nil, fmt.Errorf("transaction index: entry %d has version %d", len(ts), v)
		}
		t := AbortedTxn{
			ProducerID:   int64(binary.BigEndian.Uint64(b[i+2:])),
			FirstOffset:  int64(binary.BigEndian.Uint64(b[i+10:])),
			LastOffset:   markerOffset(b[i:]),
			StableOffset: int64(binary.BigEndian.Uint64(b[i+26:])),
		}
		if t.ProducerID < 0 || t.FirstOffset < 0 || t.FirstOffset > t.LastOffset || t.LastOffset <= last || t.StableOffset < 0 {
			return nil, fmt.Errorf("transaction index: entry %d is out of order", len(ts))
		}
		last = t.LastOffset
		ts = append(ts, t)
	}
	return ts, nil
}

// Aborted appends to found the entries of ts that a reader of [from, upTo) needs. done means that
// later segments have no more of them.
func Aborted(found, ts []AbortedTxn, from, upTo int64) (_ []AbortedTxn, done bool) {
	first := sort.Search(len(ts), func(i int) bool { return ts[i].LastOffset >= from })
	for _, t := range ts[first:] {
		if t.FirstOffset < upTo {
			found = append(found, t)
		}
		if t.StableOffset >= upTo {
			return found, true
		}
	}
	return found, false
}

// TxnBlock is how many entries AbortedInFile reads at a time.
const TxnBlock = 256

// ErrInvalidTxns is wrapped by the error for entries of a transaction index that cannot be right.
var ErrInvalidTxns = errors.New("invalid entries")

// AbortedInFile is Aborted on a file of size bytes, of which it reads only what the range needs.
//
// An entry with a wrong offset can mislead the search only to its own neighbourhood. So the reading begins before the place that
// was found, and the order of the entries there shows the damage.
func AbortedInFile(found []AbortedTxn, file io.ReaderAt, size, base, from, upTo int64) (_ []AbortedTxn, done bool, _ error) {
	if size%TxnEntrySize != 0 {
		return nil, false, fmt.Errorf("%w: the size of %d bytes is not a multiple of %d", ErrInvalidTxns, size, TxnEntrySize)
	}
	below, _, err := searchFile(file, size, TxnEntrySize, func(entry []byte) bool { return markerOffset(entry) < from })
	if err != nil {
		return nil, false, err
	}

	buffer := make([]byte, TxnBlock*TxnEntrySize)
	for at := max(below-TxnBlock/2, 0) * TxnEntrySize; at < size && !done; at += int64(len(buffer)) {
		block := buffer[:min(int64(len(buffer)), size-at)]
		if err := readFull(file, block, at); err != nil {
			return nil, false, err
		}
		entries, err := ParseTxns(base, block)
		if err != nil {
			return nil, false, fmt.Errorf("%w from byte %d on: %w", ErrInvalidTxns, at, err)
		}

		found, done = Aborted(found, entries, from, upTo)
		base = entries[len(entries)-1].LastOffset + 1
	}
	return found, done, nil
}

func markerOffset(entry []byte) int64 { return int64(binary.BigEndian.Uint64(entry[18:])) }
