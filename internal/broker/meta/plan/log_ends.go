// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"cmp"

	"gregor/internal/broker/meta"
)

// The metadata does not say how many records a replica has. A decision that needs to know asks the
// brokers through Logs. The question travels in the reply to a heartbeat, and the answer in the
// next heartbeat, after which the controller repeats the decision.
//
// A question names a leader epoch in which the partition has no leader. No record is appended in
// such an epoch, so the answer holds until the epoch ends or the broker registers again.

// MaxLogReports limits the questions, the answers and the replicas without a log in one heartbeat.
const MaxLogReports = 10_000

// LogEnd tells how far the log of a replica reaches.
type LogEnd struct {
	// LastEpoch is the leader epoch of the last record, or -1 if that is unknown.
	LastEpoch int32
	// Start is the first offset on the broker's disk, and End the offset after the last record.
	Start, End int64
}

// IsEmpty tells whether the log has no records.
func (e LogEnd) IsEmpty() bool { return e.End <= e.Start }

// Compare orders logs by their last leader epoch, and then by their end. The greater log is the
// more recent one. The end alone does not tell, because a former leader may have many records that
// were never committed.
func (e LogEnd) Compare(other LogEnd) int {
	return cmp.Or(cmp.Compare(e.LastEpoch, other.LastEpoch), cmp.Compare(e.End, other.End))
}

// LogEndReport is a broker's answer to the question for one of its logs.
type LogEndReport struct {
	PartitionAtEpoch
	LogEnd
}

// PartitionID names a partition by the id of its topic.
type PartitionID struct {
	Topic     meta.UUID
	Partition int32
}

// Logs is what the active controller knows of the brokers' logs.
type Logs interface {
	// End returns the answer of a broker, or nil. The first call asks the broker. overdue tells
	// that the time for the answer has passed.
	End(b *meta.Broker, at PartitionAtEpoch) (end *LogEnd, overdue bool)
	// WithoutLog returns the replicas whose logs a broker could not open. The result is read-only.
	WithoutLog(b *meta.Broker) map[PartitionID]bool
	// RunsFenced tells whether a fenced broker sends heartbeats, as it does while it starts.
	RunsFenced(b *meta.Broker) bool
	// JustReturned tells whether a broker was unfenced less than one session ago. The controller
	// repeats the postponed elections when that time has passed.
	JustReturned(b *meta.Broker) bool
}

// withoutLog returns the replicas for which a broker has reported that it has no log.
func (s *partitionChange) withoutLog(id int32) map[PartitionID]bool {
	b := s.broker(id)
	if b == nil || s.env == nil || s.env.Logs == nil {
		return nil
	}
	return s.env.Logs.WithoutLog(b)
}

// mayServe tells whether a replica may lead, and has a log.
func (s *partitionChange) mayServe(t *meta.Topic, index int32, p *meta.Partition, r int32) bool {
	return s.mayLead(p, r) && !s.withoutLog(r)[PartitionID{t.ID, index}]
}
