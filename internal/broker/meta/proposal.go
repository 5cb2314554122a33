// SPDX-License-Identifier: Apache-2.0

package meta

import "errors"

// Proposal is a change that meta/controller has decided and quorum is to commit.
type Proposal struct {
	Base int64 // the version of the Image that it was decided on
	// Term is the Raft term in which it was decided. It is valid in that term only: in
	// another, Base may be the version of a different Image.
	Term    uint64
	Time    int64 // ms since 1970
	Records []Record
	// Done is called once: nil when the records were applied, or (perhaps
	// wrapped) ErrDropped, ErrUnknown or ErrNotLeader. It must not block.
	Done func(error)
}

var (
	// ErrDropped: the proposal was not applied and never will be.
	ErrDropped = errors.New("metadata: proposal was dropped")
	// ErrUnknown: leadership was lost, or the node stopped, before the proposal was
	// committed; it may still be applied.
	ErrUnknown = errors.New("metadata: outcome of the proposal is unknown")
	// ErrNotLeader: nothing was proposed, because this node does not lead.
	ErrNotLeader = errors.New("metadata: this node is not the active controller")
)

// maxProposalBytes keeps an entry below 1 MiB, so that it does not delay the
// heartbeats after it for long.
const maxProposalBytes = 900 << 10

// recordOverhead is about what a batch adds to a record.
const recordOverhead = 10

// Split divides records into runs that each fit one entry. Several runs become a metadata
// transaction, so that all or none of them are applied.
func Split(name string, records []Record) [][]Record {
	var runs [][]Record
	var frame []byte
	from, size := 0, 0
	for i, r := range records {
		frame = AppendRecord(frame[:0], r)
		size += len(frame) + recordOverhead
		if size > maxProposalBytes && i > from {
			runs = append(runs, records[from:i:i])
			from, size = i, len(frame)+recordOverhead
		}
	}
	runs = append(runs, records[from:len(records):len(records)])
	if len(runs) == 1 {
		return runs
	}
	runs[0] = append([]Record{BeginTransactionRecord{name}}, runs[0]...)
	last := len(runs) - 1
	runs[last] = append(runs[last], EndTransactionRecord{})
	return runs
}
