// SPDX-License-Identifier: Apache-2.0

package meta

// KeptAllCommitted reports whether the metadata prove that the partition has never lost a committed record. Every offset that a
// consumer has ever read then still names the same record.
//
// Partition.Lossless is set when a partition is created, and is never set again once one of these events has cleared it:
//
//   - An unclean election, which includes the election of the last known leader.
//   - A loss that the only broker of a cluster reports, because that broker goes on leading without an election.
//   - The end of an import, because groups may have offsets of the source for records that were not copied.
//   - The adoption of a manifest from the store, whose records may replace those of the log.
//
// A new era breaks the history too, because the lost metadata may have had such an event. A partition that was created below
// gregor.version=13, or by Kafka, has no flag, because nobody has recorded its elections.
//
// The proof is only as good as the brokers' reports. It misses an older copy of a disk that replica/outdated.go cannot recognize,
// above all one that also has the metadata.
func (p *Partition) KeptAllCommitted() bool { return p.Lossless && Era(p.LeaderEpoch) == 0 }
