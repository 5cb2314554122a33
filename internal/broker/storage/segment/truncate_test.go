// SPDX-License-Identifier: Apache-2.0

package segment

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
)

// onRead calls a function after a number of reads.
type onRead struct {
	vfs.File
	reads int
	call  func()
}

func (f *onRead) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p, off)
	f.reads--
	if f.reads == 0 {
		f.call()
	}
	return n, err
}

// TestTruncatedDuringARead: if a segment is truncated while it is read, later reads do not use
// the positions of batches that this read has found.
func TestTruncatedDuringARead(t *testing.T) {
	t.Parallel()
	for reads := 1; ; reads++ {
		w := begin(t, vfs.NewMem())
		s, err := Create(w.config(), dir, 100, "")
		if err == nil {
			err = w.append(t, s, 4)
		}
		if err != nil {
			t.Fatal(err)
		}
		h, err := s.File()
		if err != nil {
			t.Fatal(err)
		}
		size := int64(len(w.batches[0]))
		f := &onRead{File: h, reads: reads, call: func() {
			if _, _, err := s.Truncate(102); err != nil {
				t.Fatal(err)
			}
			long := made(t, 102) // of four offsets, and as large as one of two
			long[26] = 3
			long.UpdateCRC()
			if err := s.Append(h, long, []batch.View{long}, Ahead{}); err != nil {
				t.Fatal(err)
			}
			if err := w.append(t, s, 2); err != nil {
				t.Fatal(err)
			}
		}}
		if _, err = s.Find(f, 101, 108, 2*size+1, false, TrustRecent); err != nil {
			t.Fatal(err)
		}
		if f.reads > 0 {
			return
		}
		for _, from := range []int64{102, 103, 104, 105} {
			if r, err := s.Find(h, from, 110, 1<<20, true, TrustRecent); err != nil || r.Pos != size {
				t.Errorf("truncated after read %d, from offset %d: %+v, %v", reads, from, r, err)
			}
		}
		h.Release()
	}
}
