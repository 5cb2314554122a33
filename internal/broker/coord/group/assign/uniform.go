// SPDX-License-Identifier: Apache-2.0

package assign

// partition is a partition of a topic.
type partition struct{ topic, number int32 }

// assignEvenly assigns the partitions of a group whose members all subscribe to the same topics. The
// numbers of partitions of two members differ by one at most. Members keep what they had up to their
// share, and one that had the extra partition of an uneven division keeps that too.
func (g *group) assignEvenly() {
	members := len(g.members)
	if members == 0 || len(g.subscribed[0]) == 0 {
		return
	}
	total := 0
	for _, t := range g.subscribed[0] {
		total += len(g.topics[t].owner)
	}
	share, extra := total/members, total%members

	// Owners in the old target, to find the partitions that had none.
	kept := make([][]partition, members)
	for m := range members {
		g.owned(m, func(t, p int32) {
			if owner := &g.topics[t].owner[p]; *owner == nobody {
				*owner = int32(m)
				kept[m] = append(kept[m], partition{t, p})
			}
		})
	}
	var free []partition
	for _, t := range g.subscribed[0] {
		for p, owner := range g.topics[t].owner {
			if owner == nobody {
				free = append(free, partition{t, int32(p)})
			}
		}
	}

	missing := make([]int, members)
	for m, old := range kept {
		quota := share
		if extra > 0 {
			quota++
		}
		if len(old) > quota {
			free = append(free, old[quota:]...)
			old = old[:quota]
		}
		missing[m] = quota - len(old)
		switch {
		case extra == 0:
		case missing[m] > 0 && members-m > extra:
			missing[m]-- // enough members are left to take the extra partitions
		default:
			extra--
		}
	}
	for m, n := range missing {
		for _, p := range free[:n] {
			g.topics[p.topic].owner[p.number] = int32(m)
		}
		free = free[n:]
	}
}
