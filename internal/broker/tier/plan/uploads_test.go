// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

	"gregor/internal/broker/meta"
)

func TestDeletedValuesLeaveTheCopyOfACompactedLog(t *testing.T) {
	const day, copiedAt, small, large = 24 * 60 * 60 * 1000, 5000, 100, 1 << 30
	for name, c := range map[string]struct {
		segmentBytes, removedBytes, lag, age int64
		unfinished, whole                    bool
	}{
		"a deadline of a day, after a week":    {large, 50, day, 7 * day, false, true},
		"a deadline of a day, within the week": {large, 50, day, 7*day - 1, false, false},
		"a deadline of a month, after it":      {large, 50, 30 * day, 30 * day, false, true},
		"a deadline of a month, before it":     {large, 50, 30 * day, 29 * day, false, false},
		"no deadline":                          {large, 50, 0, 700 * day, false, false},
		"no deadline, and a small copy":        {small, 50, 0, 7 * day, false, true},
		"compaction has removed nothing":       {large, 0, day, 700 * day, false, false},
		"a point is being taken":               {large, 50, day, 7 * day, true, false},
	} {
		local := threeSegments()
		local.Segments[0].Bytes, local.CopiedAt = c.segmentBytes, copiedAt
		pointer := meta.Pointer{Start: 10, End: 30, Bytes: totalBytes(local.Segments[:2]) + c.removedBytes}
		policy := Policy{Backup: true, Compacted: true, CompactionLagMs: c.lag}
		if got := Uploads(policy, pointer, local, copiedAt+c.age, c.unfinished); got.Whole != c.whole {
			t.Errorf("%s: got %+v, want a whole copy: %t", name, got, c.whole)
		}

		local.CopiedAt = 0
		if Uploads(policy, pointer, local, copiedAt+c.age, c.unfinished).Whole {
			t.Errorf("%s: got a whole copy although the age of the stored copy is unknown", name)
		}
	}
}
