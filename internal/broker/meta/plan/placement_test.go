// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
)

// TestPlacement: replicas go round racks first, brokers second, never twice to
// one broker, and leaders spread evenly.
func TestPlacement(t *testing.T) {
	t.Parallel()
	img := meta.Empty()
	for i := range int32(6) {
		img = with(t, img, meta.BrokerRecord{Broker: meta.Broker{ID: i, Rack: string('a' + i%3), Fenced: i == 5}})
	}
	p := newPlacer(img, new(counter))
	if err := p.check(6); err != nil {
		t.Fatal(err)
	}
	if p.check(7) == nil || p.check(0) == nil {
		t.Error("too many or too few replicas were let pass")
	}
	leaders := map[int32]int{}
	for _, rs := range p.place(3, 600) {
		racks := map[int32]bool{}
		for _, r := range rs {
			racks[r%3] = true
		}
		if len(racks) != 3 || rs[0] == 5 {
			t.Fatalf("replicas %v", rs)
		}
		leaders[rs[0]]++
	}
	for b, n := range leaders {
		if least, most := 60, 260; n < least || n > most {
			t.Errorf("broker %d leads %d of 600", b, n)
		}
	}
	for range 10 {
		if all := slices.Sorted(slices.Values(p.place(6, 1)[0])); !slices.Equal(all, []int32{0, 1, 2, 3, 4, 5}) {
			t.Fatalf("all six: %v", all)
		}
	}
	fenced := meta.Empty()
	fenced = with(t, fenced, meta.BrokerRecord{Broker: meta.Broker{ID: 1, Fenced: true}})
	if err := newPlacer(fenced, new(counter)).check(1); !errors.Is(err, kerr.InvalidReplicationFactor) {
		t.Errorf("only fenced brokers: %v", err)
	}
}

// TestPlacementWhileOneStops: a broker that is about to stop holds replicas, as
// one that is fenced does, but leads nothing and is in no ISR.
func TestPlacementWhileOneStops(t *testing.T) {
	t.Parallel()
	img := meta.Empty()
	for i := range int32(3) {
		img = with(t, img, meta.BrokerRecord{Broker: meta.Broker{ID: i, Stopping: i == 1}})
	}
	p := newPlacer(img, new(counter))
	if err := p.check(3); err != nil {
		t.Fatal(err)
	}
	for range 10 {
		made := newPartition(img, p.place(3, 1)[0])
		isr := slices.Sorted(slices.Values(made.ISR))
		if len(made.Replicas) != 3 || made.Leader == 1 || !slices.Equal(isr, []int32{0, 2}) {
			t.Fatalf("%+v", made)
		}
	}
}
