// SPDX-License-Identifier: Apache-2.0

package assign

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// maxRounds limits the balancing of subscriptions that overlap, which may converge slowly. Kafka has
// the same limit.
const maxRounds = 16

// assignBalanced assigns the partitions of a group whose members subscribe to different topics.
// Members keep what they had. The other partitions go to the subscribers with the fewest, and then
// partitions move from subscribers with many to those with few, one topic after another.
func (g *group) assignBalanced() {
	b := balancer{load: make([]int32, len(g.members)), last: make([]int32, len(g.members))}
	for m := range g.members {
		g.owned(m, func(t, p int32) {
			if owner := &g.topics[t].owner[p]; *owner == nobody {
				*owner = int32(m)
				b.load[m]++
			}
		})
	}
	g.findSubscribers(g.all())
	order := g.byPartitionsPerSubscriber()
	for _, t := range order {
		b.assignFree(t)
	}
	order = slices.DeleteFunc(order, func(t *topic) bool { return len(t.subscribers) < 2 })
	unchanged := 0 // topics since the last one in which a partition moved
	for range maxRounds {
		for _, t := range order {
			if unchanged == len(order) {
				return
			}
			unchanged++
			if b.balance(t) {
				unchanged = 1
			}
		}
	}
}

// byPartitionsPerSubscriber returns the topics that have subscribers. The topics that burden their
// subscribers most come first, so that the others can even it out.
func (g *group) byPartitionsPerSubscriber() []*topic {
	var order []*topic
	for i := range g.topics {
		if t := &g.topics[i]; len(t.subscribers) > 0 {
			order = append(order, t)
		}
	}
	slices.SortFunc(order, func(a, b *topic) int {
		return cmp.Or(
			cmp.Compare(b.partitionsPerSubscriber(), a.partitionsPerSubscriber()),
			cmp.Compare(len(a.subscribers), len(b.subscribers)),
			compareSigned(a.id, b.id),
		)
	})
	return order
}

func (t *topic) partitionsPerSubscriber() float64 {
	return float64(len(t.owner)) / float64(len(t.subscribers))
}

// compareSigned compares ids as Kafka does: as two signed integers.
func compareSigned(a, b [16]byte) int {
	half := func(id []byte) int64 { return int64(binary.BigEndian.Uint64(id)) }
	return cmp.Or(cmp.Compare(half(a[:8]), half(b[:8])), cmp.Compare(half(a[8:]), half(b[8:])))
}

// balancer moves partitions of one topic after another.
type balancer struct {
	load []int32 // the number of partitions of each member, of all topics

	// The subscribers of the present topic, by load and number when they were sorted. The ranges
	// at both ends contain the members that had or reached the load of their level.
	order     []int32
	low, high level

	last  []int32 // the highest partition of the topic that each member can give away, or nobody
	lower []int32 // the next lower partition of the same owner, for each partition
	keys  []uint64
}

// level is a range of balancer.order. From the low one members are taken from start to end, from
// the high one from end to start. Then each has a partition more or less, so the level changes, and
// the range grows by the members that are on the new level.
type level struct {
	start, end int
	next       int
	load       int32
}

// sort sets order and empties both levels.
func (b *balancer) sort(subscribers []int32) {
	b.keys = b.keys[:0]
	for _, m := range subscribers {
		b.keys = append(b.keys, uint64(b.load[m])<<32|uint64(m))
	}
	slices.Sort(b.keys)
	b.order = b.order[:0]
	for _, k := range b.keys {
		b.order = append(b.order, int32(uint32(k)))
	}
	n := len(b.order)
	b.low = level{load: b.load[b.order[0]] - 1}
	b.high = level{start: n, end: n, next: n - 1, load: b.load[b.order[n-1]] + 1}
}

// least returns the member that is to get the next partition.
func (b *balancer) least() int32 {
	l := &b.low
	if l.next == l.end {
		l.load++
		for l.end < len(b.order) && b.load[b.order[l.end]] == l.load {
			l.end++
		}
		l.next = 0
	}
	l.next++
	return b.order[l.next-1]
}

// most returns the member that is to give away the next partition, or nobody. Members that have
// none of the topic are taken out of the high level.
func (b *balancer) most() int32 {
	h := &b.high
	for {
		if h.next < h.start {
			if h.start == h.end && h.start > 0 {
				h.load = b.load[b.order[h.start-1]]
			} else {
				h.load--
			}
			for h.start > 0 && b.load[b.order[h.start-1]] == h.load {
				h.start--
			}
			h.next = h.end - 1
		}
		if h.next < 0 {
			return nobody
		}
		m := b.order[h.next]
		if b.last[m] != nobody {
			h.next--
			return m
		}
		h.end--
		b.order[h.next], b.order[h.end] = b.order[h.end], m
		h.next--
	}
}

// assignFree assigns the partitions of a topic that have no owner.
func (b *balancer) assignFree(t *topic) {
	sorted := false
	for p, owner := range t.owner {
		if owner != nobody {
			continue
		}
		if !sorted {
			b.sort(t.subscribers)
			sorted = true
		}
		m := b.least()
		t.owner[p] = m
		b.load[m]++
	}
}

// balance moves partitions of a topic until the loads of its subscribers differ by one at most, or
// those with the highest load have no partition of it. It tells whether it moved any.
func (b *balancer) balance(t *topic) (moved bool) {
	least, most := b.load[t.subscribers[0]], b.load[t.subscribers[0]]
	for _, m := range t.subscribers {
		least, most = min(least, b.load[m]), max(most, b.load[m])
	}
	if most-least <= 1 {
		return false
	}
	b.sort(t.subscribers)
	for _, m := range t.subscribers {
		b.last[m] = nobody
	}
	b.lower = b.lower[:0]
	for p, m := range t.owner {
		b.lower = append(b.lower, b.last[m])
		b.last[m] = int32(p)
	}
	for {
		from := b.most()
		if from == nobody {
			return moved
		}
		to := b.least()
		if b.high.load-b.low.load <= 1 {
			return moved
		}
		p := b.last[from]
		b.last[from] = b.lower[p]
		t.owner[p] = to
		b.load[from]--
		b.load[to]++
		moved = true
	}
}
