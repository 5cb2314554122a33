// SPDX-License-Identifier: Apache-2.0

package group

import (
	"slices"
	"testing"

	"gregor/internal/broker/coord"
)

// Producers whose marker may be lost are in doubt until there is one.
func TestLostMarker(t *testing.T) {
	t.Parallel()
	s := New(&Config{})
	write := func(at int64, p coord.Producer, partition int32) {
		t.Helper()
		r := offsetRecord("g", "t", partition, Offset{Offset: at})
		if err := s.ReplayInTxn(at, p, r); err != nil {
			t.Fatal(err)
		}
	}
	one, two, three := coord.Producer{ID: 1, Epoch: 4}, coord.Producer{ID: 2, Epoch: 5}, coord.Producer{ID: 3}
	write(10, one, 0)
	write(11, two, 1)
	s.Lost(12, 14)
	write(14, three, 2)
	if got := s.InDoubt(); !slices.Equal(got, []coord.Producer{one, two}) {
		t.Errorf("in doubt %v", got)
	}
	s.ReplayMarker(15, two, true)
	if got := s.InDoubt(); !slices.Equal(got, []coord.Producer{one}) {
		t.Errorf("in doubt %v", got)
	}
	s.ReplayMarker(16, one, true)
	s.Committed(17)
	if o := s.Fetch(Committed, "g", "t", [16]byte{}, 0); len(s.InDoubt()) != 0 || o == nil || o.Offset != 10 || s.Unstable("g", "t", 0) {
		t.Errorf("offset %+v, in doubt %v", o, s.InDoubt())
	}
	if !s.Unstable("g", "t", 2) {
		t.Error("an open transaction is not pending any more")
	}
}
