// SPDX-License-Identifier: Apache-2.0

package partition

// Standing is what a replica knows against its own log. It decides whether the replica may lead, and what the
// controller is told at the broker's registration. The zero value is that of a log against which nothing is known.
type Standing struct {
	// suspect is set if the log may have lost records that other replicas have fetched.
	suspect bool
	// suspectEpoch is the newest leader epoch of such a log. The replica leads again only in a newer one.
	suspectEpoch int32
	// outdated is set if the log was found in a directory that is older than what its broker had confirmed,
	// or if its folder is an older copy.
	outdated bool
	// missing is set if the log must have existed, and was not found.
	missing bool
	// hadDurablePoint is set if the directory of a missing log has a durable point of it.
	hadDurablePoint bool
	// repaired is set if the metadata were repaired, so that they may have lost the removal of a missing log.
	repaired bool
	// assignedDir is the log directory that the metadata name for the replica.
	assignedDir [16]byte
	// awaitsEpoch is set if the controller was asked for a new leader epoch.
	awaitsEpoch bool
}

// Found is what opening a log has shown.
type Found struct {
	Missing, HadDurablePoint, Outdated, LostEnd, Repaired bool
	// Epoch is the newest leader epoch that the log or the metadata have.
	Epoch int32
}

// Opened notes how the log was found.
func (s *Standing) Opened(f Found) {
	s.missing = f.Missing
	s.hadDurablePoint = f.Missing && f.HadDurablePoint
	s.outdated = f.Outdated
	s.repaired = f.Repaired
	if f.Missing || f.Outdated || f.LostEnd {
		s.suspect = f.Epoch >= 0
		s.suspectEpoch = f.Epoch
	}
}

// FoundOutdated notes that the directory of an open log has turned out to be outdated. epoch is the newest that the log may have.
func (s *Standing) FoundOutdated(epoch int32) {
	s.outdated = true
	s.suspectEpoch = max(s.suspectEpoch, epoch, 0)
	s.suspect = true
}

// Yield keeps the replica from leading up to a leader epoch.
func (s *Standing) Yield(epoch int32) {
	s.suspectEpoch = max(s.suspectEpoch, epoch)
	s.suspect = true
}

// ElectedUnaware notes an election that the controller has made without knowing of a loss.
func (s *Standing) ElectedUnaware(epoch int32) {
	if s.suspect {
		s.suspectEpoch = max(s.suspectEpoch, epoch)
	}
}

// AssignedTo notes the log directory that the metadata name.
func (s *Standing) AssignedTo(dir [16]byte) { s.assignedDir = dir }

// MayLead tells whether the replica may lead in a leader epoch. Other replicas may have fetched records that a suspect
// log has lost, even unacknowledged ones, so its epochs must not be used again.
func (s *Standing) MayLead(epoch int32) bool {
	return epoch >= 0 && (!s.suspect || epoch > s.suspectEpoch)
}

// AwaitEpoch notes whether the replica was elected, cannot lead, and has asked for a new leader epoch.
func (s *Standing) AwaitEpoch(awaits bool) { s.awaitsEpoch = awaits }

// AwaitsEpoch tells whether the request for a new leader epoch is to be repeated.
func (s *Standing) AwaitsEpoch() bool { return s.awaitsEpoch }

// IsGone tells whether the log lacks all of its acknowledged records, or is an older copy.
func (s *Standing) IsGone() bool { return s.outdated || s.hadDurablePoint }

// LostItsFolder tells whether this start has not found a log that had durable records.
func (s *Standing) LostItsFolder() bool { return s.hadDurablePoint }

// OpenLog is what MayLack needs to know of the log.
type OpenLog struct {
	Dir     [16]byte
	Durable bool
	// LostDurable is set if recovery has lost commits of the journal, or has found damage that no valid batch follows.
	LostDurable bool
}

// MayLack tells whether the log may lack a record that was acknowledged while this replica was in sync.
//
// On a durable topic nothing is acknowledged before every in-sync replica has it on its disk, so a power cut removes only
// unacknowledged records. Then it is enough that the log exists, and that recovery has lost nothing that was durable.
func (s *Standing) MayLack(log OpenLog) bool {
	switch {
	case s.outdated:
		return true
	case !s.suspect:
		return false
	case !log.Durable:
		return true
	case s.missing:
		// A log's directory is durable before its first record is. So if the metadata assign the log to this very
		// log directory, and that has no durable point of it, no record of it was ever acknowledged.
		return s.hadDurablePoint || s.assignedDir != log.Dir || s.repaired
	}
	return log.LostDurable
}
