// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"
	"testing"

	"gregor/internal/broker/meta"
)

// restart is the registration of a new process of a broker with the same directories.
func restart(img *meta.Image, id int32, clean int64) Registration {
	b := img.Broker(id)
	return Registration{
		ID: id, ClusterID: "c", Incarnation: dir(90), Dirs: b.Dirs, Clean: clean, Checked: true,
		Features: []meta.FeatureRange{{Name: "metadata.version", Min: 1, Max: 50}, {Name: meta.GregorVersion, Min: 1, Max: 3}},
	}
}

func TestOlderCleanStopDoesNotLead(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name     string
		minISR   int
		stopped  [][]int32 // in this order; broker 3 is the last leader
		age      int64     // of the disk of broker 3, in broker epochs
		leader   int32
		eligible []int32
	}{
		{"its own disk", 2, [][]int32{{1}, {2}, {3}}, 0, 3, []int32{2}},
		{"an older copy", 2, [][]int32{{1}, {2}, {3}}, 1, meta.NoLeader, []int32{2}},
		{"an older copy of the only in-sync replica", 1, [][]int32{{1}, {2}, {3}}, 1, meta.NoLeader, nil},
		{"an older copy after all were killed", 1, [][]int32{{1, 2, 3}}, 1, meta.NoLeader, []int32{1, 2}},
	} {
		img, e := trio(t), envMin(c.minISR)
		for _, ids := range c.stopped {
			img = with(t, img, FenceBrokers(img, ids, e)...)
		}
		records, epoch, err := RegisterBroker(img, restart(img, 3, img.Broker(3).Epoch-c.age), e)
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		img = with(t, img, records...)
		records, err = UnfenceBroker(img, 3, epoch, e)
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		p := with(t, img, records...).Partition("trio", 0)
		if p.Leader != c.leader || !slices.Equal(p.ELR, c.eligible) {
			t.Errorf("%s: leader %d and ELR %v, want %d and %v", c.name, p.Leader, p.ELR, c.leader, c.eligible)
		}
	}
}

func TestTheHighestGenerationIsRecorded(t *testing.T) {
	t.Parallel()
	img := trio(t)
	for _, generation := range []int64{8, 7, 0} { // Heartbeats may overtake each other.
		records, _, err := Heartbeat(img, HeartbeatRequest{Broker: 1, Epoch: img.Broker(1).Epoch, Generation: generation}, true, env())
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range records {
			decoded, _, err := meta.DecodeRecord(meta.AppendRecord(nil, r))
			if err != nil {
				t.Fatal(err)
			}
			img = with(t, img, decoded)
		}
	}
	records, _, err := RegisterBroker(img, restart(img, 1, -1), env())
	if err != nil {
		t.Fatal(err)
	}
	if got := with(t, img, records...).Broker(1).Generation; got != 8 {
		t.Errorf("generation after a restart = %d, want 8", got)
	}
}
