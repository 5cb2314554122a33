// SPDX-License-Identifier: Apache-2.0

package replica

import "time"

// Throttle limits the replication of replicas that are not in sync yet, so that the
// network and the disks remain available to those that are. A follower leaves a throttled
// partition out of its fetches while it has copied more than the rate permits; a leader
// leaves the partition's records out of the answers while it has sent more. Other
// partitions are not affected.
//
// Neither function may block. Nil: no limit.
type Throttle struct {
	// Copy notes n bytes that this node has fetched of p, 0 to ask only, and
	// tells how long to fetch no more of it.
	Copy func(p *Partition, n int) time.Duration
	// Send notes n bytes of p that go to a replica, 0 to ask only, and tells
	// how long to send it none.
	Send func(p *Partition, to int32, n int) time.Duration
}

func (t *Throttle) copy(p *Partition, n int) time.Duration {
	if t.Copy == nil {
		return 0
	}
	return t.Copy(p, n)
}

func (t *Throttle) send(p *Partition, to int32, n int) time.Duration {
	if t.Send == nil {
		return 0
	}
	return t.Send(p, to, n)
}
