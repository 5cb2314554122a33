// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"time"

	"gregor/internal/client"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
)

func (d dirView) facts() diagnose.Disk {
	return diagnose.Disk{Path: d.path, Failed: d.failed, Cordoned: d.cordoned, Total: d.total, Free: d.avail}
}

// causes returns those of brokers, disks, partitions and the quorum.
func (v *clusterView) causes(r *StatusReport, now time.Time) []diagnose.Cause {
	f := &diagnose.Facts{Quorum: v.quorum}
	for _, b := range v.Brokers {
		x := diagnose.Broker{ID: b.ID, Address: b.Address, Fenced: b.Fenced, Silent: v.unresponsive[b.ID] != nil}
		for _, d := range v.dirs[b.ID] {
			x.Disks = append(x.Disks, d.facts())
		}
		for _, p := range client.SortedPartitions(v.damage) {
			d := activity.Damage{Topic: p.Topic, Partition: p.Partition, Damaged: len(v.damage[p][b.ID].Damaged)}
			for _, lost := range v.damage[p][b.ID].Lost {
				d.Lost += lost[1] - lost[0]
			}
			x.Damage = append(x.Damage, d)
		}
		f.Brokers = append(f.Brokers, x)
	}
	for _, u := range r.Unhealthy {
		p := diagnose.Partition{Topic: u.Topic, Leader: u.Leader, OutOfSync: u.Replicas, BelowMinISR: u.State == belowMin}
		if u.Leader >= 0 {
			p.OutOfSync = diagnose.OutOfSync(u.Replicas, u.InSync,
				v.Moving[client.TopicPartition{Topic: u.Topic, Partition: u.Partition}].AddingReplicas)
		}
		f.Partitions = append(f.Partitions, p)
	}
	return diagnose.Causes(f, now)
}
