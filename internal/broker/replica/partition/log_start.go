// SPDX-License-Identifier: Apache-2.0

package partition

import "slices"

// A deletion of records is acknowledged when every replica that could be elected has the new log start offset, and no
// other replica joins the in-sync set without it. So only an unclean election brings the records back.
//
// Differs from Kafka, which waits for live brokers only, and compares only log ends when a replica joins.

// RequireStart sets the log start offset that a replica needs to join the in-sync set.
func (l *Leader) RequireStart(start int64) { l.start = start }

// StartedIn is Started for a fetch that is about to be applied. It ignores one that Fetched will refuse.
func (l *Leader) StartedIn(r Replica, life Incarnation, start int64) {
	if p := l.peer(r); p != nil && !life.before(p.incarnation) {
		l.Started(r, start)
	}
}

func (l *Leader) hasStart(p *peer) bool { return max(p.start, 0) >= l.start }

func (l *Leader) deletionAwaits(p *peer, elr []Replica) bool {
	return p.broker != NoBroker || l.member(p.id) || slices.Contains(elr, p.id)
}
