// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func TestRetentionOvertakesARead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &tieredLog{t: t}
		l.openOn(vfs.NewMem())
		l.fill()
		// A read that has checked its offset waits while the log is being opened.
		l.opening.lock()
		l.filesOpen.Store(false)
		go func() {
			got, err := l.Read(0, l.End(), 1000, true)
			if !errors.As(err, &ErrOffsetOutOfRange{}) {
				t.Errorf("the read of offset 0 begins at %d, with error %v; want it to be out of range", got.First, err)
			}
		}()
		synctest.Wait()
		l.filesOpen.Store(true)
		l.deleteUploaded()
		l.opening.unlock()
		synctest.Wait()
	})
}

// A reader takes the offsets before the first batch of a read for compacted. So a batch that is too large for
// a read must not be passed over in favour of a smaller one in a later segment.
func TestAReadSkipsNoBatch(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	for _, compact := range []bool{false, true} {
		_, l := openOne(t, vfs.NewMem(), LogConfig{SegmentBytes: 4000, Compact: compact}.WithDefaults())
		var stored []batch.View
		for range 60 {
			v := testBatch(1+random.IntN(3), simNow, random.IntN(500))
			v.SetBaseOffset(l.End())
			if compact {
				v.SetBaseOffset(l.End() + random.Int64N(3))
			}
			assert.Must(l.Append(v, Append{Origin: Replication}))
			stored = append(stored, v)
		}

		for range 2000 {
			from, upTo, maxBytes, minOne := random.Int64N(l.End()), random.Int64N(2*l.End()), random.IntN(2000), random.IntN(4) == 0
			next := stored[slices.IndexFunc(stored, func(v batch.View) bool { return v.NextOffset() > from })]
			fits := next.NextOffset() <= upTo && (minOne || len(next) <= maxBytes)

			got := assert.Must(l.Read(from, upTo, maxBytes, minOne))
			what := fmt.Sprintf("Read(%d, %d, %d, %v)", from, upTo, maxBytes, minOne)
			if got.N > 0 != fits {
				t.Fatalf("%s has %d bytes from offset %d on, and the next batch has %d at %d", what, got.N, got.First, len(next), next.BaseOffset())
			}
			if fits {
				assert.Equal(t, "the first batch of "+what, contentOf(got)[:len(next)], []byte(next))
				got.Release()
			}
		}
	}
}
