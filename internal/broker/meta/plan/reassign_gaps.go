// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"

	"gregor/internal/broker/meta"
)

// A replica in the ISR may have gaps in its log, and a replica that a reassignment removes may be the only one with those records.
// So the removal waits until no replica that stays reports gaps under repair. It does not wait for brokers that are unregistered.
//
// Differs from Kafka, where the ISR alone decides.

// waitsForGaps tells whether a reassignment that its ISR would complete has to wait, and then asks for FinishReassignments.
func (s *partitionChange) waitsForGaps(t *meta.Topic, index int32, p *meta.Partition) bool {
	registered := func(r int32) bool { return s.broker(r) != nil }
	if s.env == nil || !slices.ContainsFunc(p.Removing, registered) || !isReadyToFinish(*p) {
		return false
	}

	waits := slices.ContainsFunc(difference(p.Replicas, p.Removing), func(r int32) bool { return s.mayHaveGaps(t, index, p, r) })
	if waits && s.env.ReassignmentWaits != nil {
		s.env.ReassignmentWaits()
	}
	return waits
}

// mayHaveGaps tells whether a replica reports gaps, or is in service and has yet to tell.
func (s *partitionChange) mayHaveGaps(t *meta.Topic, index int32, p *meta.Partition, r int32) bool {
	switch vitals := s.vitals(); {
	case vitals.incomplete(r, t.ID, index) != nil:
		return true
	case !s.mayLead(p, r):
		return false
	case vitals[r] != nil:
		return vitals[r].MoreIncomplete
	}
	return s.env.Unreported != nil && s.env.Unreported(r)
}

func isReadyToFinish(p meta.Partition) bool { return FinishReassignment(&p) }

// AnyReassignment tells whether a partition is being reassigned.
func AnyReassignment(img *meta.Image) bool {
	for t := range img.Topics() {
		for _, p := range t.Partitions() {
			if isReassigning(p) {
				return true
			}
		}
	}
	return false
}

// FinishReassignments completes the reassignments that no longer wait for gaps. It returns at most limit records; more is true if
// there are further ones.
func FinishReassignments(img *meta.Image, limit int, env Env) (records []meta.Record, more bool) {
	s := &partitionChange{img: img, env: &env}
	for t := range img.Topics() {
		for i, p := range t.Partitions() {
			if !isReassigning(p) || !isReadyToFinish(*p) || s.waitsForGaps(t, i, p) {
				continue
			}
			next, changed := s.decide(t, i, p, *p, online)
			if !changed {
				continue
			}
			if len(records) == limit {
				return records, true
			}
			records = append(records, meta.PartitionRecord{Topic: t.ID, Index: i, Partition: next})
		}
	}
	return records, false
}
