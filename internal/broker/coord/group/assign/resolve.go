// SPDX-License-Identifier: Apache-2.0

package assign

import (
	"bytes"
	"slices"
)

// group is a Spec in which members and topics are numbers: their places in the order of ids.
type group struct {
	members []Member
	topics  []topic
	// subscribed contains the topics of each member, ascending. Members with equal subscriptions
	// share the slice.
	subscribed  [][]int32
	homogeneous bool // all members subscribe to the same topics
}

type topic struct {
	id          [16]byte
	subscribers []int32 // set by findSubscribers
	owner       []int32 // the member of each partition, or nobody
}

const nobody = -1

// resolve looks up the topics of all members.
func resolve(members []Member, view TopicView) *group {
	g := &group{members: members, topics: make([]topic, len(view)), subscribed: make([][]int32, len(members)), homogeneous: true}

	sorted := make([]*Topic, len(view))
	partitions := 0
	for i := range view {
		sorted[i] = &view[i]
		partitions += int(view[i].Partitions)
	}
	slices.SortFunc(sorted, func(a, b *Topic) int { return bytes.Compare(a.ID[:], b.ID[:]) })

	byName := make(map[string]int32, len(view))
	owners := make([]int32, partitions)
	for i := range owners {
		owners[i] = nobody
	}
	for i, t := range sorted {
		byName[t.Name] = int32(i)
		g.topics[i] = topic{id: t.ID, owner: owners[:t.Partitions:t.Partitions]}
		owners = owners[t.Partitions:]
	}

	for m := range members {
		if m > 0 && equal(members[m].Topics, members[m-1].Topics) {
			g.subscribed[m] = g.subscribed[m-1]
			continue
		}

		list := make([]int32, 0, len(members[m].Topics))
		for _, name := range members[m].Topics {
			if t, ok := byName[name]; ok {
				list = append(list, t)
			}
		}
		slices.Sort(list)
		list = slices.Compact(list)

		if m > 0 && slices.Equal(list, g.subscribed[m-1]) {
			list = g.subscribed[m-1]
		} else if m > 0 {
			g.homogeneous = false
		}
		g.subscribed[m] = list
	}
	return g
}

// equal is slices.Equal, but does not read a slice that a and b share.
func equal(a, b []string) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0] || slices.Equal(a, b))
}

// all returns the numbers of all members.
func (g *group) all() []int32 {
	all := make([]int32, len(g.members))
	for m := range all {
		all[m] = int32(m)
	}
	return all
}

// findSubscribers sets the subscribers of all topics, in the order of members.
func (g *group) findSubscribers(members []int32) {
	if len(members) > 0 && g.homogeneous {
		for _, t := range g.subscribed[0] {
			g.topics[t].subscribers = members
		}
		return
	}
	counts, total := make([]int32, len(g.topics)), 0
	for _, topics := range g.subscribed {
		total += len(topics)
		for _, t := range topics {
			counts[t]++
		}
	}
	free := make([]int32, total)
	for t, n := range counts {
		g.topics[t].subscribers, free = free[:0:n], free[n:]
	}
	for _, m := range members {
		for _, t := range g.subscribed[m] {
			g.topics[t].subscribers = append(g.topics[t].subscribers, m)
		}
	}
}

// owned calls each for the partitions that member m had before and may keep, in ascending order.
func (g *group) owned(m int, each func(t, p int32)) {
	for _, old := range g.members[m].Target {
		t, ok := slices.BinarySearchFunc(g.topics, old.TopicID, func(t topic, id [16]byte) int { return bytes.Compare(t.id[:], id[:]) })
		if !ok {
			continue
		}
		if _, ok := slices.BinarySearch(g.subscribed[m], int32(t)); !ok {
			continue
		}
		for _, p := range old.Partitions {
			if p >= 0 && int(p) < len(g.topics[t].owner) {
				each(int32(t), p)
			}
		}
	}
}

// assignment collects what each member owns.
func (g *group) assignment() Assignment {
	topics := make([]int32, len(g.members)) // with partitions of the member
	partitions := make([]int32, len(g.members))
	last := make([]int32, len(g.members)) // the last topic of the member, counted from 1
	for t := range g.topics {
		for _, m := range g.topics[t].owner {
			if m == nobody {
				continue
			}
			partitions[m]++
			if last[m] != int32(t+1) {
				last[m] = int32(t + 1)
				topics[m]++
			}
		}
	}

	all := make(Assignment, len(g.members))
	free := make([][]int32, len(g.members))
	for m := range all {
		if topics[m] > 0 {
			all[m] = make([]Partitions, 0, topics[m])
			free[m] = make([]int32, 0, partitions[m])
		}
	}

	clear(last)
	for t := range g.topics {
		for p, m := range g.topics[t].owner {
			if m == nobody {
				continue
			}
			if last[m] != int32(t+1) {
				last[m] = int32(t + 1)
				all[m] = append(all[m], Partitions{TopicID: g.topics[t].id})
				free[m] = free[m][len(free[m]):]
			}
			free[m] = append(free[m], int32(p))
			all[m][len(all[m])-1].Partitions = free[m]
		}
	}
	return all
}
