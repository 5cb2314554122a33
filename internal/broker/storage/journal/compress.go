// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"

	"github.com/klauspost/compress/s2"
)

// A compressed commit has this in place of its entries:
//
//	0     1                       5
//	+-----+-----------------------+-----------------------------+
//	| 0   | crc32c of the entries | the entries as one S2 block |
//	+-----+-----------------------+-----------------------------+
//
// The commit's header and its checksum describe the stored bytes, so an incomplete write is
// recognised before anything is decompressed. No entry begins with 0, because every log has a name.
// A flag in the header would make a reader without compression skip the commit as incomplete. This way, it
// finds a valid commit with an invalid entry, and stops.
const (
	compressedMark       = 0
	compressedHeaderSize = 5

	// MaxCommitBytes bounds a commit before compression, and so the memory of a replay. It is part of the format.
	MaxCommitBytes = 8 << 20
)

// CompressInto replaces the content of out by the compressed form of b, to which no entry may be
// added. It returns false, and leaves out empty, unless that saves an eighth.
func (b *Buffer) CompressInto(out *Buffer) bool {
	defer runtime.KeepAlive(b.mapping)
	out.Reset()
	if b.entries == 0 || b.Size() > MaxCommitBytes {
		return false
	}

	if size := compressedSizeBound(b.entries); size > len(out.blocks) {
		out.grow(size, compressedSizeBound(MaxCommitBytes))
	}
	content := out.blocks[commitHeaderSize:]
	//nolint:staticcheck // The library prefers another codec, but S2 is part of the journal's format.
	size := compressedHeaderSize + len(s2.Encode(content[compressedHeaderSize:], b.blocks[commitHeaderSize:][:b.entries]))
	if size > b.entries-b.entries/8 {
		return false
	}

	content[0] = compressedMark
	binary.BigEndian.PutUint32(content[1:], uint32(b.sum))
	out.entries, out.sum = size, Checksum(0).Add(content[:size])
	return true
}

// compressedSizeBound is the memory with which S2 encodes in place.
func compressedSizeBound(entries int) int {
	return wholeBlocks(commitHeaderSize + compressedHeaderSize + s2.MaxEncodedLen(entries))
}

func isCompressed(content []byte) bool { return len(content) > 0 && content[0] == compressedMark }

// decompress returns the entries of a compressed commit, in the memory of reuse if they fit.
func decompress(reuse, content []byte) ([]byte, error) {
	if len(content) < compressedHeaderSize {
		return nil, s2.ErrCorrupt
	}
	block := content[compressedHeaderSize:]
	size, err := s2.DecodedLen(block)
	if err != nil {
		return nil, err
	}
	if size > MaxCommitBytes {
		return nil, fmt.Errorf("it claims %d bytes, and the limit is %d", size, MaxCommitBytes)
	}

	entries, err := s2.Decode(reuse, block)
	if err != nil {
		return nil, err
	}
	if Checksum(0).Add(entries) != Checksum(binary.BigEndian.Uint32(content[1:])) {
		return nil, errors.New("its entries have a wrong checksum")
	}
	return entries, nil
}
