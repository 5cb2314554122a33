// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

func noise(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

func contentOf(b *Buffer) []byte { return b.blocks[commitHeaderSize:][:b.entries] }

// commitWith returns a commit with a valid checksum, whatever its content is.
func commitWith(content string) *Buffer {
	b := &Buffer{blocks: vfs.Blocks(fileBytes), entries: len(content), sum: Checksum(0).Add([]byte(content))}
	copy(contentOf(b), content)
	return b
}

// storedCompressed has an entry of 100 times "b". It is of format version 8, and must never change.
const storedCompressed = "\x00" + "\xa0\xa2\xc4\x85" + "\x78" +
	"\x50\x03t-0\x00\x00\x00\x00\x00\x00\x00\x05\x00\x00\x00\x09\x00\x00\x00\x64b" + "\xfe\x01\x00" + "\x8a\x01\x00"

func TestAStoredCompressedCommitIsReplayed(t *testing.T) {
	mem := vfs.NewMem()
	j := create(t, mem, testPath)
	write(t, j, "a")
	assert.Must(j.Write(commitWith(storedCompressed)))
	write(t, j, "c")
	wantReplay(t, mem, testPath, "abc", "")
}

func TestDamageToACompressedCommitIsToldFromATornEnd(t *testing.T) {
	const lostOne = "1 of 2 commits are damaged"
	for _, c := range []struct {
		name         string
		at           int64
		want, damage string
	}{
		{"the mark of the first", commitHeaderSize, "b", lostOne},
		{"the size of the first", commitHeaderSize + compressedHeaderSize, "b", lostOne},
		{"the second block of the first", vfs.BlockSize, "b", lostOne},
		{"the second block of the last", 3 * vfs.BlockSize, "a", ""},
		{"the padding", 2*vfs.BlockSize - 1, "ab", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			mem := vfs.NewMem()
			j := create(t, mem, testPath)
			var out Buffer
			for _, first := range []string{"a", "b"} {
				commitOf(first + strings.Repeat("-", 2*vfs.BlockSize) + string(noise(vfs.BlockSize))).CompressInto(&out)
				assert.Equal(t, "the size of the commit", out.Size(), 2*vfs.BlockSize)
				assert.Must(j.Write(&out))
			}

			flip(t, mem, "commits.0", c.at)
			wantReplay(t, mem, testPath, c.want, c.damage)
		})
	}
}

func TestACompleteLastCommitThatCannotBeDecompressedIsDamage(t *testing.T) {
	header := storedCompressed[:compressedHeaderSize]
	for _, c := range []struct{ content, reason string }{
		{"\x00", "s2: corrupt input"},
		{header, "s2: corrupt input"},
		{storedCompressed[:len(storedCompressed)-3], "s2: corrupt input"},
		{strings.Replace(storedCompressed, "t-0", "t-1", 1), "its entries have a wrong checksum"},
		{header + string(binary.AppendUvarint(nil, MaxCommitBytes+1)), "it claims 8388609 bytes, and the limit is 8388608"},
	} {
		mem := vfs.NewMem()
		j := create(t, mem, testPath)
		assert.Must(j.Write(commitWith(storedCompressed)))
		assert.Must(j.Write(commitWith(c.content)))
		wantReplay(t, mem, testPath, "b", "commit 2 cannot be decompressed: "+c.reason)
	}
}

func TestWhatIsCompressedCanBeDecompressed(t *testing.T) {
	const largest = MaxCommitBytes - commitHeaderSize - entryHeaderSize - len("t-0")
	var out Buffer
	for _, c := range []struct {
		noise, zeroes int
		shrinks       bool
	}{
		{0, 1000, true}, {1000, 0, false}, {0, firstBufferSize - 50, true}, {90_000, 10_000, false}, {80_000, 20_000, true},
		{largest, 0, false}, {0, largest, true}, {0, largest + 1, false},
	} {
		var b Buffer
		records := append(make([]byte, c.zeroes), noise(c.noise)...)
		b.Add(Entry{Log: "t-0", Bytes: records}, Checksum(0).Add(records), 2*MaxCommitBytes)
		if got := b.CompressInto(&out); got != c.shrinks {
			t.Fatalf("%+v: compressed is %v", c, got)
		}
		if c.shrinks && !bytes.Equal(assert.Must(decompress(nil, contentOf(&out))), contentOf(&b)) {
			t.Errorf("%+v: the entries have changed", c)
		}
		runtime.KeepAlive(b.mapping)
	}
	runtime.KeepAlive(out.mapping)
}

func TestAnEntryCannotImitateACompressedCommit(t *testing.T) {
	var b Buffer
	assert.Equal(t, "an entry without a log is added", b.Add(Entry{}, 0, fileBytes), false)
}

func FuzzDecompress(f *testing.F) {
	f.Add([]byte(storedCompressed))
	f.Fuzz(func(t *testing.T, content []byte) {
		entries, err := decompress(nil, content)
		if len(entries) > MaxCommitBytes || (err != nil && entries != nil) {
			t.Fatalf("got %d bytes and the error %v", len(entries), err)
		}
	})
}
