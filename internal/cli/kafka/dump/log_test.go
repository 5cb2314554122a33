// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"slices"
	"strings"
	"testing"

	"gregor/internal/protocol/batch"
)

func TestLogFindings(t *testing.T) {
	t.Parallel()
	const magicPosition = 16
	first := batchAt(t, 100, 10)
	oldFormat := slices.Clone(first)
	oldFormat[magicPosition] = 1
	for _, c := range []struct {
		name   string
		log    []byte
		ending string
	}{
		{"gap", slices.Concat(first, batchAt(t, 105, 20)), "Non-consecutive offsets in FILE\n  100 is followed by 105\n"},
		{"cut off", slices.Concat(first, first[:20]), "Found 20 invalid bytes at the end of " + segmentName + ".log\n"},
		{"old format", oldFormat, "error: FILE: batch at position 0 has magic 1: only format 2 is read"},
		{"commit", batch.EndTxnMarker(batch.Commit, 10, 7, 0, 3), " endTxnMarker: COMMIT coordinatorEpoch: 3\n"},
		{"abort", batch.EndTxnMarker(batch.Abort, 10, 7, 0, 3), " endTxnMarker: ABORT coordinatorEpoch: 3\n"},
	} {
		if got := dumped(t, Options{Records: true}, nil, ".log", c.log); !strings.HasSuffix(got, c.ending) {
			t.Errorf("%s: %q, want the ending %q", c.name, got, c.ending)
		}
	}
}
