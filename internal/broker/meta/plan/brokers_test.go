// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
)

func fence(img *meta.Image, id int32) meta.Record {
	b := *img.Broker(id)
	b.Fenced = true
	return meta.BrokerRecord{Broker: b}
}

func TestBrokerLife(t *testing.T) {
	t.Parallel()
	img := cluster(t, 2)
	r := Registration{
		ID:          3,
		ClusterID:   "c",
		Incarnation: dir(50),
		Dirs:        []meta.UUID{dir(51)},
		Features:    []meta.FeatureRange{{Name: "metadata.version", Min: 1, Max: 5}},
	}
	records, epoch, err := RegisterBroker(img, r, env())
	if err != nil {
		t.Fatal(err)
	}
	img = with(t, img, records...)
	if b := img.Broker(3); !b.Fenced || b.Epoch != epoch || (epoch <= 11 && epoch < img.Version()) {
		t.Fatalf("%+v epoch %d", b, epoch)
	}
	if _, again, err := RegisterBroker(img, r, env()); err != nil || again != epoch {
		t.Errorf("the same process again: epoch %d, %v", again, err)
	}
	if _, err := UnfenceBroker(img, 3, epoch-1, env()); !errors.Is(err, kerr.StaleBrokerEpoch) {
		t.Errorf("an older epoch: %v", err)
	}
	records, err = UnfenceBroker(img, 3, epoch, env())
	if err != nil {
		t.Fatal(err)
	}
	img = with(t, img, records...)
	if !img.Broker(3).Active() {
		t.Error("still fenced")
	}
	if _, err := UnregisterBroker(img, 3, env()); !errors.Is(err, kerr.InvalidRequest) {
		t.Errorf("unregistered in service: %v", err)
	}
	if _, err := UnregisterBroker(img, 9, env()); !errors.Is(err, kerr.BrokerIDNotRegistered) {
		t.Errorf("unregistered a stranger: %v", err)
	}
	for what, bad := range map[string]func(*Registration){
		"another cluster":     func(r *Registration) { r.ClusterID = "d" },
		"another's directory": func(r *Registration) { r.ID = 4 },
		"a duplicate":         func(r *Registration) { r.Incarnation, r.Dirs = dir(60), []meta.UUID{dir(61)} },
		"too old a program":   func(r *Registration) { r.Features = nil },
	} {
		b := r
		bad(&b)
		if _, _, err := RegisterBroker(img, b, env()); err == nil {
			t.Errorf("%s was registered", what)
		}
	}
	r.Voter = &meta.Controller{ID: 3, Directory: dir(51), Features: r.Features}
	records, _, err = RegisterBroker(img, r, env())
	both := with(t, img, records...)
	if err != nil || both.Controller(3) == nil {
		t.Errorf("a broker that is a controller too: %v", err)
	}
	r.Incarnation = dir(71)
	for what, dirs := range map[string][]meta.UUID{"one more": {dir(51), dir(52)}, "all others": {dir(53)}} {
		moved := r
		moved.Dirs = dirs
		if records, err = UnfenceBroker(both, 3, both.Broker(3).Epoch, env()); err != nil {
			t.Fatal(err)
		}
		if _, _, err := RegisterBroker(with(t, both, records...), moved, env()); err != nil {
			t.Errorf("a restart with %s: %v", what, err)
		}
	}
	// A restart: another incarnation in the same directories gets a new epoch.
	r.Incarnation = dir(70)
	if _, again, err := RegisterBroker(img, r, env()); err != nil || again <= epoch {
		t.Errorf("a restart: epoch %d after %d, %v", again, epoch, err)
	}
}

// TestUnregisterMovesLeaders: a failed broker leaves ISRs and leaderships,
// but stays eligible where it was the last.
func TestUnregisterMovesLeaders(t *testing.T) {
	t.Parallel()
	img := cluster(t, 2)
	img = with(t, img, fence(img, 1))
	records, err := UnregisterBroker(img, 1, env())
	if err != nil {
		t.Fatal(err)
	}
	next := with(t, img, records...)
	if next.Broker(1) != nil {
		t.Error("still registered")
	}
	if p := next.Partition("wide", 0); p.Leader != 2 || !slices.Equal(p.ISR, []int32{2}) || p.PartitionEpoch != 9 || p.LeaderEpoch != 4 {
		t.Errorf("wide: %+v", p)
	}
	p := next.Partition("old", 0)
	if p.Leader != meta.NoLeader || len(p.ISR) != 0 || !slices.Equal(p.ELR, []int32{1}) || p.LeaderEpoch != 1 {
		t.Errorf("old: %+v", p)
	}
	// It comes back: its partitions have a leader again.
	records, epoch, err := RegisterBroker(next, Registration{
		ID:          1,
		ClusterID:   "c",
		Incarnation: dir(9),
		Features:    []meta.FeatureRange{{Name: "metadata.version", Min: 1, Max: 5}},
		Dirs:        []meta.UUID{dir(1)},
		Checked:     true,
	}, env())
	if err != nil {
		t.Fatal(err)
	}
	next = with(t, next, records...)
	if records, err = UnfenceBroker(next, 1, epoch, env()); err != nil {
		t.Fatal(err)
	}
	if p := with(t, next, records...).Partition("old", 0); p.Leader != 1 || p.LeaderEpoch != 2 {
		t.Errorf("old after the return: %+v", p)
	}
}

func TestProducerIDs(t *testing.T) {
	t.Parallel()
	img := cluster(t, 1)
	for want := int64(0); want < 3000; want += 1000 {
		records, first, n, err := AllocateProducerIDs(img, 1, 10)
		if err != nil || first != want || n != 1000 {
			t.Fatalf("block %d of %d, %v", first, n, err)
		}
		img = with(t, img, records...)
	}
	if _, _, _, err := AllocateProducerIDs(img, 1, 9); !errors.Is(err, kerr.StaleBrokerEpoch) {
		t.Errorf("stale: %v", err)
	}
	if _, _, _, err := AllocateProducerIDs(img, 5, 9); !errors.Is(err, kerr.BrokerIDNotRegistered) {
		t.Errorf("a stranger: %v", err)
	}
}
