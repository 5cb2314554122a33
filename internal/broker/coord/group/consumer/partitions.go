// SPDX-License-Identifier: Apache-2.0

package consumer

import (
	"bytes"
	"cmp"
	"slices"

	"gregor/internal/broker/meta"
)

// Partition is a partition that a member has, or is to get.
type Partition struct {
	Topic meta.UUID
	Index int32
	// Epoch is the member epoch at which the member got the partition (KIP-1251); 0 in targets.
	Epoch int32
}

// Partitions is a set of partitions, in the order of topics and indexes. It is never changed, so
// that the written and the committed state share it.
type Partitions []Partition

func comparePartitions(a, b Partition) int {
	return cmp.Or(bytes.Compare(a.Topic[:], b.Topic[:]), cmp.Compare(a.Index, b.Index))
}

// sorted makes a set of partitions in any order.
func sorted(ps Partitions) Partitions {
	slices.SortFunc(ps, comparePartitions)
	return slices.CompactFunc(ps, func(a, b Partition) bool { return comparePartitions(a, b) == 0 })
}

// find returns the partition, with its epoch.
func (ps Partitions) find(p Partition) (Partition, bool) {
	i, ok := slices.BinarySearchFunc(ps, p, comparePartitions)
	if !ok {
		return Partition{}, false
	}
	return ps[i], true
}

func (ps Partitions) has(p Partition) bool { _, ok := ps.find(p); return ok }

// split returns the partitions for which keep returns true, and the others. If one of them is ps
// itself, nothing is copied.
func (ps Partitions) split(keep func(Partition) bool) (kept, others Partitions) {
	i := slices.IndexFunc(ps, func(p Partition) bool { return !keep(p) })
	if i < 0 {
		return ps, nil
	}
	kept = slices.Clip(ps[:i])
	for _, p := range ps[i:] {
		if keep(p) {
			kept = append(kept, p)
		} else {
			others = append(others, p)
		}
	}
	return kept, others
}

// union returns the partitions of both sets, with the epochs of ps.
func (ps Partitions) union(more Partitions) Partitions {
	if len(ps) == 0 {
		return more
	}
	if len(more) == 0 {
		return ps
	}
	all := slices.Concat(ps, more)
	slices.SortStableFunc(all, comparePartitions)
	return slices.CompactFunc(all, func(a, b Partition) bool { return comparePartitions(a, b) == 0 })
}

// at returns the partitions with another epoch.
func (ps Partitions) at(epoch int32) Partitions {
	all := slices.Clone(ps)
	for i := range all {
		all[i].Epoch = epoch
	}
	return all
}

// samePartitions compares two sets without their epochs.
func samePartitions(a, b Partitions) bool {
	return slices.EqualFunc(a, b, func(p, q Partition) bool { return comparePartitions(p, q) == 0 })
}

// byTopic calls fn for each topic of the set, with the indexes of its partitions.
func (ps Partitions) byTopic(fn func(topic meta.UUID, indexes []int32)) {
	for len(ps) > 0 {
		n := 1
		for n < len(ps) && ps[n].Topic == ps[0].Topic {
			n++
		}
		indexes := make([]int32, n)
		for i := range indexes {
			indexes[i] = ps[i].Index
		}
		fn(ps[0].Topic, indexes)
		ps = ps[n:]
	}
}
