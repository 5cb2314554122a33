// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"slices"

	"gregor/internal/broker/meta"
)

func (w *world) checkChange(i int32, old, p *meta.Partition) {
	switch {
	case p.PartitionEpoch != old.PartitionEpoch+1:
		w.fatal("partition %d: partition epoch %d after %d", i, p.PartitionEpoch, old.PartitionEpoch)
	case p.LeaderEpoch < old.LeaderEpoch, p.Leader != old.Leader && p.LeaderEpoch != old.LeaderEpoch+1:
		w.fatal("partition %d: leader %d of epoch %d after %d of %d", i, p.Leader, p.LeaderEpoch, old.Leader, old.LeaderEpoch)
	}
	if p.Recovering && !old.Recovering {
		// The last known leader: only where nobody who holds all is known.
		if len(old.ISR) > 0 && len(old.ELR) > 0 {
			w.fatal("partition %d: unclean election with ISR %v and ELR %v", i, old.ISR, old.ELR)
		}
		w.parts[i].clean = false
	}
}

func (w *world) checkState(i int32, p *meta.Partition) {
	for _, list := range [][]int32{p.ISR, p.ELR, p.Adding, p.Removing} {
		for _, r := range list {
			if !p.HasReplica(r) {
				w.fatal("partition %d: %d is no replica", i, r)
			}
		}
	}
	for _, r := range p.ELR {
		if p.InSync(r) {
			w.fatal("partition %d: %d is in ISR and ELR", i, r)
		}
	}
	if p.Leader == meta.NoLeader {
		return
	}
	if !p.InSync(p.Leader) {
		w.fatal("partition %d: leader %d is not in the ISR", i, p.Leader)
	}
	sp := w.parts[i]
	if l, ok := sp.leaders[p.LeaderEpoch]; ok && l != p.Leader {
		w.fatal("partition %d: %d and %d lead in epoch %d", i, l, p.Leader, p.LeaderEpoch)
	}
	sp.leaders[p.LeaderEpoch] = p.Leader
}

// checkEligible: every member of the ISR and ELR has all acknowledged records.
func (w *world) checkEligible() {
	for i, p := range w.img.Topic("t").Partitions() {
		sp := w.parts[i]
		if !sp.clean {
			continue
		}
		for _, r := range slices.Concat(p.ISR, p.ELR) {
			b := w.broker(r)
			if b.wiped || b.tails[i] {
				continue // the controller is not told yet
			}
			if lacking := b.lacks(i, sp.acked); lacking >= 0 {
				w.fatal("partition %d: %d is eligible (isr %v elr %v) but not record %d", i, r, p.ISR, p.ELR, lacking)
			}
		}
	}
}

func (b *simBroker) lacks(p int32, acked []int32) int32 {
	have := map[int32]bool{}
	for _, e := range b.log(p).entries {
		have[e.id] = true
	}
	for _, id := range acked {
		if !have[id] {
			return id
		}
	}
	return -1
}
