// SPDX-License-Identifier: Apache-2.0

package health

import (
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func TestVitalsOfKeyIndexes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, mode string
		self       int32
		complete   bool
		want       [3]int // incomplete, stalling, confirmed
	}{
		{"no index", "none", 1, false, [3]int{}},
		{"no replica", "conditional", 5, false, [3]int{}},
		{"an indexed leader", "indexed", 1, false, [3]int{1, 0, 0}},
		{"a conditional leader", "conditional", 1, false, [3]int{1, 1, 0}},
		{"a follower", "conditional", 2, false, [3]int{1, 0, 0}},
		{"a replica that stays", "indexed", 2, true, [3]int{0, 0, 1}},
		{"a replica that leaves", "indexed", 3, true, [3]int{}},
		{"a replica that is still copying", "indexed", 4, true, [3]int{}},
	} {
		p := meta.Partition{
			Replicas: []int32{1, 2, 3, 4}, Dirs: make([]meta.UUID, 4), ISR: []int32{1, 2, 3}, Removing: []int32{3}, Leader: 1,
		}
		img, _, err := meta.Empty().With([]meta.Record{
			meta.TopicRecord{Name: "t", ID: meta.UUID{1}}, meta.PartitionRecord{Topic: meta.UUID{1}, Partition: p},
			meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: "t"}, Key: config.TopicKeys, Value: &c.mode},
		})
		assert.NoError(t, err)

		var w indexWatch
		check := func(complete bool) [3]int {
			v := w.check(img, c.self, func(string, int32) bool { return complete })
			return [3]int{len(v.Incomplete), len(v.Stalling), len(v.Confirmed)}
		}
		check(false)
		check(true) // The time starts again.
		for range indexPatience / tick {
			assert.Equal(t, c.name+": stalling early", check(c.complete)[1], 0)
		}
		assert.Equal(t, c.name, check(c.complete), c.want)
	}
}
