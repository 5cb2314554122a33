// SPDX-License-Identifier: Apache-2.0

package group

import (
	"maps"
	"slices"

	"gregor/internal/broker/coord"
)

// Lost records of classic groups and plain offsets need no correction: each record holds a whole
// state, so the state before the lost record is valid again. Unknown members join again, a consumer
// reads again from the commit before, and a deleted offset that has reappeared expires. Consumer
// groups have many records, which may contradict each other then. They get a new epoch and target,
// and members at another epoch join again.
//
// Lost transaction markers do need one: the offsets of the transaction would stay pending for
// ever, and consumers that fetch stable offsets (KIP-447) would wait for as long. So producers
// with pending offsets are in doubt until a later marker of theirs is found. Package indoubt
// finds out how the transaction ended, and writes the marker again.

// Lost marks all producers with pending offsets as in doubt, and all groups but the classic ones.
func (s *Shard) Lost(int64, int64) {
	s.incomplete = true
	for id := range s.open {
		s.inDoubt[id] = true
	}
}

// InDoubt returns the producers whose marker may be lost, with the epochs under which they wrote
// offsets.
func (s *Shard) InDoubt() []coord.Producer {
	all := []coord.Producer{}
	for _, id := range slices.Sorted(maps.Keys(s.inDoubt)) {
		all = append(all, coord.Producer{ID: id, Epoch: s.epochs[id]})
	}
	return all
}
