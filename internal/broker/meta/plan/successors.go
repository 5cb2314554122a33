// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"

	"gregor/internal/broker/meta"
	"gregor/internal/diagnose/condition"
)

// A leader that gives way learns of its successor from the metadata log. If that log is on the stalled disk, the former
// leader would hold its clients' requests until the stall ends, and would tell other clients that it still leads. So the
// replies to its heartbeats name the leaders too. It uses them only to send clients away, never to lead or to follow.

// maxSuccessors bounds the size of a reply. The clients of further partitions wait until the disk answers or hangs.
const maxSuccessors = 4096

// Successors returns who leads the partitions with gregor.flush.replicas=all-but-one whose ISR the sender of a heartbeat has
// left. It returns nil unless the sender gives way, and has not applied all metadata.
func Successors(img *meta.Image, b HeartbeatRequest) (successors []meta.Leadership) {
	givesWay := func(c condition.Condition) bool { return c.HoldsUp(condition.Topic{Durable: true, AllButOne: true}) }
	if b.Vitals == nil || b.Applied >= img.Version() || !slices.ContainsFunc(b.Vitals.Conditions, givesWay) {
		return nil
	}

	for t, i := range img.Hosted(b.Broker) {
		p := t.Partition(i)
		if p.InSync(b.Broker) || p.Leader == meta.NoLeader || !img.Settings(meta.TopicResource, t.Name).IsAllButOne() {
			continue
		}
		successors = append(successors, meta.Leadership{
			Topic: t.ID, Partition: i, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, ISR: p.ISR,
		})
		if len(successors) == maxSuccessors {
			break
		}
	}
	return successors
}
