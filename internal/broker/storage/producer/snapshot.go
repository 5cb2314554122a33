// SPDX-License-Identifier: Apache-2.0

package producer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"gregor/internal/protocol/fields"
)

// The producer snapshot is Kafka's, big-endian:
//
//	0         2           6         10
//	+---------+-----------+---------+----------------------------
//	| version | crc32c of | count   | count entries of 46 bytes
//	| 1 (i16) | 6 to end  | (i32)   |
//	+---------+-----------+---------+----------------------------
//
//	0        8       10        14       22       26        34       38       46
//	+--------+-------+---------+--------+--------+---------+--------+--------+
//	| id     | epoch | last    | last   | offset | time-   | coord. | first  |
//	| i64    | i16   | seq i32 | offset | delta  | stamp   | epoch  | offset |
//	|        |       |         | i64    | i32    | i64     | i32    | of txn |
//	+--------+-------+---------+--------+--------+---------+--------+--------+
//
// It holds only the last batch of each producer, except in tiered logs. The catalogue written by a clean
// stop holds all five, in the format of AppendFull.
const (
	snapshotVersion = 1
	snapshotHeader  = 10
	snapshotEntry   = 46
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// AppendSnapshot appends the snapshot file's bytes to b.
func (t *Table) AppendSnapshot(b []byte) []byte { return t.appendSnapshot(b, 1) }

// AppendSnapshotOfAll is AppendSnapshot with an entry for each remembered batch, the oldest first. A reader that expects
// one entry for each producer keeps the last, and so gets the same table from both.
func (t *Table) AppendSnapshotOfAll(b []byte) []byte { return t.appendSnapshot(b, Retained) }

func (t *Table) appendSnapshot(b []byte, batches int8) []byte {
	start := len(b)
	b = slices.Grow(b, snapshotHeader+snapshotEntry*t.Len())
	b = binary.BigEndian.AppendUint16(b, snapshotVersion)
	b = binary.BigEndian.AppendUint64(b, 0) // The checksum and the count are set below.
	for pid, e := range t.entries.inOrder() {
		last := Meta{LastOffset: -1, LastSeq: -1}
		if e.n > 0 {
			last = e.batches[e.n-1]
			for _, m := range e.batches[max(e.n-batches, 0) : e.n-1] {
				b = e.appendTo(b, pid, m)
			}
		}
		last.Timestamp = e.lastTimestamp
		b = e.appendTo(b, pid, last)
	}
	binary.BigEndian.PutUint32(b[start+6:], uint32((len(b)-start-snapshotHeader)/snapshotEntry))
	binary.BigEndian.PutUint32(b[start+2:], crc32.Checksum(b[start+6:], castagnoli))
	return b
}

func (e *entry) appendTo(b []byte, pid int64, m Meta) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(pid))
	b = binary.BigEndian.AppendUint16(b, uint16(e.epoch))
	b = binary.BigEndian.AppendUint32(b, uint32(m.LastSeq))
	b = binary.BigEndian.AppendUint64(b, uint64(m.LastOffset))
	b = binary.BigEndian.AppendUint32(b, uint32(m.OffsetDelta))
	b = binary.BigEndian.AppendUint64(b, uint64(m.Timestamp))
	b = binary.BigEndian.AppendUint32(b, uint32(e.coordinatorEpoch))
	return binary.BigEndian.AppendUint64(b, uint64(e.txnFirst))
}

// CheckSnapshot returns the error that Load would, without the memory for a table.
func CheckSnapshot(b []byte) error {
	if len(b) < snapshotHeader {
		return fmt.Errorf("producer snapshot: %d bytes", len(b))
	}
	if v := binary.BigEndian.Uint16(b); v != snapshotVersion {
		return fmt.Errorf("producer snapshot: unknown version %d", v)
	}
	if got, want := crc32.Checksum(b[6:], castagnoli), binary.BigEndian.Uint32(b[2:]); got != want {
		return fmt.Errorf("producer snapshot: checksum %08x, not %08x", got, want)
	}
	r := fields.Reader{B: b[6:]}
	n := int64(r.Int32())
	if n < 0 || n*snapshotEntry != int64(len(r.B)) {
		return fmt.Errorf("producer snapshot: %d entries in %d bytes", n, len(r.B))
	}
	return nil
}

// Load replaces the content of the table by that of a snapshot.
func (t *Table) Load(b []byte) error {
	if err := CheckSnapshot(b); err != nil {
		return err
	}

	t.Clear()
	for r := (fields.Reader{B: b[snapshotHeader:]}); len(r.B) > 0; {
		pid := r.Int64()
		e := t.entries.get(pid)
		e.setEpoch(r.Int16())
		m := Meta{LastSeq: r.Int32(), LastOffset: r.Int64(), OffsetDelta: r.Int32(), Timestamp: r.Int64()}
		e.lastTimestamp, e.coordinatorEpoch = m.Timestamp, r.Int32()
		e.txnFirst = max(r.Int64(), -1)
		if m.LastOffset >= 0 {
			e.add(e.epoch, m)
		}
		t.put(pid, e)
	}
	return nil
}

func (t *Table) put(pid int64, e entry) {
	if e.n > 0 {
		e.lastOffset = e.batches[e.n-1].LastOffset
	}
	e.markerMayFollow = e.n == 0 || e.coordinatorEpoch >= 0
	t.entries.set(pid, &e)
	if e.txnFirst >= 0 {
		t.ongoing = insert(t.ongoing, txn{e.txnFirst, -1, pid})
	}
}

// AppendFull appends the whole table, five batches a producer, to b:
// count u32, then for each: id i64, epoch i16, coordinator epoch i32, last
// timestamp i64, transaction start i64, n u8, n x {last seq i32, last offset
// i64, delta i32, timestamp i64}; then the ended transactions: count u32, each
// {first, last, id i64}. The file that contains the table has the checksum.
func (t *Table) AppendFull(b []byte) []byte {
	b = slices.Grow(b, t.fullSize())
	b = binary.BigEndian.AppendUint32(b, uint32(t.Len()))
	for pid, e := range t.entries.inOrder() {
		b = binary.BigEndian.AppendUint64(b, uint64(pid))
		b = binary.BigEndian.AppendUint16(b, uint16(e.epoch))
		b = binary.BigEndian.AppendUint32(b, uint32(e.coordinatorEpoch))
		b = binary.BigEndian.AppendUint64(b, uint64(e.lastTimestamp))
		b = binary.BigEndian.AppendUint64(b, uint64(e.txnFirst))
		b = append(b, byte(e.n))
		for _, m := range e.batches[:e.n] {
			b = binary.BigEndian.AppendUint32(b, uint32(m.LastSeq))
			b = binary.BigEndian.AppendUint64(b, uint64(m.LastOffset))
			b = binary.BigEndian.AppendUint32(b, uint32(m.OffsetDelta))
			b = binary.BigEndian.AppendUint64(b, uint64(m.Timestamp))
		}
	}
	b = binary.BigEndian.AppendUint32(b, uint32(len(t.ended)))
	for _, x := range t.ended {
		b = binary.BigEndian.AppendUint64(b, uint64(x.first))
		b = binary.BigEndian.AppendUint64(b, uint64(x.last))
		b = binary.BigEndian.AppendUint64(b, uint64(x.pid))
	}
	return b
}

// fullSize is the number of bytes that AppendFull appends.
func (t *Table) fullSize() int {
	const counts, perProducer, perBatch, perEnded = 8, 31, 24, 24
	size := counts + perEnded*len(t.ended)
	for _, e := range t.entries.byID {
		size += perProducer + perBatch*int(e.n)
	}
	return size
}

// LoadFull replaces the content of the table by what AppendFull wrote, and returns the remaining
// bytes.
func (t *Table) LoadFull(b []byte) ([]byte, error) {
	t.Clear()
	r := fields.Reader{B: b}
	for range r.Elements(uint64(r.Uint32()), 31) {
		e := newEntry()
		pid := r.Int64()
		e.epoch, e.coordinatorEpoch = r.Int16(), r.Int32()
		e.lastTimestamp, e.txnFirst = r.Int64(), r.Int64()
		e.n = int8(r.Byte())
		if e.n < 0 || e.n > Retained {
			r.Fail()
		}
		if r.Bad {
			break
		}
		for i := range e.batches[:e.n] {
			e.batches[i] = Meta{LastSeq: r.Int32(), LastOffset: r.Int64(), OffsetDelta: r.Int32(), Timestamp: r.Int64()}
		}
		t.put(pid, e)
	}
	for range r.Elements(uint64(r.Uint32()), 24) {
		t.ended = insert(t.ended, txn{r.Int64(), r.Int64(), r.Int64()})
	}
	if r.Bad {
		return nil, errors.New("producer table: incomplete")
	}
	return r.B, nil
}
