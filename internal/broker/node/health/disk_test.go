// SPDX-License-Identifier: Apache-2.0

package health

import (
	"math/rand/v2"
	"testing"
	"time"

	"gregor/internal/broker/meta/plan"
	"gregor/internal/broker/storage"
	"gregor/internal/diagnose/condition"
)

const ms = time.Millisecond

var limits = Limits{Slow: 250 * ms, Hang: 10 * time.Second}

func beside(own, peers time.Duration) sample {
	return sample{Delays: storage.Delays{Probe: own}, peers: &plan.PeerVitals{InService: 2, QuickestDelay: peers, MedianDelay: peers}}
}

func (d *disk) observeFor(duration time.Duration, s sample) {
	for range duration / tick {
		d.observe(s, limits)
	}
}

func TestDiskIsJudgedByItsPeers(t *testing.T) {
	t.Parallel()
	crawling, hanging := storage.Delays{Probe: 1200 * ms}, storage.Delays{Pending: time.Minute}
	quick := beside(0, ms).peers
	for _, c := range []struct {
		name     string
		sample   sample
		lasts    time.Duration
		want     condition.Kind
		givesWay bool
	}{
		{"below the limit", beside(200*ms, ms), time.Hour, "", false},
		{"a hiccup", beside(1200*ms, ms), 5 * time.Second, "", false},
		{"slow alone", beside(300*ms, ms), 6 * time.Second, condition.DiskSlow, true},
		{"all are busy", beside(900*ms, 300*ms), time.Hour, "", false},
		{"all crawl", beside(1200*ms, 1200*ms), time.Hour, condition.DiskSlow, false},
		{"no processor time", sample{Delays: crawling, late: 400 * ms, peers: quick}, time.Hour, "", false},
		{"a call waits for a processor", sample{Delays: hanging, starved: true, peers: quick}, time.Minute, "", false},
		{"hangs on a starved node", sample{Delays: hanging, starved: true, peers: quick}, time.Hour, condition.DiskHangs, true},
		{"no controller", sample{Delays: crawling}, time.Hour, condition.DiskSlow, false},
		{"no other broker", sample{Delays: hanging, peers: &plan.PeerVitals{}}, time.Hour, condition.DiskHangs, false},
		{"the process was suspended", sample{Delays: hanging, peers: quick}, tick, "", false},
		{"hangs alone", sample{Delays: hanging, peers: quick}, 10 * time.Second, condition.DiskHangs, true},
		{"all hang", sample{Delays: hanging, peers: beside(0, time.Minute).peers}, time.Hour, condition.DiskHangs, false},
	} {
		var d disk
		d.observeFor(c.lasts, c.sample)
		got, found := d.condition()
		if !found {
			got.Kind = ""
		}
		if got.Kind != c.want || got.GivesWay != c.givesWay {
			t.Errorf("%s: condition %q, gives way %v; want %q, %v", c.name, got.Kind, got.GivesWay, c.want, c.givesWay)
		}
	}
}

func TestNoDiskIsSlowWithoutALimit(t *testing.T) {
	t.Parallel()
	var d disk
	for range 100 {
		d.observe(beside(5*time.Second, ms), Limits{Hang: limits.Hang})
	}
	if c, found := d.condition(); found {
		t.Errorf("condition %v, want none", c)
	}
}

func TestProbationDoublesWithEachRelapse(t *testing.T) {
	t.Parallel()
	var d disk
	relapse := func() (out time.Duration) {
		d.observeFor(slowAfter, beside(time.Second, ms))
		for ; d.givesWay.holds; out += tick {
			d.observe(beside(ms, ms), limits)
		}
		return out
	}
	for i, want := range []float64{10, 20, 40, 80, 160, 320, 320} {
		if got := relapse(); got.Seconds() != want {
			t.Errorf("probation %d lasts %v, want %v s", i, got, want)
		}
	}

	d.observeFor(forgiveAfter, beside(ms, ms))
	if got := relapse(); got != firstProbation {
		t.Errorf("the probation after a healthy time lasts %v, want %v", got, firstProbation)
	}
}

// Three nodes share a machine whose load changes every few seconds, for a day. Their delays are random within that load.
func TestOverloadedMachineMakesNobodyGiveWay(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	var disks [3]disk
	load := ms
	for step := range 24 * time.Hour / tick {
		if random.IntN(20) == 0 {
			load = ms << random.IntN(13)
		}
		reported := [3]time.Duration{disks[0].peak(), disks[1].peak(), disks[2].peak()}
		for i := range disks {
			own := time.Duration(random.ExpFloat64() * float64(load))
			disks[i].observe(beside(own, max(reported[(i+1)%3], reported[(i+2)%3])), limits)
			if disks[i].givesWay.holds {
				t.Fatalf("disk %d gives way after %v, want none to", i, step*tick)
			}
		}
	}
}
