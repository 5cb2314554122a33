// SPDX-License-Identifier: Apache-2.0

package assign

import (
	"cmp"
	"slices"
)

// assignRanges gives the subscribers of each topic ranges of its partitions, the first ones a longer
// range if the partitions cannot be divided evenly. Static members come first, in the order of
// their instance ids, because they keep these when they restart.
func (g *group) assignRanges() {
	order := g.all()
	slices.SortStableFunc(order, func(a, b int32) int {
		x, y := g.members[a].InstanceID, g.members[b].InstanceID
		if (x == "") != (y == "") {
			return cmp.Compare(y, x)
		}
		return cmp.Compare(x, y)
	})
	g.findSubscribers(order)
	for _, t := range g.topics {
		next := 0
		for i, m := range t.subscribers {
			length := len(t.owner) / len(t.subscribers)
			if i < len(t.owner)%len(t.subscribers) {
				length++
			}
			if length == 0 {
				break
			}
			for p := next; p < next+length; p++ {
				t.owner[p] = m
			}
			next += length
		}
	}
}
