// SPDX-License-Identifier: Apache-2.0

package segment

import (
	"bytes"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

type readCountingFile struct {
	vfs.File
	reads int
}

func (f *readCountingFile) ReadAt(b []byte, position int64) (int, error) {
	f.reads++
	return f.File.ReadAt(b, position)
}

// With the longer interval, some batches lie across the end of what the walk has read.
func TestCopyBatchReadsASmallBatchOnce(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		interval  int
		mostReads int
	}{{150, 1}, {3 * hopBuffer, 4}} {
		w := begin(t, vfs.NewMem())
		config := w.config()
		config.IndexInterval = c.interval
		s := assert.Must(Create(config, dir, 100, ""))
		assert.NoError(t, w.append(t, s, 600))
		s.Retire()
		assert.NoError(t, s.Seal())
		h := assert.Must(s.File())

		var got []byte
		for i := range 2 * len(w.batches) {
			file := &readCountingFile{File: h}
			got = s.CopyBatch(file, int64(100+i), got)
			if want := w.batches[i/2]; !bytes.Equal(got, want) || file.reads > c.mostReads {
				t.Fatalf("%+v, offset %d: got %x in %d reads, want %x", c, 100+i, got, file.reads, want)
			}
		}
		h.Release()
	}
}
