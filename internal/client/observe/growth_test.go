// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A volume of 1 TB gets 1 MB a second.
func TestDiskGrowth(t *testing.T) {
	const hour = 3600
	for _, c := range []struct {
		name     string
		seconds  int64
		freed    func(second int64) int64 // in total
		min, max float64
	}{
		{"too early", 50, func(int64) int64 { return 0 }, Unknown, Unknown},
		{"steady", 2 * hour, func(int64) int64 { return 0 }, 1e6, 1e6},
		{"soon after a large deletion", hour + 70, func(s int64) int64 { return s / hour * 200e9 }, 1e6, 1e6},
		{"long after a small deletion", hour + 1300, func(s int64) int64 { return s / hour * 10e9 }, 1e6, 1e6},
		{"writes have ended", 2 * hour, func(s int64) int64 { return max(s-hour, 0) * 1e6 }, 0, 0},
		{"retention keeps up", hour + 290, func(s int64) int64 { return s / 300 * 300e6 }, 0, 0.35e6},
	} {
		b := &broker{freeSpace: map[string]freeSpace{}}
		for s := int64(0); s <= c.seconds; s += 2 {
			b.setDisks([]kmsg.DescribeLogDirsResponseDir{{TotalBytes: 1e12, UsableBytes: 300e9 - s*1e6 + c.freed(s)}}, time.Unix(s, 0))
		}
		if got := b.Growth[0]; got < c.min || got > c.max {
			t.Errorf("%s: got %v, want %v to %v", c.name, got, c.min, c.max)
		}
	}
}
