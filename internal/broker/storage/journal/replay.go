// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
)

// ErrNoHead means that neither copy of the head is valid, or that it belongs to another log directory.
var ErrNoHead = errors.New("the journal has no valid head")

// Replayed is what Replay has found.
type Replayed struct {
	// Commits is the number of valid live commits.
	Commits int
	// Next follows the last valid commit, live or retired.
	Next uint64
	// Damage describes what is missing. The last commit may be incomplete without damage, because it was never
	// acknowledged; damage to it cannot be told from that.
	Damage []string
}

// Replay calls apply with the entries of every valid live commit, also of those behind an invalid or
// unreadable one. Their order is arbitrary. The bytes of an entry are valid until apply returns.
func Replay(fsys vfs.FS, path string, directoryID [16]byte, apply func(Entry) error) (Replayed, error) {
	return ReplayFrom(fsys, path, directoryID, 0, apply)
}

// ReplayFrom is Replay, but takes the commits below first for retired, whatever the head says.
func ReplayFrom(fsys vfs.FS, path string, directoryID [16]byte, first uint64, apply func(Entry) error) (Replayed, error) {
	h, found, err := readHead(fsys, path)
	if err != nil {
		return Replayed{}, err
	}
	if !found || h.directoryID != directoryID {
		return Replayed{}, ErrNoHead
	}
	h.first = max(h.first, first)
	s := search{head: h, apply: apply, window: make([]byte, windowSize)}
	for i := range h.files {
		f, err := fsys.Open(filepath.Join(path, fileName(i)))
		if errors.Is(err, fs.ErrNotExist) {
			s.damage = append(s.damage, "the file "+fileName(i)+" is missing")
			continue
		}
		if err != nil {
			return Replayed{}, err
		}
		err = errors.Join(s.file(f), f.Close())
		if err != nil {
			return Replayed{}, err
		}
	}
	if s.commits > 0 {
		if all := s.last - h.first + 1; all > uint64(s.commits) {
			s.damage = append(s.damage, fmt.Sprintf("%d of %d commits are damaged", all-uint64(s.commits), all))
		}
	}
	return Replayed{Commits: s.commits, Next: max(h.first, s.last+1), Damage: s.damage}, nil
}

const windowSize = 256 << 10

// search looks for live commits at every block.
type search struct {
	head  head
	apply func(Entry) error

	window, commit []byte
	decompressed   []byte
	damage         []string
	commits        int
	last           uint64 // the highest sequence number that was found
}

func (s *search) file(f vfs.File) error {
	size, err := f.Size()
	if err != nil {
		return err
	}
	for from := int64(0); from < size; from += windowSize {
		window := s.window[:min(windowSize, size-from)]
		readBlocks(f, window, from)
		for at := 0; at+commitHeaderSize <= len(window); at += vfs.BlockSize {
			if err := s.block(f, parseCommitHeader(window[at:]), from+int64(at), size); err != nil {
				return err
			}
		}
	}
	return nil
}

// block applies the commit that begins at a position, if there is a valid live one.
func (s *search) block(f vfs.File, h commitHeader, at, fileSize int64) error {
	if h.salt != s.head.salt || h.sequence < s.head.first || at+h.size > fileSize {
		return nil
	}
	s.commit = slices.Grow(s.commit[:0], int(h.size))[:h.size]
	readBlocks(f, s.commit, at)
	if !h.matches(s.commit) {
		return nil
	}
	s.commits++
	s.last = max(s.last, h.sequence)

	entries := s.commit[commitHeaderSize:]
	if isCompressed(entries) {
		var err error
		if s.decompressed, err = decompress(s.decompressed, entries); err != nil {
			// The commit was written completely, so this is damage even in the last one.
			s.damage = append(s.damage, fmt.Sprintf("commit %d cannot be decompressed: %v", h.sequence, err))
		}
		entries = s.decompressed
	}
	for rest := entries; len(rest) > 0; {
		e, after, err := nextEntry(rest)
		if err != nil {
			return fmt.Errorf("%s at %d: %w", f.Name(), at, err)
		}
		if err := s.apply(e); err != nil {
			return err
		}
		rest = after
	}
	return nil
}

// readBlocks fills b. Blocks that cannot be read become zeroes, so that their commits count as damaged.
func readBlocks(f vfs.File, b []byte, at int64) {
	if n, _ := f.ReadAt(b, at); n == len(b) {
		return
	}
	for block := range slices.Chunk(b, vfs.BlockSize) {
		if n, _ := f.ReadAt(block, at); n < len(block) {
			clear(block)
		}
		at += vfs.BlockSize
	}
}
