// SPDX-License-Identifier: Apache-2.0

package segment

import (
	"errors"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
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

func TestReadAfterATruncationIntoAMissingEnd(t *testing.T) {
	t.Parallel()
	w := begin(t, vfs.NewMem())
	s := assert.Must(Create(w.config(), dir, 100, ""))
	assert.NoError(t, w.append(t, s, 1))
	assert.NoError(t, s.NoteMissing(120))
	_, _, err := s.Truncate(110)
	assert.NoError(t, err)
	assert.NoError(t, w.append(t, s, 2))
	h := assert.Must(s.File())
	defer h.Release()

	for from, next := range map[int64]int64{100: 102, 110: 114, 111: 114, 112: 114} {
		r := assert.Must(s.Find(h, from, 114, 1<<20, true, TrustRecent))
		if r.N == 0 || r.Next != next {
			t.Errorf("from offset %d: %+v, want batches up to offset %d", from, r, next)
		}
	}
	assert.Equal(t, "the end of a read up to the hole's end", assert.Must(s.Find(h, 100, 110, 1<<20, true, TrustRecent)).Next, 102)
	for _, from := range []int64{102, 109} {
		_, err := s.Find(h, from, 114, 1<<20, true, TrustRecent)
		if hole, ok := errors.AsType[*Damage](err); !ok || hole.First != 102 || hole.Next != 110 {
			t.Errorf("from offset %d: %v, want the hole [102, 110)", from, err)
		}
	}
}
