// SPDX-License-Identifier: Apache-2.0

package partition

import "slices"

// A new leader may know a lower high watermark than its predecessor has told clients. So it tells nobody where the partition
// ends until its high watermark has reached an offset that no earlier one can have exceeded. The leader's log end at the
// election is such an offset, and the followers usually reach it within a few fetches.
//
// A follower on a full disk never reaches it, and the trim that would free the disk needs the end of the partition. But every
// member of the ISR has every committed record, so the log end of any member is such an offset too. The leader uses that of a
// member that asks for the same records twice.
//
// For example, the disks become full when broker 1 has 110 records, broker 2 has 100 and broker 3 has 90. Broker 1 leaves the
// ISR, and broker 2 is elected. Broker 3 fetches from offset 90, cannot append, and fetches from 90 again. Broker 1 cannot have
// committed more than 90, so broker 2 answers with its high watermark of 90.
//
// Differs from Kafka, which always waits for the leader's log end (KIP-207), and takes a full directory offline.

// Inherited is an offset that the high watermarks of earlier leaders have not exceeded. It never rises.
func (l *Leader) Inherited() int64 { return l.inherited }

// lowerInherited is called before a fetch of p is applied.
func (l *Leader) lowerInherited(p *peer, at Position) {
	if p.end != Unknown && at.Incarnation != p.incarnation {
		p.mayHaveShrunk = true
	}
	if at.End != p.end || at.End >= l.inherited {
		return
	}

	hasAllCommitted := slices.Contains(l.state.ISR, p.id) && p.eligible() && !p.mayHaveShrunk && at.End >= l.hw
	if hasAllCommitted {
		l.inherited = at.End
	}
}
