// SPDX-License-Identifier: Apache-2.0

package producer

import (
	"bytes"
	"errors"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// memoryFile is an io.WriterAt.
type memoryFile []byte

func (f *memoryFile) WriteAt(b []byte, at int64) (int, error) {
	*f = append(*f, make([]byte, max(int(at)+len(b)-len(*f), 0))...)
	return copy((*f)[at:], b), nil
}

func TestSnapshotInPiecesEqualsTheWholeOne(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	for _, producers := range []int{0, 1, pieceBytes / snapshotEntry, random.IntN(4 * pieceBytes / snapshotEntry)} {
		table := NewTable()
		for pid := range int64(producers) {
			e := newEntry()
			for range random.IntN(Retained + 1) {
				e.add(0, Meta{LastOffset: random.Int64N(1000)})
			}
			table.put(pid, e)
		}

		assert.Equal(t, "the estimate from the encoded table", BytesOfFull(bytes.NewReader(table.AppendFull(nil))), table.Bytes())
		for ofAll, want := range map[bool][]byte{false: table.AppendSnapshot(nil), true: table.AppendSnapshotOfAll(nil)} {
			var file memoryFile
			assert.NoError(t, table.WriteSnapshot(&file, ofAll))
			assert.Equal(t, "the file equals the snapshot", bytes.Equal(file, want), true)

			loaded := NewTable()
			assert.NoError(t, loaded.Load(file))
			assert.Equal(t, "loaded producers", loaded.Len(), producers)
			file[random.IntN(len(file))]++
			assert.Equal(t, "a changed byte makes it invalid", errors.Is(loaded.Load(file), ErrInvalidSnapshot), true)
		}
	}
}
