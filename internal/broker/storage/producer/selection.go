// SPDX-License-Identifier: Apache-2.0

package producer

// A selection names the producers that a table keeps. The zero value selects all.
//
// A replay beside an open log uses one, because a node that is full of producers has no room for a second whole table.
// Producers do not affect each other's entries, so those that are selected get the same entries as in a whole table.
type selection struct {
	part, parts uint64
	onlyOpen    bool
}

// NewTableOfPart makes a table that ignores all producers but those of one part, from 0 to parts-1. It knows only their transactions.
func NewTableOfPart(part, parts int) *Table {
	return &Table{selection: selection{part: uint64(part), parts: uint64(parts)}}
}

// NewTableOfTransactions makes a table that keeps only the producers with an open transaction. That is enough to find the aborted
// transactions of a log.
func NewTableOfTransactions() *Table { return &Table{selection: selection{onlyOpen: true}} }

func (s selection) hasID(pid int64) bool {
	const goldenRatio = 0x9e3779b97f4a7c15 // It spreads ids that have a common stride.
	return s.parts <= 1 || (uint64(pid)*goldenRatio>>32)*s.parts>>32 == s.part
}

func (s selection) hasState(e *entry) bool { return !s.onlyOpen || e.txnFirst >= 0 }
