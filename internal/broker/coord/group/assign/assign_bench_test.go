// SPDX-License-Identifier: Apache-2.0

package assign

import (
	"fmt"
	"testing"
)

// largeGroup has topics with 100 partitions each. If overlapping is set, each member leaves out one
// of them.
func largeGroup(assignor string, members, partitions int, overlapping bool) (Spec, TopicView) {
	view := make(TopicView, partitions/100)
	var names []string
	for i := range view {
		view[i] = Topic{ID: [16]byte{byte(i >> 8), byte(i)}, Name: topicName(i), Partitions: 100}
		names = append(names, view[i].Name)
	}
	spec := Spec{Assignor: assignor}
	for m := range members {
		topics := names
		if overlapping {
			out := m % len(names)
			topics = append(append([]string(nil), names[:out]...), names[out+1:]...)
		}
		spec.Members = append(spec.Members, Member{ID: fmt.Sprintf("m%06d", m), Topics: topics})
	}
	return spec, view
}

func BenchmarkAssign(b *testing.B) {
	for _, size := range []struct{ members, partitions int }{{1_000, 10_000}, {10_000, 100_000}} {
		for _, c := range []struct {
			name, assignor string
			overlapping    bool
		}{{"range", Range, false}, {"uniform", Uniform, false}, {"overlapping", Uniform, true}} {
			spec, view := largeGroup(c.assignor, size.members, size.partitions, c.overlapping)
			b.Run(fmt.Sprintf("%s/%dx%d/new", c.name, size.members, size.partitions), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					Assign(spec, view)
				}
			})
			for m, target := range Assign(spec, view) {
				spec.Members[m].Target = target
			}
			spec.Members = spec.Members[1:]
			b.Run(fmt.Sprintf("%s/%dx%d/left", c.name, size.members, size.partitions), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					Assign(spec, view)
				}
			})
		}
	}
}

func BenchmarkHash(b *testing.B) {
	_, view := largeGroup(Uniform, 0, 10_000, false)
	for i := range view {
		for range view[i].Partitions {
			view[i].Racks = append(view[i].Racks, []string{"rack-b", "rack-c", "rack-a"})
		}
	}
	b.ReportAllocs()
	for b.Loop() {
		view.Hash()
	}
}
