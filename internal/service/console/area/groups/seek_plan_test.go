// SPDX-License-Identifier: Apache-2.0

package groups

import "testing"

func TestTotalsOfASeekCountRecordsThatExist(t *testing.T) {
	const none = -1
	for _, c := range []struct {
		old, to int64
		want    string
	}{
		{50, 20, "30 records again and skip 0."},
		{50, 100, "0 records again and skip 50."},
		{9000, 20, "80 records again and skip 0."},
		{9000, 100, "0 records again and skip 0."},
		{5, 100, "0 records again and skip 80."},
		{none, 20, "0 records again and skip 0. It will also read 80 records in 1 partition without an offset."},
		{none, 100, "0 records again and skip 80."},
		{none, 90, "0 records again and skip 70. It will also read 10 records in 1 partition without an offset."},
	} {
		s, committed := seek{Topic: "t", Start: 20, To: c.to, End: 100}, Offsets{}
		if c.old != none {
			committed[s.at()] = c.old
		}
		if got, want := describeSeeks("g", committed, []seek{s}).Summary, "The group will read "+c.want; got != want {
			t.Errorf("from %d to %d: got %q, want %q", c.old, c.to, got, want)
		}
	}
}
