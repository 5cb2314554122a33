// SPDX-License-Identifier: Apache-2.0

package epoch

import (
	"slices"
	"testing"
)

func TestInsert(t *testing.T) {
	t.Parallel()
	list := []Entry{{1, 10}, {4, 30}}
	for _, c := range []struct {
		epoch int32
		start int64
		want  []Entry // nil: it contradicts the other entries
	}{
		{0, 0, []Entry{{0, 0}, {1, 10}, {4, 30}}},
		{1, 5, []Entry{{1, 5}, {4, 30}}},
		{1, 20, list},
		{2, 20, []Entry{{1, 10}, {2, 20}, {4, 30}}},
		{4, 20, []Entry{{1, 10}, {4, 20}}},
		{3, 10, []Entry{{3, 10}, {4, 30}}},
		{5, 40, []Entry{{1, 10}, {4, 30}, {5, 40}}},
		{5, 20, nil}, {3, 40, nil}, {2, 5, nil},
	} {
		x := New(list)
		ok := x.Insert(c.epoch, c.start)
		want := c.want
		if want == nil {
			want = list
		}
		if got := x.Entries(); ok != (c.want != nil) || !slices.Equal(got, want) {
			t.Errorf("epoch %d at %d: %v, %v", c.epoch, c.start, ok, got)
		}
	}
}
