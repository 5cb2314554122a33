// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"

	"gregor/internal/broker/meta"
)

// LeaveReason is why a replica asks to leave the ISR. The numbers are those of the request. If several reasons apply, the broker
// sends the highest, which says the least for the log. A reason that the controller does not know counts as LeaveUnexplained.
type LeaveReason uint8

const (
	// LeaveUnexplained stands for a request without reasons. Any of the other reasons may apply.
	LeaveUnexplained LeaveReason = 0
	// LeaveDiskFull means that the log is intact and can be read, but takes no records.
	LeaveDiskFull LeaveReason = 1
	// LeaveDiskFailed means that the log was intact until its directory went offline. It may lack what it had not flushed.
	LeaveDiskFailed LeaveReason = 2
	// LeaveLogDamaged means that the log may lack flushed records: it is damaged or lost, or could not be opened.
	LeaveLogDamaged LeaveReason = 3
)

// loss returns what a replica that leaves for this reason counts as having lost. Only a topic with candidates can use a log that
// has everything that it has flushed, and may lack the rest (F1).
func (r LeaveReason) loss(hasCandidates bool) Loss {
	isIntact := r == LeaveDiskFull || r == LeaveDiskFailed
	if isIntact && hasCandidates {
		return LostUnflushed
	}
	return LostEnd
}

// LeavingReplica is a replica that asks to leave the ISR.
type LeavingReplica struct {
	PartitionAtEpoch
	Reason LeaveReason
}

// LeaveISR removes a broker's replicas from the ISR and the ELR at its own request. Where it led, another leader is
// elected. A partition that no other replica could lead stays as it is, because a damaged
// log still serves its undamaged records. Requests for another leader epoch are ignored.
//
// A replica on a full disk leaves only if min.insync.replicas members stay. Equal disks become full at the same moment, and each of
// their brokers then finds that the others are enough. Below the minimum the high watermark stands still, so a new leader could not
// tell consumers and trims where its partition ends.
//
// With gregor.flush.replicas=all-but-one, a replica on a full or failed disk leaves as a marked member does (F2 and F3). Shared
// storage fails for all replicas at once, and the last member could not lead alone after its restart.
func LeaveISR(img *meta.Image, broker int32, epoch int64, asked []LeavingReplica, env Env) ([]meta.Record, error) {
	if err := checkBrokerEpoch(img, broker, epoch); err != nil {
		return nil, err
	}
	var loss Loss // It is that of the replica that is being decided.
	s := &partitionChange{img: img, env: &env, in: img.Broker(broker), lost: func(_ meta.UUID, _, id int32) Loss {
		if id == broker {
			return loss
		}
		return LostNothing
	}}
	var records []meta.Record
	decided := make(map[PartitionAtEpoch]bool, len(asked))
	for _, a := range asked {
		t := img.TopicByID(a.Topic)
		if t == nil || decided[a.PartitionAtEpoch] {
			continue
		}
		decided[a.PartitionAtEpoch] = true
		p := t.Partition(a.Partition)
		if p == nil || p.LeaderEpoch != a.Epoch || !slices.Contains(slices.Concat(p.ISR, p.ELR, p.Candidates), broker) {
			continue
		}

		mustStay := 1
		if a.Reason == LeaveDiskFull {
			mustStay = s.minISR(t, p)
		}
		mayTakeOver := func(r int32) bool { return r != broker && s.mayServe(t, a.Partition, p, r) && s.recentlyHeard(r) }
		if countIf(p.ISR, mayTakeOver) < mustStay {
			continue
		}

		loss = a.Reason.loss(everAllButOne(img, t.Name))
		if next, changed := s.decide(t, a.Partition, p, *p, online); changed {
			records = append(records, meta.PartitionRecord{Topic: t.ID, Index: a.Partition, Partition: next})
		}
	}
	return records, nil
}
