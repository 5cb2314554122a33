// SPDX-License-Identifier: Apache-2.0

package cursor

import (
	"math"
	"slices"
	"testing"
	"time"
)

// FuzzOffsets checks that a cursor starts where its offset says, and gives an offset that starts there too.
func FuzzOffsets(f *testing.F) {
	f.Add(int64(3), int64(9), "4:5 7:7", int64(1714979289123))
	f.Add(int64(-1), int64(-1), "", int64(-1))
	f.Add(int64(0), int64(0), "", int64(1714979289123456789))
	f.Add(int64(0), int64(0), "", int64(-9223372036832400000))

	f.Fuzz(func(t *testing.T, complete, highest int64, gaps string, millis int64) {
		if ids, err := NewIDs(map[string]any{"incrementing": complete, "gregor.highest": highest, "gregor.gaps": gaps}); err == nil {
			again, err := NewIDs(ids.Offset())
			if err != nil || again.Complete() != complete || again.Highest != highest || !slices.Equal(again.Gaps, ids.Gaps) {
				t.Fatalf("%d, %d and the gaps %q come back as %+v, %v", complete, highest, gaps, again, err)
			}
		}

		times, err := NewTimestamps(map[string]any{"timestamp": millis, "incrementing": complete}, None, 1)
		if millis > math.MaxInt64/1000 && err != nil {
			return
		}
		want := time.UnixMilli(millis)
		if millis < math.MinInt64/1000 {
			want = time.UnixMicro(None)
		}
		if err != nil || !time.UnixMicro(times.Floor.Time).Equal(want) {
			t.Fatalf("the timestamp %d gives %+v, %v; want %v", millis, times, err, want)
		}
		if again, err := NewTimestamps(times.Offset(), None, 1); err != nil || again.Floor != times.Floor {
			t.Fatalf("%v comes back as %+v, %v", times.Floor, again, err)
		}
	})
}
