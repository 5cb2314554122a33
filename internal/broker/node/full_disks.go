// SPDX-License-Identifier: Apache-2.0

package node

import (
	"time"

	"gregor/internal/broker/membership"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/broker/replica"
	"gregor/internal/config"
)

// Records cannot be written to replicas in a directory that is full or offline. In-sync
// followers there would delay producers with acks=all for replica.lag.time.max.ms, and leaders
// refuse all records. So this broker requests their removal from the in-sync sets at once. A
// replica on a full disk fetches nothing until there is space; then it catches up and joins
// again.
//
// Differs from Kafka, which takes a full directory offline until the broker is restarted.

// replicasToRemove lists the replicas that are to leave the in-sync set. again says to call it
// again after a while, because more replicas may join the in-sync sets while a directory is
// full or offline.
func (h *replicaHost) replicasToRemove() (replicas []plan.LeavingReplica, again bool) {
	for _, d := range h.table.Dirs() {
		again = again || d.Full() || d.Err() != nil
	}
	if !again {
		return nil, false
	}
	img, self := h.image.Load(), h.live.Broker().NodeID
	topic, minISR := "", 0 // partitions are sorted by topic
	for _, p := range h.table.All() {
		log, at := p.Log(), img.Partition(p.Topic(), p.Index())
		if log == nil || at == nil || (!log.Dir().Full() && log.Dir().Err() == nil) {
			continue
		}
		if topic != p.Topic() {
			topic, minISR = p.Topic(), h.topicConfig(img, p.Topic()).MinISR
		}
		offline := log.Dir().Err() != nil
		if mayLeaveISR(at, self, minISR, offline) {
			replicas = append(replicas, plan.LeavingReplica{
				PartitionAtEpoch: plan.PartitionAtEpoch{Topic: p.ID(), Partition: p.Index(), Epoch: at.LeaderEpoch},
				Reason:           leaveReason(p.MayLackRecords(), offline),
			})
		}
	}
	return replicas, again
}

// leaveReason returns the reason of a replica whose directory is full or offline.
func leaveReason(damaged, offline bool) plan.LeaveReason {
	switch {
	case damaged:
		return plan.LeaveLogDamaged
	case offline:
		return plan.LeaveDiskFailed
	}
	return plan.LeaveDiskFull
}

// mayLeaveISR tells whether self asks to leave the in-sync set of p. On a full disk it does so only if
// the others are enough to commit without it. Otherwise it stays, as a replica with all records
// that may lead. The others may be asking at the same moment, so the controller counts again (plan.LeaveISR).
func mayLeaveISR(p *meta.Partition, self int32, minISR int, offline bool) bool {
	least := plan.CapMinISR(p, minISR)
	if offline {
		least = 1
	}
	return p.InSync(self) && len(p.ISR)-1 >= least
}

// pauseWhileFull pauses replication to a full disk for replicas that are not in sync. Otherwise
// one that has all records would join the in-sync set, and leave it again with the next record. A trim still
// reaches such a replica (replica/fetch_start.go).
func (h *replicaHost) pauseWhileFull(t replica.Throttle) replica.Throttle {
	paced := t.Copy
	t.Copy = func(p *replica.Partition, bytes int) time.Duration {
		if log := p.Log(); log != nil && log.Dir().Full() {
			at := h.image.Load().Partition(p.Topic(), p.Index())
			if at != nil && pausesOnFullDisk(p.Topic(), at, h.live.Broker().NodeID, p.Config().MinISR) {
				return membership.DiskCheckInterval
			}
		}
		return paced(p, bytes)
	}
	return t
}

// pausesOnFullDisk tells whether self fetches no records of p while its disk is full.
//
// Too few in-sync replicas remain if another one fails. Groups could then no longer commit, and so could not drain
// the topics whose retention waits for them.
// The logs of coordinators can grow into the reserve, so their replicas join again while they are needed.
func pausesOnFullDisk(topic string, p *meta.Partition, self int32, minISR int) bool {
	isNeeded := config.IsInternal(topic) && len(p.ISR) < plan.CapMinISR(p, minISR)
	return !p.InSync(self) && !isNeeded
}
