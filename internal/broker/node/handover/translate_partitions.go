// SPDX-License-Identifier: Apache-2.0

package handover

import (
	"maps"
	"slices"

	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
)

// This file decides which replica Kafka elects first.
//
// The followers truncate their logs to that of the first leader, so a leader with a new, empty disk erases its partition.
// Kafka notices such a disk only with eligible leader replicas (ELR, KIP-966): a broker stays in the ELR if the marker of
// a clean stop in each of its directories has the epoch of its last registration. So the snapshot registers the brokers,
// and the directories get matching markers. Kafka then elects the first member of the ELR that starts. Once the ELR is
// empty, it elects the last known leader, whatever that broker has.
//
// Kafka itself would leave all complete replicas in the ELR. But only the last leader has the records that it has
// acknowledged with acks=1 while the others were stopping, and another member of the ELR would discard them by starting
// first. So the last leader is the only member, and a second complete replica takes the place of the last known leader.
//
// Example: the brokers 1, 2 and 3 stop in that order, with min.insync.replicas=2. Kafka gets the ELR [3] and the last
// known leader 2. It elects 3 if that broker returns with its directories, and 2 if it returns without them.
// The price is that the partition waits for broker 3, and that Kafka forgets broker 2 between that election and its
// return to the ISR.

// eligibleLeaders is the feature that turns the ELR on.
const eligibleLeaders = "eligible.leader.replicas.version"

// stoppedEpoch is the epoch of every registration in the snapshot. It does not depend on the plan, because a node may have
// written an earlier plan. It differs from -1, which a broker without a marker reports.
const stoppedEpoch = 0

// registrations returns a record for each broker with replicas. Any other broker may be gone for good, and its
// registration would attract new replicas, and block upgrades of features.
func (e *examination) registrations() (records []meta.Record) {
	img := e.plan.image
	for _, id := range slices.Sorted(maps.Keys(maps.Collect(img.Hosts()))) {
		if b := img.Broker(id); b != nil { // checkNodes refuses the others.
			records = append(records, meta.BrokerRecord{Broker: meta.Broker{
				ID: id, Epoch: stoppedEpoch, Endpoints: b.Endpoints, Rack: b.Rack,
			}})
		}
	}
	return records
}

func (e *examination) translatePartition(r meta.PartitionRecord) meta.PartitionRecord {
	topic := e.plan.image.TopicByID(r.Topic)
	switch {
	case topic == nil: // It belongs to an unfinished change, which is refused.
		return r
	case len(r.Adding)+len(r.Removing) > 0:
		e.refusef("replicas of the topic %s are being moved: let Gregor finish the move", topic.Name)
	case len(completeReplicas(&r.Partition)) == 0 || r.Recovering:
		e.refusef("no replica of %s-%d is known to be complete: give it a leader first (docs/guide/disk-failures.md)", topic.Name, r.Index)
	}

	eligible, lastResort := e.candidates(topic, &r.Partition)
	r.Partition = meta.Partition{
		Replicas: r.Replicas, Leader: meta.NoLeader, ELR: eligible, LastELR: lastResort,
		LeaderEpoch: r.LeaderEpoch + 1, PartitionEpoch: r.PartitionEpoch + 1,
	}
	return r
}

// candidates returns Kafka's ELR, and its last known leader as a list of at most one replica.
func (e *examination) candidates(t *meta.Topic, p *meta.Partition) (eligible, lastResort []int32) {
	switch complete := completeReplicas(p); {
	case len(p.Replicas) == 1:
		return complete, complete
	case len(complete) <= 1:
		// Differs from Kafka, which would elect this replica even with an empty disk. Without a last known leader, the
		// partition stays offline instead, and the other replicas keep their records.
		return complete, nil
	case len(complete) > 2 && metaplan.EffectiveMinISR(e.plan.image, t, p) > 2:
		// Such a partition must survive two empty disks, and one last known leader covers only one.
		return complete, complete[:1]
	default:
		return complete[:1], complete[1:2]
	}
}

// completeReplicas returns the replicas with all committed records, beginning with the last leader.
func completeReplicas(p *meta.Partition) (ordered []int32) {
	// A marked member may have lost its unflushed end. The others have flushed theirs, because every node must stop cleanly.
	complete := slices.DeleteFunc(slices.Concat(p.ISR, p.ELR), func(id int32) bool { return slices.Contains(p.Marked, id) })
	for _, id := range slices.Concat([]int32{p.Leader}, p.LastELR, complete) {
		if slices.Contains(complete, id) && !slices.Contains(ordered, id) {
			ordered = append(ordered, id)
		}
	}
	return ordered
}

// noteElections names the topics whose records depend on one disk, or on the order in which the brokers start.
func (e *examination) noteElections() {
	img := e.plan.image
	if img.BrokerCount() <= 1 {
		return
	}
	if e.plan.lacksELR {
		e.notef("the plan has the format version 1, with which one empty disk can erase all replicas of a partition: " +
			"make a new plan, and write it on every node")
		return
	}

	onOneDisk, inAnyOrder := map[string]bool{}, map[string]bool{}
	for t := range img.Topics() {
		for _, p := range t.Partitions() {
			// With a minimum of one, a follower that runs now stops being eligible when it stops before its leader.
			willBeAlone := e.IsRunning && metaplan.EffectiveMinISR(img, t, p) == 1
			if eligible, _ := e.candidates(t, p); len(eligible) > 1 {
				inAnyOrder[t.Name] = true
			} else if len(completeReplicas(p)) == 1 || willBeAlone {
				onOneDisk[t.Name] = true
			}
		}
	}

	e.notef("start all brokers of Kafka together, because a partition waits for its last leader, " +
		"and then depends on that broker's disk until a second replica is in sync")
	if e.IsRunning { // checkLog knows the open transactions only after the stop.
		e.notef("end all transactions before Gregor stops, because an open one is refused then (docs/guide/handover.md)")
	}
	if len(onOneDisk) > 0 {
		e.notef("these topics can lose records if one disk fails before Kafka's replicas are in sync, because only one replica of a "+
			"partition is sure to be complete, as with min.insync.replicas=1: %s", listed(maps.Keys(onOneDisk)))
	}
	if len(inAnyOrder) > 0 {
		e.notef("these topics can lose their last records with acks=1 unless those producers stop before the brokers, because with "+
			"min.insync.replicas above 2 Kafka elects the complete replica that starts first: %s", listed(maps.Keys(inAnyOrder)))
	}
}
