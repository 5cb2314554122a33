// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// voterActivity is when a leader last got a message of another voter, for DescribeQuorum.
type voterActivity struct {
	last     time.Time // of a message
	caughtUp time.Time // when it last had all entries of the leader; zero: never
	// before is the leader's last index at the previous message, and beforeAt the time of
	// that. A voter that has this index now counts as caught up at that time, because new
	// entries may arrive all the time.
	before   uint64
	beforeAt time.Time
}

// recordActivity records a message of a voter, after Raft has processed it.
func (c *core) recordActivity(m *pb.Message, now time.Time) {
	if !c.leading {
		c.activity = nil
		return
	}
	if t := m.GetType(); t != pb.MsgAppResp && t != pb.MsgHeartbeatResp {
		return
	}
	from := m.GetFrom()
	c.rn.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		if id != from {
			return
		}
		h := c.activity[from]
		if h == nil {
			if c.activity == nil {
				c.activity = map[uint64]*voterActivity{}
			}
			h = &voterActivity{}
			c.activity[from] = h
		}
		last := c.st.lastIndex()
		switch {
		case p.Match >= last:
			h.caughtUp = now
		case !h.beforeAt.IsZero() && p.Match >= h.before:
			h.caughtUp = h.beforeAt
		}
		h.last, h.before, h.beforeAt = now, last, now
	})
}
