// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"bytes"
	"testing"

	"gregor/internal/base/vfs"
)

// FuzzEntries checks that the entries which are read from any bytes make a valid commit with those bytes.
func FuzzEntries(f *testing.F) {
	const entry = "\x03t-0" + "\x00\x00\x00\x00\x00\x00\x00\x07" + "\x00\x00\x00\x09" + "\x00\x00\x00\x02" + "ab"
	f.Add([]byte(entry + entry))

	var b Buffer
	f.Fuzz(func(t *testing.T, content []byte) {
		b.Reset()
		rest := content
		for len(rest) > 0 {
			e, after, err := nextEntry(rest)
			if err != nil || !b.Add(e, Checksum(0).Add(e.Bytes), 4*vfs.BlockSize) {
				break
			}
			rest = after
		}
		want := content[:len(content)-len(rest)]
		if len(want) == 0 {
			return
		}

		commit := b.seal(1, 2)
		h := parseCommitHeader(commit)
		if got := commit[commitHeaderSize:h.size]; !bytes.Equal(got, want) || !h.matches(commit[:h.size]) {
			t.Fatalf("got the entries %x with %+v, want %x with a valid checksum", got, h, want)
		}
	})
}
