// SPDX-License-Identifier: Apache-2.0

package assign

import (
	"slices"
	"testing"
)

func TestMetadataHash(t *testing.T) {
	t.Parallel()
	view := func(change func(TopicView) TopicView) TopicView {
		v := TopicView{
			{ID: [16]byte{1}, Name: "a", Partitions: 2, Racks: [][]string{{"x", "y"}, {"y", "z"}}},
			{ID: [16]byte{2}, Name: "b", Partitions: 1},
		}
		return change(v)
	}
	// The hash is stored, so that it must stay the same in later releases.
	const want = 1084208691521988731
	for name, c := range map[string]struct {
		same   bool
		change func(TopicView) TopicView
	}{
		"nothing":          {true, func(v TopicView) TopicView { return v }},
		"order of topics":  {true, func(v TopicView) TopicView { slices.Reverse(v); return v }},
		"order of racks":   {true, func(v TopicView) TopicView { slices.Reverse(v[0].Racks[1]); return v }},
		"id":               {false, func(v TopicView) TopicView { v[0].ID[15] = 1; return v }},
		"name":             {false, func(v TopicView) TopicView { v[1].Name = "c"; return v }},
		"partitions":       {false, func(v TopicView) TopicView { v[1].Partitions = 2; return v }},
		"rack":             {false, func(v TopicView) TopicView { v[0].Racks[0][0] = "w"; return v }},
		"rack moved":       {false, func(v TopicView) TopicView { v[0].Racks = [][]string{{"x"}, {"y", "y", "z"}}; return v }},
		"racks in one":     {false, func(v TopicView) TopicView { v[0].Racks[0] = []string{"xy"}; return v }},
		"topic is missing": {false, func(v TopicView) TopicView { return v[:1] }},
	} {
		if got := view(c.change).Hash(); (got == want) != c.same {
			t.Errorf("%s: the hash is %d; without the change %d", name, got, int64(want))
		}
	}
	if got := (TopicView{}).Hash(); got != 0 {
		t.Errorf("no topics: the hash is %d", got)
	}
}

// Sorting the racks does not change the caller's.
func TestMetadataHashChangesNothing(t *testing.T) {
	t.Parallel()
	v := TopicView{{Name: "b", Partitions: 1, Racks: [][]string{{"y", "x"}}}, {Name: "a", Partitions: 1}}
	v.Hash()
	if v[0].Name != "b" || v[0].Racks[0][0] != "y" {
		t.Errorf("the topics are now %v", v)
	}
}
