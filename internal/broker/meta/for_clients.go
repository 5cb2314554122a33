// SPDX-License-Identifier: Apache-2.0

package meta

import "gregor/internal/base/tree"

// AsFenced returns the same version of the metadata with a broker marked as fenced. It is for answers to clients, not for decisions.
func (i *Image) AsFenced(id int32) *Image {
	b := i.Broker(id)
	if b == nil || b.Fenced {
		return i
	}

	fenced, next := *b, *i
	fenced.Fenced = true
	next.brokers = tree.Put(i.brokers, &tree.Owner{}, id, &fenced)
	return &next
}

// Leadership is who leads a partition, as the controller tells a broker outside of the metadata log.
type Leadership struct {
	Topic       UUID    `json:"topic"`
	Partition   int32   `json:"partition"`
	Leader      int32   `json:"leader"`
	LeaderEpoch int32   `json:"leader_epoch"`
	ISR         []int32 `json:"isr"`
}

// WithSuccessors returns the same version of the metadata with other leaders in place of a broker. It skips the leaderships
// that are not newer than the broker's, and returns i itself if none is left. It is for answers to clients, not for decisions.
func (i *Image) WithSuccessors(broker int32, successors []Leadership) *Image {
	next, owner := i, &tree.Owner{}
	for _, s := range successors {
		t := next.TopicByID(s.Topic)
		if t == nil {
			continue
		}
		old := t.Partition(s.Partition)
		if old == nil || old.Leader != broker || s.LeaderEpoch <= old.LeaderEpoch || s.Leader == broker {
			continue
		}

		if next == i {
			next = new(*i)
		}
		own := t.own(owner)
		if own != t {
			next.topics = tree.Put(next.topics, owner, t.Name, own)
		}
		p := *old
		p.Leader, p.LeaderEpoch, p.ISR = s.Leader, s.LeaderEpoch, s.ISR
		own.set(owner, s.Partition, &p)
	}
	return next
}
