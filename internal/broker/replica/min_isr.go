// SPDX-License-Identifier: Apache-2.0

package replica

import "gregor/internal/broker/meta"

// The controller puts a replica into the ELR if the ISR is below min.insync.replicas, because the leader then commits nothing. So a
// leader must never combine a state with a lower minimum than the controller had for that state. It gets both in separate steps.
//
// For example, one delta raises the minimum from 1 to 2, and leaves the leader alone in the ISR. With the new state and the old
// minimum, the leader would commit records that the members of the ELR lack.
//
// So a higher minimum applies before the state of its delta, and a lower one only after that state.

// minISRAfter returns the min.insync.replicas that a hosted partition has after a delta.
func (t *Table) minISRAfter(d *meta.Delta, p *Partition, known map[string]int) int {
	if len(d.Configs)+len(d.Features) == 0 {
		return p.config.Load().MinISR
	}
	if _, ok := known[p.topic]; !ok {
		known[p.topic] = t.config.Topic(d.New, p.topic).MinISR
	}
	return known[p.topic]
}

// raiseMinISR comes before a state. It never lowers the minimum.
func (p *Partition) raiseMinISR(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.minISR = max(p.minISR, n)
	if p.leader != nil {
		p.leader.RaiseMinISR(n)
	}
}

// setMinISR comes after the state of the delta that has this minimum, and before configure.
func (p *Partition) setMinISR(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.minISR = n
}
