// SPDX-License-Identifier: Apache-2.0

package producer

import (
	"bufio"
	"encoding/binary"
	"hash/crc32"
	"io"
)

// A SnapshotWriter writes a snapshot of the producers of one or more tables. It has only two pieces of the file in memory.
type SnapshotWriter struct {
	to      io.WriterAt
	batches int8
	// first is the first piece. It is written last, because it has the checksum and the count.
	first []byte
	rest  *bufio.Writer

	size    int64  // of all entries
	sum     uint32 // It covers a count of 0 and all entries.
	scratch []byte
}

// NewSnapshotWriter begins a snapshot. If ofAll is set, it has all remembered batches, as that of AppendSnapshotOfAll has.
func NewSnapshotWriter(to io.WriterAt, ofAll bool) *SnapshotWriter {
	w := &SnapshotWriter{to: to, batches: 1, first: make([]byte, snapshotHeader)}
	if ofAll {
		w.batches = Retained
	}
	binary.BigEndian.PutUint16(w.first, snapshotVersion)
	w.sum = crc32.Checksum(w.first[6:], castagnoli)
	return w
}

// Add writes the producers of a table, none of which may have been added before. Finish reports an error.
func (w *SnapshotWriter) Add(t *Table) {
	for pid, e := range t.entries.inOrder() {
		w.add(pid, e)
	}
}

func (w *SnapshotWriter) add(pid int64, e entry) {
	w.scratch = e.appendToSnapshot(w.scratch[:0], pid, w.batches)
	w.size += int64(len(w.scratch))
	w.sum = crc32.Update(w.sum, castagnoli, w.scratch)
	if w.rest == nil && len(w.first)+len(w.scratch) <= pieceBytes {
		w.first = append(w.first, w.scratch...)
		return
	}

	if w.rest == nil {
		w.rest = bufio.NewWriterSize(io.NewOffsetWriter(w.to, int64(len(w.first))), pieceBytes)
	}
	_, _ = w.rest.Write(w.scratch) // Flush returns the error.
}

// Finish completes the file.
func (w *SnapshotWriter) Finish() error {
	if w.rest != nil {
		if err := w.rest.Flush(); err != nil {
			return err
		}
	}

	// The checksum begins with the count, which was not known. For inputs of one length, crc(a^b) is crc(a)^crc(b)^crc(zeroes).
	count := uint32(w.size / snapshotEntry)
	binary.BigEndian.PutUint32(w.first[2:], w.sum^checksumOfCount(count, w.size)^checksumOfCount(0, w.size))
	binary.BigEndian.PutUint32(w.first[6:], count)
	_, err := w.to.WriteAt(w.first, 0)
	return err
}

// checksumOfCount returns the checksum of a count that so many zeroes follow.
func checksumOfCount(count uint32, zeroes int64) uint32 {
	sum := crc32.Checksum(binary.BigEndian.AppendUint32(nil, count), castagnoli)
	for block := make([]byte, min(zeroes, 4096)); zeroes > 0; zeroes -= int64(len(block)) {
		sum = crc32.Update(sum, castagnoli, block[:min(zeroes, int64(len(block)))])
	}
	return sum
}
