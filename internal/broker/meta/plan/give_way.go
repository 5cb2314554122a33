// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/diagnose/condition"
	"gregor/internal/protocol/internaltopic"
)

// Brokers that send heartbeats can still hold up their partitions. By their vitals:
//
//	G1  A replica on a disk that hangs leaves the ISR if a member with a better disk stays.
//	G2  A replica of a durable topic on a slow disk leaves if min.insync.replicas members with better disks stay.
//	    With gregor.flush.replicas=all-but-one, a disk counts as slow as soon as a stall blocks the appends.
//	G3  A leader that most replicas cannot reach, or too few for a commit, hands over to a member that more of them
//	    reach, if those are enough for a commit. It leaves the ISR if min.insync.replicas members stay. A member that
//	    lacks CPU time does not take over, because that may be why it has missed the leader's answers.
//	G4  A follower that cannot reach its leader leaves if min.insync.replicas members stay that can.
//	G5  A replica with such a condition joins only an ISR that is below the minimum, and is elected only if no other can be.
//	G6  A replica with gaps in its log is elected only if no other can be. If it leads, it hands over to a member that
//	    has some of the missing records, reports no gaps, and is fit to lead. It stays in the ISR.
//
// Each of these changes is also possible without vitals, so wrong vitals cannot lose a record.
//
// Differs from Kafka, where a follower leaves after replica.lag.time.max.ms, and a leader that sends heartbeats never does.

// followerSilence is when G4 applies. Brokers report a silence earlier, so that the reports of all followers
// have arrived by then if the leader is at fault.
const followerSilence = 9 * time.Second

// GiveWay applies G1 to G4, G6, and K2 of key_indexes.go. It returns at most limit records; more is true if there are further ones.
func GiveWay(img *meta.Image, limit int, env Env) (records []meta.Record, more bool) {
	impaired := env.Vitals.Impaired()
	if len(impaired) == 0 || !env.Vitals.Complete(img) {
		return nil, false
	}

	s := &partitionChange{img: img, env: &env}
	for t, i := range img.Hosted(impaired...) {
		next, changed := s.giveWay(t, i)
		if !changed {
			continue
		}
		if len(records) == limit {
			return records, true
		}
		records = append(records, meta.PartitionRecord{Topic: t.ID, Index: i, Partition: next})
	}
	return records, false
}

// giveWay applies the first rule that changes the partition.
func (s *partitionChange) giveWay(t *meta.Topic, index int32) (meta.Partition, bool) {
	p := t.Partition(index)
	inDoubt := func(r int32) bool { return !s.mayLead(p, r) || !s.recentlyHeard(r) }
	if p.Leader == meta.NoLeader || slices.ContainsFunc(p.ISR, inDoubt) {
		return *p, false // R1 and R4 come first.
	}

	target := *p
	if successor := s.betterConnected(t, p); successor != p.Leader {
		target.Leader = successor
		if len(p.ISR) > s.minISR(t, p) {
			target.ISR = without(p.ISR, func(r int32) bool { return r == p.Leader })
		}
		return s.decide(t, index, p, target, chosen)
	}

	if successor := s.moreComplete(t, index, p); successor != p.Leader {
		target.Leader = successor
		return s.decide(t, index, p, target, chosen)
	}

	if successor := s.betterIndexed(t, index, p); successor != p.Leader {
		target.Leader = successor
		return s.decide(t, index, p, target, chosen)
	}

	// One member leaves at a time, because each rule counts on those that stay.
	for _, member := range p.ISR {
		if s.leavesForDisk(t, p, member) || s.leavesForSilence(t, p, member) {
			target.ISR = without(p.ISR, func(r int32) bool { return r == member })
			return s.decide(t, index, p, target, online)
		}
	}
	return *p, false
}

// leavesForDisk applies G1 and G2.
func (s *partitionChange) leavesForDisk(t *meta.Topic, p *meta.Partition, member int32) bool {
	disk := s.diskCondition(t, p, member)
	if disk == nil {
		return false
	}

	better := countIf(p.ISR, func(r int32) bool {
		return r != member && s.vitals()[r].DiskDelay <= disk.Delay/SlowFactor &&
			(disk.Kind == condition.DiskHangs || s.diskCondition(t, p, r) == nil)
	})
	if disk.Kind == condition.DiskHangs {
		return better > 0
	}
	return better >= s.minISR(t, p)
}

// betterConnected returns the leader that G3 chooses, which is mostly the present one.
func (s *partitionChange) betterConnected(t *meta.Topic, p *meta.Partition) int32 {
	inService := countIf(p.Replicas, func(r int32) bool { return s.mayLead(p, r) })
	best, most := p.Leader, s.reaching(p, p.Replicas, p.Leader)
	if most == inService {
		return best
	}
	minimum := s.minISR(t, p)
	if 2*most >= inService && most >= minimum {
		return best
	}

	for _, r := range p.ISR {
		if n := s.reaching(p, p.Replicas, r); n > most && n >= minimum && !s.vitals().isStarved(r) {
			best, most = r, n
		}
	}
	return best
}

// moreComplete returns the leader that G6 chooses. A member that merely reports no gaps may not have found its own yet.
func (s *partitionChange) moreComplete(t *meta.Topic, index int32, p *meta.Partition) int32 {
	if gaps := s.vitals().incomplete(p.Leader, t.ID, index); gaps != nil {
		for _, r := range gaps.Better {
			if p.InSync(r) && s.fitToLead(t, index, p, r) {
				return r
			}
		}
	}
	return p.Leader
}

// leavesForSilence applies G4.
func (s *partitionChange) leavesForSilence(t *meta.Topic, p *meta.Partition, member int32) bool {
	return s.vitals().silence(member, p.Leader) >= followerSilence && s.reaching(p, p.ISR, p.Leader) >= s.minISR(t, p)
}

// keptOut applies G5 to a replica that is proposed for the ISR.
func (s *partitionChange) keptOut(t *meta.Topic, p *meta.Partition, r int32) bool {
	if p.InSync(r) {
		return false
	}
	disk := s.diskCondition(t, p, r)
	if disk != nil && disk.Kind == condition.DiskHangs {
		return true
	}
	return (disk != nil || s.vitals().silence(r, p.Leader) > 0) && len(p.ISR) >= s.minISR(t, p)
}

// fitToLead applies G5 and G6 to an election.
func (s *partitionChange) fitToLead(t *meta.Topic, index int32, p *meta.Partition, candidate int32) bool {
	if s.vitals().incomplete(candidate, t.ID, index) != nil {
		return false
	}
	cutOff := func(r int32) bool { return s.vitals().silence(r, candidate) > 0 && s.mayLead(p, r) }
	return s.diskCondition(t, p, candidate) == nil && !slices.ContainsFunc(p.Replicas, cutOff)
}

// diskCondition returns the condition for which the disk of a replica gives way, or nil.
func (s *partitionChange) diskCondition(t *meta.Topic, p *meta.Partition, r int32) *condition.Condition {
	conditions := s.vitals().conditionsOf(r)
	for i := range conditions {
		if c := &conditions[i]; c.DirID == p.Dir(r) && c.HoldsUp(s.diskSettings(t)) {
			return c
		}
	}
	return nil
}

func (s *partitionChange) diskSettings(t *meta.Topic) condition.Topic {
	return condition.Topic{Durable: s.durable(t), AllButOne: s.img.Settings(meta.TopicResource, t.Name).IsAllButOne()}
}

func (s *partitionChange) durable(t *meta.Topic) bool {
	return !config.IsFalse(s.setting(t, "gregor.durable")) || internaltopic.Is(t.Name)
}

// reaching counts the replicas in service that do not report to as unreachable, including itself.
func (s *partitionChange) reaching(p *meta.Partition, replicas []int32, to int32) int {
	return countIf(replicas, func(r int32) bool { return s.mayLead(p, r) && s.vitals().silence(r, to) == 0 })
}

func (s *partitionChange) vitals() ClusterVitals {
	if s.env == nil {
		return nil
	}
	return s.env.Vitals
}

func countIf(replicas []int32, holds func(int32) bool) (n int) {
	for _, r := range replicas {
		if holds(r) {
			n++
		}
	}
	return n
}
