// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math"
	"runtime"

	"gregor/internal/base/vfs"
)

// A commit is a header, entries, and zeroes up to the end of a block. The checksum covers what follows it.
//
//	0       8        12       16         24
//	+-------+--------+--------+----------+-----------+--------+
//	| salt  | crc32c | length | sequence | entries   | zeroes |
//	+-------+--------+--------+----------+-----------+--------+
//
// An entry:
//
//	0             1      1+n       9+n        13+n     17+n
//	+-------------+------+---------+----------+--------+-------+
//	| n (1 byte)  | log  | segment | position | length | bytes |
//	+-------------+------+---------+----------+--------+-------+
const (
	commitHeaderSize = 24
	entryHeaderSize  = 17
	firstBufferSize  = 64 << 10
)

// Entry says that a file of a log has these bytes at a position.
type Entry struct {
	Log      string // the name of its directory
	Segment  int64
	Position uint32
	Bytes    []byte
}

// Buffer collects the entries of one commit. Its memory grows as needed. The zero value is empty.
type Buffer struct {
	blocks []byte
	// mapping is not nil if blocks are mapped. They are unmapped when it is unreachable.
	mapping *[]byte
	entries int      // their size
	sum     Checksum // of the entries
}

func wholeBlocks(n int) int { return (n + vfs.BlockSize - 1) / vfs.BlockSize * vfs.BlockSize }

// Add copies an entry, unless the commit would then take more than limit bytes, a multiple of vfs.BlockSize.
// sum is the checksum of the entry's bytes. A wrong one can make the whole commit invalid.
func (b *Buffer) Add(e Entry, sum Checksum, limit int) bool {
	from := commitHeaderSize + b.entries
	upTo := from + entryHeaderSize + len(e.Log) + len(e.Bytes)
	if upTo > limit || e.Log == "" || len(e.Log) > math.MaxUint8 {
		return false
	}
	if upTo > len(b.blocks) {
		b.grow(upTo, limit)
	}
	out := b.blocks[:from]
	out = append(out, byte(len(e.Log)))
	out = append(out, e.Log...)
	out = binary.BigEndian.AppendUint64(out, uint64(e.Segment))
	out = binary.BigEndian.AppendUint32(out, e.Position)
	out = binary.BigEndian.AppendUint32(out, uint32(len(e.Bytes)))
	b.sum = b.sum.Add(out[from:]).AddSummed(e.Bytes, sum)
	out = append(out, e.Bytes...)
	b.entries = len(out) - commitHeaderSize
	return true
}

// grow makes room for size bytes. Large commits get huge pages, which a direct write passes to the disk in few parts.
// A mapping takes memory only where it has been used.
func (b *Buffer) grow(size, limit int) {
	old := *b
	b.blocks, b.mapping = allocate(size, limit)
	copy(b.blocks, old.blocks)
	runtime.KeepAlive(old.mapping)
}

func allocate(size, limit int) (blocks []byte, mapping *[]byte) {
	if size <= firstBufferSize {
		return vfs.Blocks(min(limit, firstBufferSize)), nil
	}

	mapped, unmap, err := vfs.MapMemory(limit)
	if err != nil {
		return vfs.Blocks(limit), nil
	}
	runtime.AddCleanup(&mapped, func(unmap func()) { unmap() }, unmap)
	return mapped, &mapped
}

// Size is the space that the commit takes in the journal.
func (b *Buffer) Size() int { return wholeBlocks(commitHeaderSize + b.entries) }

// End returns the place of the next entry, for a Span.
func (b *Buffer) End() int { return b.entries }

// Span is the entries that were added between two calls of Buffer.End.
type Span struct{ From, UpTo int }

// Remove takes entries out, and keeps the order of the others. The spans must ascend without overlaps.
// All other spans are invalid afterwards.
func (b *Buffer) Remove(spans []Span) {
	if len(spans) == 0 {
		return
	}

	entries := b.blocks[commitHeaderSize:][:b.entries]
	size, from := spans[0].From, spans[0].UpTo
	for _, s := range spans[1:] {
		size += copy(entries[size:], entries[from:s.From])
		from = s.UpTo
	}
	b.entries = size + copy(entries[size:], entries[from:])
	b.sum = Checksum(0).Add(entries[:b.entries])
}

// Reset removes the entries, and keeps the memory.
func (b *Buffer) Reset() {
	b.entries = 0
	b.sum = 0
}

// seal returns the blocks of a commit that has at least one entry.
func (b *Buffer) seal(salt, sequence uint64) []byte {
	end := commitHeaderSize + b.entries
	blocks := b.blocks[:b.Size()]
	clear(blocks[end:])
	binary.BigEndian.PutUint64(blocks, salt)
	binary.BigEndian.PutUint32(blocks[12:], uint32(b.entries))
	binary.BigEndian.PutUint64(blocks[16:], sequence)
	sum := Checksum(0).Add(blocks[12:commitHeaderSize]).AddSummed(blocks[commitHeaderSize:end], b.sum)
	binary.BigEndian.PutUint32(blocks[8:], uint32(sum))
	return blocks
}

// commitHeader is the beginning of a block that may begin a commit.
type commitHeader struct {
	salt, sequence uint64
	checksum       uint32
	size           int64 // of the header and the entries
}

func parseCommitHeader(b []byte) commitHeader {
	return commitHeader{
		salt:     binary.BigEndian.Uint64(b),
		checksum: binary.BigEndian.Uint32(b[8:]),
		size:     commitHeaderSize + int64(binary.BigEndian.Uint32(b[12:])),
		sequence: binary.BigEndian.Uint64(b[16:]),
	}
}

func (h commitHeader) matches(commit []byte) bool {
	return crc32.Checksum(commit[12:], castagnoli) == h.checksum
}

var errBadEntry = errors.New("a commit with a valid checksum has an incomplete entry")

// nextEntry returns the first entry of b, which points into b.
func nextEntry(b []byte) (e Entry, rest []byte, err error) {
	name := int(b[0])
	if len(b) < entryHeaderSize+name {
		return e, nil, errBadEntry
	}
	e.Log = string(b[1 : 1+name])
	e.Segment = int64(binary.BigEndian.Uint64(b[1+name:]))
	e.Position = binary.BigEndian.Uint32(b[9+name:])
	length := binary.BigEndian.Uint32(b[13+name:])
	b = b[entryHeaderSize+name:]
	if int64(length) > int64(len(b)) {
		return e, nil, errBadEntry
	}
	e.Bytes = b[:length]
	return e, b[length:], nil
}
