// SPDX-License-Identifier: Apache-2.0

package javahash

import (
	"slices"
	"testing"
)

func TestString(t *testing.T) {
	t.Parallel()
	for s, want := range map[string]int32{
		"": 0, "hello": 99162322, "polygenelubricants": -1 << 31, "é": 0xe9, "\xff": 0xfffd, "\U0001F600": 31*0xd83d + 0xde00,
	} {
		if got := String(s); got != want {
			t.Errorf("%q: got %d, want %d", s, got, want)
		}
	}
}

func TestOrderChangesWhenTheMapGrows(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ inserted, want []int32 }{
		{[]int32{17, 1, 16, 1<<16 | 3}, []int32{16, 17, 1, 1<<16 | 3}},
		{[]int32{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 16}, []int32{16, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}},
		{[]int32{16, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12}, []int32{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 16}},
	} {
		if got := Order(c.inserted, DefaultCapacity, func(n int32) int32 { return n }); !slices.Equal(got, c.want) {
			t.Errorf("%v: got %v, want %v", c.inserted, got, c.want)
		}
	}
}
