// SPDX-License-Identifier: Apache-2.0

package batch

import (
	"bytes"
	"testing"
	"time"

	"gregor/internal/base/memory"
)

func TestSlotsFollowTheShare(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		share, size int64
		want        int
	}{{15 << 20, maxPooled, 1}, {60 << 20, maxPooled, 7}, {1 << 30, maxPooled, 64}, {15 << 20, largeBodyBytes, 1}, {1 << 30, largeBodyBytes, 8}} {
		if got := len(make(slotSet, 64).usable(c.share, c.size)); got != c.want {
			t.Errorf("a share of %d MiB has %d slots of %d MiB, want %d", c.share>>20, got, c.size>>20, c.want)
		}
	}
}

func TestSlotsBeyondTheShareAreBorrowed(t *testing.T) {
	t.Parallel()
	budget := memory.NewWithUsage(256<<20, func() int64 { return 0 })
	s := make(slotSet, 4) // The share has room for one.
	for range len(s) {
		s.lock(budget, maxPooled).bytes.Store(maxPooled)
	}
	if got := budget.Borrowed(memory.Decompression); got != 3*maxPooled {
		t.Errorf("four slots borrow %d bytes, want those of three", got)
	}

	for i := range s {
		s[i].release()
	}
	if got := budget.Borrowed(memory.Decompression); got != 0 {
		t.Errorf("%d bytes are borrowed at the end, want none", got)
	}
}

func TestWithBodyTakesTheSizeOfTheBody(t *testing.T) {
	t.Parallel()
	for _, codec := range codecs {
		for _, size := range []int{100, maxPooled + 1} {
			v := stamped(t, codec, func(b *Builder) { b.Append(now, nil, make([]byte, size)) }, now+1)
			want, err := v.Body(nil, 0)
			if err != nil {
				t.Fatal(err)
			}

			err = v.WithBody(func(body []byte) error {
				if !bytes.Equal(body, want) || cap(body) > 2*maxPooled {
					t.Errorf("%v: %d bytes in a buffer of %d, want the %d of Body in at most 8 MiB", codec, len(body), cap(body), len(want))
				}
				if codec != None && DecompressionBytes() < maxPooled {
					t.Errorf("%v: %d bytes are counted, want a slot", codec, DecompressionBytes())
				}
				return nil
			})
			if err != nil {
				t.Errorf("%v, %d bytes: %v, want no error", codec, size, err)
			}
		}
	}
}

// The test is not parallel, because it takes all slots of clients.
func TestStoredBatchesAreCheckedWhileClientsHoldAllSlots(t *testing.T) {
	var stored []View
	for _, size := range []int{100, maxPooled + 1} {
		stored = append(stored, stamped(t, LZ4, func(b *Builder) { b.Append(now, nil, make([]byte, size)) }, now+1))
	}
	for _, set := range []slotSet{slots, largeSlots} {
		for i := range set {
			set[i].mu.Lock()
			t.Cleanup(set[i].mu.Unlock)
		}
	}

	for _, v := range stored {
		checked := make(chan error, 1)
		go func() {
			_, err := v.CheckRecords()
			checked <- err
		}()
		select {
		case err := <-checked:
			if err != nil {
				t.Errorf("the check of %d bytes: %v, want no error", len(v), err)
			}
		case <-time.After(time.Minute):
			t.Fatalf("the check of %d bytes waits, want it to have a slot of its own", len(v))
		}
	}
}
