// SPDX-License-Identifier: Apache-2.0

package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/consumer"
)

// recorded is a group whose state is changed only by replaying records: all kinds but the classic
// one. It exists twice, written and committed. Its Loaded returns neither records nor effects.
type recorded interface {
	Group
	// TopicsChanged is called when a topic for which Subscribes is true was created or deleted, or
	// has other partitions or replicas.
	TopicsChanged(now time.Time) coord.Result
	// Distrust is called before Loaded if records of the log are lost. The group must then compute a new target.
	Distrust()
	// Rebalances returns how many rebalances have ended since the last call.
	Rebalances() int64
	// CheckFetch checks whether the client may read the group's offsets.
	CheckFetch(req *kmsg.OffsetFetchRequestGroup) error
}

// changeBy is the change by a record of a group of the kind G. create makes an empty group, and
// apply applies the record to a group and tells whether that still exists.
func changeBy[G recorded](s *Shard, id string, tombstone bool, create func() G, apply func(G) bool) groupChange {
	var written Group // that the record changes
	return func(old Group, v View) Group {
		e := s.groups[id]
		g, ok := old.(G)
		switch {
		case v == Written && !ok && !tombstone:
			if g, ok = e.begun.(G); !ok {
				g = create()
			}
			e.begun = nil
		case v == Written && !ok, v == Committed && written == nil:
			return old
		case v == Committed && (!ok || e.shown != written):
			g = create()
			e.shown = written
		}
		if v == Written {
			written = g
		}
		if !apply(g) {
			return nil
		}
		return g
	}
}

// creates completes a decision whose records create a group. They are applied to g, whose timers
// have begun already.
func (s *Shard) creates(id string, g recorded, r coord.Result) coord.Result {
	e := s.entry(id)
	e.begun = g
	then := r.OnCommitted
	r.OnCommitted = func(now time.Time, written bool, err error) coord.Result {
		if !written {
			e.begun = nil
			s.removeIfUnused(e)
		}
		if then != nil {
			return then(now, written, err)
		}
		return coord.Result{}
	}
	return r
}

// decided completes the decision of a group that exists.
func (s *Shard) decided(e *entry, g recorded, r coord.Result) coord.Result {
	if c, ok := g.(*consumer.Group); ok {
		return s.consumerResult(e, c, r)
	}
	s.setTimer(e)
	s.stats.Rebalances += g.Rebalances()
	return e.watchSize(r)
}
