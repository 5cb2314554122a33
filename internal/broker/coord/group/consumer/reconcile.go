// SPDX-License-Identifier: Apache-2.0

package consumer

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/apierror"
)

// reconciliation is what decides on the next assignment of one member.
type reconciliation struct {
	epoch      int32 // of the target
	target     Partitions
	subscribed func(topic meta.UUID) bool
	changed    bool                   // the member changed its subscription with this request
	free       func(p Partition) bool // no member has the partition, not even for revocation

	// owned is what the client says that it owns. Without reported it did not say anything.
	owned    Partitions
	reported bool
}

// reconcile moves a member towards the target. It returns m itself if nothing changes.
//
//	Stable, Unreleased   a newer target, or partitions that became free: next
//	Unrevoked            waits until the client no longer owns what it must give back, whatever
//	                     newer targets there are: then next
//
// A member gets partitions only after it has given back all others, so that its epoch always
// stands for one target.
//
// Source: CurrentAssignmentBuilder.java, Kafka 4.4.
func (r *reconciliation) reconcile(m *Member) (*Member, error) {
	switch m.State {
	case Stable:
		switch {
		case m.Epoch != r.epoch:
			return r.next(m, m.Epoch), nil
		case r.changed:
			return r.dropUnsubscribed(m), nil
		}
		return m, nil
	case Unrevoked:
		switch {
		case !r.owns(m.Revoking):
			return r.next(m, m.Epoch), nil
		case r.changed:
			return r.dropUnsubscribed(m), nil
		}
		return m, nil
	case Unreleased:
		return r.next(m, m.Epoch), nil
	}
	// A later release wrote the state.
	if !r.reported || len(r.owned) > 0 {
		return nil, apierror.New(kerr.FencedMemberEpoch, "The consumer group member is in a unknown state. "+
			"The member must abandon all its partitions and rejoin.")
	}
	return r.next(m, r.epoch), nil
}

// owns tells whether the client may still own one of the partitions.
func (r *reconciliation) owns(ps Partitions) bool {
	if !r.reported {
		return true
	}
	for _, p := range r.owned {
		if ps.has(p) {
			return true
		}
	}
	return false
}

// dropUnsubscribed takes away the partitions of topics to which the member no longer subscribes.
func (r *reconciliation) dropUnsubscribed(m *Member) *Member {
	keep, drop := m.Assigned.split(func(p Partition) bool { return r.subscribed(p.Topic) })
	if len(drop) == 0 {
		return m
	}
	next := *m
	next.moveTo(m.Epoch)
	next.Assigned = keep
	if revoking := m.Revoking.union(drop); r.owns(revoking) {
		next.State, next.Revoking = Unrevoked, revoking
	}
	return &next
}

// next computes the assignment that follows. epoch is the one of the member until it reaches the
// target.
func (r *reconciliation) next(m *Member, epoch int32) *Member {
	target, _ := r.target.split(func(p Partition) bool { return r.subscribed(p.Topic) })
	keep, revoke := m.Assigned.split(target.has)
	next := *m
	if len(revoke) > 0 && r.owns(revoke) {
		next.moveTo(epoch)
		next.State, next.Assigned, next.Revoking = Unrevoked, keep, revoke
		return &next
	}
	var add Partitions
	next.State = Stable
	for _, p := range target {
		switch {
		case keep.has(p):
		case r.free(p) || m.Revoking.has(p): // only one member has a partition at a time
			p.Epoch = r.epoch
			add = append(add, p)
		default:
			next.State = Unreleased
		}
	}
	next.moveTo(r.epoch)
	next.Assigned, next.Revoking = keep.union(add), nil
	return &next
}
