// SPDX-License-Identifier: Apache-2.0

package producer

import (
	"bytes"
	"testing"
	"time"

	"gregor/internal/base/steady"
)

// FuzzTimeline checks that a timeline is written as it was read, and that none of its offsets outlasts a truncation.
func FuzzTimeline(f *testing.F) {
	seed := Timeline{Expired: Mark{5, 100}, marks: []Mark{{10, 200}, {20, 300}}}
	f.Add(seed.AppendTo(nil), uint32(15), uint32(250))

	f.Fuzz(func(t *testing.T, content []byte, end, now uint32) {
		timeline, ok := ParseTimeline(content)
		if want := len(content) > 0 && len(content)%16 == 0; ok != want {
			t.Fatalf("%x is accepted: %t, want %t", content, ok, want)
		}
		if !ok {
			return
		}
		if got := timeline.AppendTo(nil); !bytes.Equal(got, content) {
			t.Fatalf("got %x, want %x", got, content)
		}

		timeline.Truncate(int64(end))
		for round := range int64(3) {
			timeline.Advance(int64(end), steady.At(time.UnixMilli(int64(now)+round*1000)), 1000)
			if timeline.Expired.Offset > int64(end) {
				t.Fatalf("%x expires the producers below %d, want at most %d", content, timeline.Expired.Offset, end)
			}
		}
	})
}
