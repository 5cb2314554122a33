// SPDX-License-Identifier: Apache-2.0

package segment

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

// A truncation into the missing end of a segment must not make the log forget the records that are still to be fetched.
func TestMissingEndOutlivesTruncation(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ at, end int64 }{{108, 108}, {107, 107}, {104, 104}, {102, 102}} {
		w := begin(t, vfs.NewMem())
		s, err := Create(w.config(), dir, 100, "")
		if err != nil {
			t.Fatal(err)
		}
		if err := w.append(t, s, 2); err != nil {
			t.Fatal(err)
		}
		assert.NoError(t, s.NoteMissing(108)) // [104, 108) is missing
		if err := s.ForgetHoles(c.at); err != nil {
			t.Fatal(err)
		}
		if _, end, err := s.Truncate(c.at); err != nil || end != c.end {
			t.Errorf("truncated at %d: ends at %d, %v", c.at, end, err)
		}
		holes := s.Holes()
		switch {
		case c.at <= 104 && len(holes) > 0:
			t.Errorf("truncated at %d: %+v is left", c.at, holes[0])
		case c.at > 104 && (len(holes) != 1 || holes[0].First != 104 || holes[0].Next != c.at):
			t.Errorf("truncated at %d: %+v", c.at, holes)
		}
	}
}
