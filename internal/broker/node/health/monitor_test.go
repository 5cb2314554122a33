// SPDX-License-Identifier: Apache-2.0

package health

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"gregor/internal/base/vfs"
	"gregor/internal/base/wait"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/diagnose/condition"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// rig is the monitor of broker 1 with two idle directories, of which the first has the metadata log.
type rig struct {
	*Monitor
	disks       [2]*vfs.Faulty
	peers       *plan.PeerVitals
	behind, cut atomic.Bool
	resigned    atomic.Bool
	names       fakeNames
}

func newRig(t *testing.T) *rig {
	return newRigIn(t, []meta.Record{
		meta.BrokerRecord{Broker: meta.Broker{ID: 1}}, meta.BrokerRecord{Broker: meta.Broker{ID: 2}},
		meta.ControllerRecord{Controller: meta.Controller{ID: 2}},
	})
}

func newRigIn(t *testing.T, cluster []meta.Record, changes ...func(*Config)) *rig {
	img, _, err := meta.Empty().With(cluster)
	if err != nil {
		t.Fatal(err)
	}
	r := &rig{peers: &plan.PeerVitals{InService: 1}}
	cfg := Config{
		HeartbeatNow: func() {}, Succeeded: func([]meta.Leadership) {},
		Node: 1, Limits: func() Limits { return limits }, Session: 2 * time.Second, Image: func() *meta.Image { return img },
		Behind: r.behind.Load, Source: func(int32, int) replica.Source { return idleLeader{cut: &r.cut} },
		Act: func(*State) {}, Resign: func(context.Context) { r.resigned.Store(true) }, Log: slog.New(slog.DiscardHandler),
		Names: &r.names,
	}
	for _, change := range changes {
		change(&cfg)
	}
	r.Monitor = New(cfg)

	var dirs []Dir
	for i, path := range []string{"/a", "/b"} {
		r.disks[i] = vfs.NewFaulty(vfs.NewMem())
		d, err := storage.OpenDir(storage.DirConfig{FS: r.disks[i], Path: path})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(d.Abandon)
		dirs = append(dirs, Dir{Dir: d, Data: true, Metadata: i == 0})
	}
	r.Start(dirs)
	t.Cleanup(r.Close)
	return r
}

// after lets time pass in which heartbeats are answered.
func (r *rig) after(d time.Duration) *State {
	for range d / tick {
		r.Replied(r.peers)
		time.Sleep(tick)
	}
	synctest.Wait()
	return r.State()
}

// idleLeader parks a fetch for its MaxWait, and answers nothing that was sent while it is cut off.
type idleLeader struct {
	replica.Source
	cut *atomic.Bool
}

func (l idleLeader) Fetch(ctx context.Context, q *replica.FetchRequest) (*replica.FetchAnswer, error) {
	if l.cut.Load() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return &replica.FetchAnswer{}, wait.Sleep(ctx, q.MaxWait)
}

func (idleLeader) Close() {}

func TestTheOnlyBrokerProbesAnIdleDiskOnlyAtItsStart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRigIn(t, []meta.Record{meta.BrokerRecord{Broker: meta.Broker{ID: 1}}})
		var syncs atomic.Int64
		r.disks[1].Add(vfs.Rule{Ops: vfs.OpSync, Before: func(c vfs.Call) {
			if c.Path == "/b/gregor-disk-probe" {
				syncs.Add(1)
			}
		}})

		r.after(2 * time.Second)
		if n := syncs.Swap(0); n < 2 {
			t.Errorf("%d probes at the start, want at least 2, because the first creates the file", n)
		}
		r.after(time.Minute)
		if n := syncs.Load(); n != 0 {
			t.Errorf("%d probes in the next minute, want 0", n)
		}
	})
}

func TestHangOfAnIdleDiskFencesOnlyIfItBlocksTheNode(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name          string
		disk          int
		behind, fence bool
	}{
		{name: "one of two data disks", disk: 1},
		{name: "metadata wait for it", disk: 1, behind: true, fence: true},
		{name: "the metadata log's disk", fence: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			r.behind.Store(c.behind)
			r.after(time.Minute)

			resumed := make(chan struct{})
			r.disks[c.disk].Add(vfs.Rule{Before: func(vfs.Call) { <-resumed }})
			s := r.after(14 * time.Second)
			if len(s.Own) != 1 || s.Own[0].Kind != condition.DiskHangs || !s.Own[0].GivesWay || s.Fence != c.fence {
				t.Errorf("%s: state %+v, want one disk that hangs and gives way, and Fence %v", c.name, s, c.fence)
			}
			if _, err := r.dirs[c.disk].Usage(); err != nil {
				t.Errorf("%s: Usage during the hang: %v", c.name, err)
			}

			close(resumed)
			if s := r.after(time.Second); s.Fence || s.Unresponsive || len(s.Own) != 1 {
				t.Errorf("%s: state just after the hang %+v, want only a probation", c.name, s)
			}
			if s := r.after(12 * time.Second); len(s.Own) > 0 {
				t.Errorf("%s: conditions after the probation %v, want none", c.name, s.Own)
			}
		})
	}
}

// stall makes a disk stand still at the beginning of each period, from now on.
func stall(disk *vfs.Faulty, stands, period time.Duration) {
	began := time.Now()
	disk.Add(vfs.Rule{Ops: vfs.OpSync, Before: func(vfs.Call) { time.Sleep(stands - time.Since(began)%period) }})
}

// Only probes meet such a disk, as they do one that has nothing but the metadata log.
func TestIdleDiskThatStallsAgainAndAgainGivesWay(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	for _, c := range []struct {
		stands, period time.Duration
		isSlow         bool
	}{
		{1500 * ms, 1700 * ms, true}, {2000 * ms, 2200 * ms, true}, {2000 * ms, 2900 * ms, true}, {4000 * ms, 4300 * ms, true},
		{300 * ms, 1100 * ms, false}, {2000 * ms, 7100 * ms, false}, {5000 * ms, time.Hour, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			r.after(5 * time.Second)
			time.Sleep(time.Duration(random.Int64N(int64(idleProbeInterval))))
			stall(r.disks[0], c.stands, c.period)

			givesWay := false
			for passed := tick; passed <= time.Minute && !givesWay; passed += tick {
				givesWay = r.after(tick).MetadataGivesWay
			}
			assert.Equal(t, fmt.Sprintf("a disk that stalls for %v of every %v gives way", c.stands, c.period), givesWay, c.isSlow)
		})
	}
}

func TestSlowControllerResignsUnlessAnotherIsSlowToo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.disks[0].Add(vfs.Rule{Ops: vfs.OpSync, Before: func(vfs.Call) { time.Sleep(400 * ms) }})
		for _, others := range [][]condition.Condition{{{Kind: condition.DiskSlow, Node: 2, Dir: "/a"}}, nil} {
			r.peers = &plan.PeerVitals{InService: 1, Conditions: others}
			r.after(time.Minute)
			if got, want := r.resigned.Load(), others == nil; got != want {
				t.Errorf("beside %v: resigned %v, want %v", others, got, want)
			}
		}
	})
}

func TestLeaderIsUnreachableUntilAProbeIsAnswered(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		expect := func(when string, d time.Duration, want int) {
			if got := r.after(d).Vitals.Conditions; len(got) != want {
				t.Errorf("%s the conditions are %v, want %d", when, got, want)
			}
		}
		ctx, moved := context.WithCancel(t.Context())
		go r.Source(2, 0).Fetch(ctx, &replica.FetchRequest{MaxWait: time.Hour})
		expect("while a fetch is parked", time.Minute, 0)
		r.cut.Store(true)
		expect("after the cut", 7*time.Second, 1)
		moved()
		expect("after its partitions have moved", time.Minute, 1)
		r.cut.Store(false)
		expect("after the repair", 6*time.Second, 0)
	})
}

func TestScrapeDoesNotWaitForAnUnresponsiveDisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		unresponsive := true
		g := &Gatherer{
			All: prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
				calls.Add(1)
				time.Sleep(time.Minute)
				return make([]*dto.MetricFamily, 1), nil
			}),
			Essential: prometheus.NewRegistry(), Unresponsive: func() bool { return unresponsive },
		}
		for range 10 {
			if got, _ := g.Gather(); len(got) != 0 || calls.Load() != 1 {
				t.Errorf("during a stall: %d other metrics after %d attempts, want 0 after 1", len(got), calls.Load())
			}
		}

		unresponsive = false
		if got, _ := g.Gather(); len(got) != 1 {
			t.Errorf("a slow scrape without a stall has %d metrics, want 1", len(got))
		}
	})
}
