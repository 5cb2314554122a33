// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"gregor/internal/testing/assert"
)

// splitFile has only the bytes below from on the disk.
type splitFile struct {
	memFile
	content []byte
	from    int64
	prefix  *os.File
}

func (f splitFile) InMemoryFrom() int64       { return f.from }
func (f splitFile) PrefixFd() (uintptr, bool) { return f.prefix.Fd(), true }

func (f splitFile) AppendMemory(parts [][]byte, from, upTo int64) [][]byte {
	return slices.AppendSeq(parts, slices.Chunk(f.content[max(from, f.from):upTo], 50_000))
}

func TestPartsThatEndInMemory(t *testing.T) {
	t.Parallel()
	const inFile, size = 100_000, 1 << 20
	content := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	path := filepath.Join(t.TempDir(), "prefix")
	assert.NoError(t, os.WriteFile(path, content[:inFile], 0o600))
	prefix := assert.Must(os.Open(path))
	t.Cleanup(func() { _ = prefix.Close() })

	e := newEcho()
	e.file = splitFile{memFile: memFile{bytes.NewReader(content)}, content: content, from: inFile, prefix: prefix}
	_, addr := start(t, Config{Handler: e})
	c := dial(t, addr)
	for _, r := range [][2]uint32{{0, size}, {5, inFile}, {inFile - 9, 200_000}, {inFile - 9, inFile + 9}, {inFile + 1, size - 1}} {
		send(t, c, frame(3, 0, 1, binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, r[0]), r[1]-r[0])))
		if _, got := receive(t, c); string(got) != "before"+string(content[r[0]:r[1]])+"after" {
			t.Errorf("the response for %v has other bytes than the file", r)
		}
	}
}
