// SPDX-License-Identifier: Apache-2.0

package task

import (
	"fmt"
	"slices"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/streams/internal/merge"
)

func TestBusyWritersDoNotHoldUpANewerRecordForEver(t *testing.T) {
	const start, minute, year = 1 << 40, 60_000, 365 * 24 * 3_600_000
	for name, c := range map[string]struct {
		ahead, behind int64 // of writer 0 and of the others, compared with the clock
		maxIdle       int64
		backlog       bool // The others never catch up.
		released      bool
	}{
		"a record from the future": {ahead: year, released: true},
		"two slow clocks":          {behind: minute, released: true},
		"a backlog":                {behind: minute, backlog: true},
		"a record from the future with MaxTaskIdle": {ahead: year, maxIdle: 500, released: true},
		"MaxTaskIdle waits for delayed input":       {behind: minute, maxIdle: 500},
	} {
		r := openReader(t, 3, 1)
		r.config.MaxIdle = c.maxIdle
		r.add("r", 0, 0, start+c.ahead)
		end := int64(1)
		for now := int64(start); now < start+10_000; now += 100 {
			progress := merge.Progress{Clock: -1}
			if !c.backlog {
				progress.CaughtUp = &merge.Poll{At: now, Ends: map[merge.Partition]int64{{Topic: "r"}: end}}
			}
			r.Report(merge.Reports{{Topic: "r"}: {Writers: []merge.Progress{progress, progress, progress}, Fence: end}})
			r.add("r", 2, end, now-c.behind+2)
			r.add("r", 1, end+1, now-c.behind+1)
			end += 2
			assert.Must(r.Process(now, 100))
		}

		others := slices.DeleteFunc(slices.Clone(r.got), func(at string) bool { return at == fmt.Sprint(start+c.ahead) })
		assert.Equal(t, name+": released", len(others) < len(r.got), c.released)
		assert.Equal(t, name+": the others are processed in order", len(others) > 190 && slices.IsSorted(others), true)
	}
}
