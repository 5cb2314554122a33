// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"

	"gregor/internal/broker/meta"
)

// LeaveISR removes a broker's replicas from the ISR and the ELR at its own request: the log
// is damaged, or the disk is full or does not respond. Where it led, another leader is
// elected. A partition that no other replica could lead stays as it is, because a damaged
// log still serves its undamaged records. Requests for another leader epoch are ignored.
func LeaveISR(img *meta.Image, broker int32, epoch int64, asked []PartitionAtEpoch, env Env) ([]meta.Record, error) {
	if err := checkBrokerEpoch(img, broker, epoch); err != nil {
		return nil, err
	}
	s := &partitionChange{img: img, env: &env, in: img.Broker(broker), lost: func(_ meta.UUID, _, id int32) Loss {
		if id == broker {
			return LostEnd
		}
		return LostNothing
	}}
	var records []meta.Record
	for i, a := range asked {
		t := img.TopicByID(a.Topic)
		if t == nil || slices.Contains(asked[:i], a) {
			continue
		}
		p := t.Partition(a.Partition)
		if p == nil || p.LeaderEpoch != a.Epoch || !slices.Contains(slices.Concat(p.ISR, p.ELR, p.Candidates), broker) {
			continue
		}
		mayTakeOver := func(r int32) bool { return r != broker && s.mayServe(t, a.Partition, p, r) && s.recentlyHeard(r) }
		if !slices.ContainsFunc(p.ISR, mayTakeOver) {
			continue
		}
		if next, changed := s.decide(t, a.Partition, p, *p, online); changed {
			records = append(records, meta.PartitionRecord{Topic: t.ID, Index: a.Partition, Partition: next})
		}
	}
	return records, nil
}
