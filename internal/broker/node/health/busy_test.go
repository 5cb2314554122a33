// SPDX-License-Identifier: Apache-2.0

package health

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/wait"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/broker/storage"
	"gregor/internal/diagnose/condition"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
	"gregor/internal/testing/simvolume"
)

const volumeRate = 5_000_000

// busyRig is the monitor of a broker whose peer has a quick disk. Its metadata and its records have two directories on one volume.
type busyRig struct {
	rig
	t       *testing.T
	volume  *simvolume.Volume
	data    *storage.Dir
	ctx     context.Context
	writers sync.WaitGroup
	stop    func()
}

// newBusyRig hides the counters of the device unless counted is set. There is only one directory then.
func newBusyRig(t *testing.T, counted bool) *busyRig {
	return newBusyRigWith(t, counted, nil, usualCheckpoints)
}

// These are intervals between recovery checkpoints. Checkpoints take a few percent of a volume's time,
// so a test compares rates with the speed of the volume only while checkpoints are postponed.
const (
	usualCheckpoints     time.Duration = 0 // the default of package storage
	postponedCheckpoints               = time.Hour
)

// withSampledCheckpoints runs a test that checks both verdicts and rates, in simulated time. The seed
// chooses one of the two intervals, and an exhaustive run tries both.
func withSampledCheckpoints(t *testing.T, test func(t *testing.T, checkpoints time.Duration)) {
	sample := seeds.OneIn(t, 2)
	for _, checkpoints := range []time.Duration{usualCheckpoints, postponedCheckpoints} {
		if !sample.Skip() {
			synctest.Test(t, func(t *testing.T) { test(t, checkpoints) })
		}
	}
}

// newBusyRigWith has one directory with its journal on a second volume, unless that is nil.
func newBusyRigWith(t *testing.T, counted bool, journal *simvolume.Volume, checkpoints time.Duration) *busyRig {
	img, _, err := meta.Empty().With([]meta.Record{
		meta.BrokerRecord{Broker: meta.Broker{ID: 1}}, meta.BrokerRecord{Broker: meta.Broker{ID: 2}},
	})
	assert.NoError(t, err)
	r := &busyRig{t: t, volume: simvolume.New(vfs.NewMem(), simvolume.Speed{BytesPerSecond: volumeRate, Latency: ms})}
	r.peers = &plan.PeerVitals{InService: 1, QuickestDelay: ms, MedianDelay: ms}
	r.Monitor = New(Config{
		HeartbeatNow: func() {}, Succeeded: func([]meta.Leadership) {},
		Node: 1, Limits: func() Limits { return limits }, Session: 2 * time.Second, Image: func() *meta.Image { return img },
		Behind: r.behind.Load, Act: func(*State) {}, Resign: func(context.Context) {}, Log: slog.New(slog.DiscardHandler),
	})

	open := func(fs vfs.FS, path string) *storage.Dir {
		config := storage.DirConfig{FS: fs, Path: path, JournalBytes: 16 << 20, RecoveryCheckpointInterval: checkpoints}
		d := assert.Must(storage.OpenDir(config))
		t.Cleanup(d.Abandon)
		return d
	}
	switch {
	case journal != nil:
		pair := assert.Must(simvolume.Mount(r.volume, "/journal", journal))
		r.data = assert.Must(storage.OpenDir(storage.DirConfig{
			FS: pair, Path: "/data", JournalBytes: 64 << 20, JournalDir: "/journal", RecoveryCheckpointInterval: checkpoints,
		}))
		t.Cleanup(r.data.Abandon)
		r.Start([]Dir{{Dir: r.data, Data: true, Metadata: true}})
	case counted:
		r.data = open(r.volume, "/data")
		r.Start([]Dir{{Dir: r.data, Data: true}, {Dir: open(r.volume, "/metadata"), Metadata: true}})
	default:
		r.data = open(r.volume.Faulty, "/data")
		r.Start([]Dir{{Dir: r.data, Data: true, Metadata: true}})
	}
	t.Cleanup(r.Close)

	ctx, cancel := context.WithCancel(t.Context())
	r.ctx = ctx
	r.stop = func() {
		cancel()
		r.writers.Wait()
	}
	t.Cleanup(r.stop)
	r.after(5 * time.Second)
	return r
}

// burst is what each of several writers appends to its own log, in batches of 100 kB.
type burst struct {
	// topic tells the logs of two bursts apart.
	topic              string
	writers, megabytes int
	admitted, durable  bool
	// waits makes each batch wait for its commit, so that the commits stay small enough for the journal.
	waits bool
	// pause follows each batch.
	pause time.Duration
}

func (r *busyRig) write(b burst) {
	builder := batch.NewBuilder(batch.None)
	builder.Append(time.Now().UnixMilli(), nil, make([]byte, 100_000))
	content := assert.Must(builder.Bytes())

	for i := range b.writers {
		config := storage.LogConfig{Create: true, Durable: b.durable, RetentionBytes: -1}.WithDefaults()
		log := assert.Must(r.data.Open(storage.Name{Topic: "t" + b.topic, Partition: int32(i)}, [16]byte{1}, config))
		r.writers.Go(func() {
			v := slices.Clone(content)
			for n := 0; n < 10*b.megabytes && wait.Sleep(r.ctx, b.pause) == nil; n++ {
				r.append(log, v, b.admitted)
				if b.waits {
					_ = log.Flush() // The test may be over.
				}
			}
			_ = log.StartFlush() // The test may be over.
		})
	}
}

func (r *busyRig) append(log *storage.Log, v batch.View, admitted bool) {
	if admitted {
		r.data.Admit(r.ctx, len(v), func() bool { return true })
		defer r.data.EndAdmission(len(v))
	}
	if _, err := log.Append(v, storage.Append{Origin: storage.Client}); err != nil {
		r.t.Errorf("append: %v", err)
	}
}

// until returns the time after which the data directory has a condition of that kind, or a minute.
func (r *busyRig) until(kind condition.Kind) (passed time.Duration) {
	isOfKind := func(c condition.Condition) bool { return c.Kind == kind }
	for ; passed < time.Minute && !slices.ContainsFunc(r.State().Own, isOfKind); passed += tick {
		r.after(tick)
	}
	return passed
}

// untilHangIsNamed returns the time from the volume's last progress to the condition, or a minute. A commit whose
// syncs have begun before the hang still ends, and the device still writes what it was given before.
func (r *busyRig) untilHangIsNamed() (passed time.Duration) {
	hangs := func(c condition.Condition) bool { return c.Kind == condition.DiskHangs }
	progress := func() int64 {
		device, _ := r.volume.Counters()
		return device.Written + r.data.Workload().Committed
	}
	last := progress()
	for passed < time.Minute && !slices.ContainsFunc(r.State().Own, hangs) {
		r.after(tick)
		passed += tick
		if now := progress(); now != last {
			last, passed = now, 0
		}
	}
	return passed
}

func TestBusyVolumeIsSaturatedAndNothingElse(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		counted bool
		burst   burst
	}{
		{"one producer", true, burst{writers: 1, megabytes: 80, admitted: true, durable: true}},
		{"forty producers", true, burst{writers: 40, megabytes: 2, admitted: true, durable: true}},
		{"a device without counters", false, burst{writers: 4, megabytes: 20, admitted: true, durable: true}},
		{"one commit of 16 s", true, burst{writers: 1, megabytes: 80, durable: true}},
		{"the flush of a log that is not durable", true, burst{writers: 1, megabytes: 80}},
	} {
		t.Run(c.name, func(t *testing.T) {
			withSampledCheckpoints(t, func(t *testing.T, checkpoints time.Duration) {
				r := newBusyRigWith(t, c.counted, nil, checkpoints)
				r.write(c.burst)

				var rate, backlog int64
				for passed := tick; passed <= time.Minute; passed += tick {
					for _, found := range r.after(tick).Own {
						if found.Kind != condition.DiskSaturated {
							t.Fatalf("after %v %v, want no other condition than saturation", passed, found)
						}
						rate = max(rate, found.Rate)
					}
					if passed > 5*time.Second {
						backlog = max(backlog, r.data.Workload().Backlog)
					}
				}

				comparesRates := checkpoints == postponedCheckpoints
				assert.Equal(t, "saturation is reported", rate > 0, true)
				// Both figures are maxima of estimates, which vary with the order in which the goroutines run.
				if comparesRates && (rate < volumeRate*3/4 || rate > volumeRate*3/2) {
					t.Errorf("saturated at %d bytes a second, want about %d", rate, volumeRate)
				}
				if comparesRates && c.burst.admitted && backlog > volumeRate*3/2 {
					t.Errorf("a backlog of %d bytes, want what the volume writes within 1.5 s", backlog)
				}
				assert.Equal(t, "megabytes committed", r.data.Workload().Committed/1e6, 80)
				assert.Equal(t, "number of conditions afterwards", len(r.State().Own), 0)
			})
		})
	}
}

func TestVolumeBelowItsLimitHasNoCondition(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newBusyRig(t, true)
		r.write(burst{writers: 1, megabytes: 30, admitted: true, durable: true, pause: 80 * ms})
		for range 30 * time.Second / tick {
			if own := r.after(tick).Own; len(own) > 0 {
				t.Fatalf("conditions %v, want none", own)
			}
		}
	})
}

// The disk moves several megabytes a second, so its rate alone would pass for that of a saturated one.
func TestSlowDiskGivesWayUnderLoad(t *testing.T) {
	t.Parallel()
	for _, latency := range []time.Duration{300 * ms, 1200 * ms} {
		withSampledCheckpoints(t, func(t *testing.T, checkpoints time.Duration) {
			r := newBusyRigWith(t, true, nil, checkpoints)
			r.volume.SetSpeed(simvolume.Speed{BytesPerSecond: 100 * volumeRate, Latency: ms})
			r.write(burst{writers: 1, megabytes: 200, admitted: true, durable: true, pause: 25 * ms})
			r.after(4 * time.Second)

			r.volume.SetSpeed(simvolume.Speed{BytesPerSecond: 100 * volumeRate, Latency: latency})
			if after := r.until(condition.DiskSlow); after > 10*time.Second {
				t.Errorf("syncs of %v are named after %v, want at most 10 s", latency, after)
			}
			r.after(5 * time.Second)
			before := r.data.Workload().Committed
			own := r.after(25 * time.Second).Own
			if len(own) == 0 || own[0].Kind != condition.DiskSlow || !own[0].GivesWay {
				t.Errorf("syncs of %v: conditions %v, want a slow disk that gives way", latency, own)
			}

			// With the least backlog the producer would get 4 MiB for each two commits.
			if rate := (r.data.Workload().Committed - before) / 25; checkpoints == postponedCheckpoints && rate < 2_000_000 {
				t.Errorf("syncs of %v: the producer gets %d bytes a second, want at least half of its 4 MB", latency, rate)
			}
		})
	}
}

// The records of that log stay in the page cache, so they are in no queue.
func TestSlowDiskIsFoundBesideALogThatIsNotDurable(t *testing.T) {
	t.Parallel()
	// The monitor does not count a sync as slow while the disk writes a flush of the log that is not durable. Syncs of 300 ms
	// are therefore reported after 11.5 to 16.5 s, depending on the order in which the goroutines run.
	for _, c := range []struct{ latency, limit time.Duration }{{300 * ms, 30 * time.Second}, {1200 * ms, 15 * time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			r := newBusyRig(t, true)
			r.volume.SetSpeed(simvolume.Speed{BytesPerSecond: 100 * volumeRate, Latency: c.latency})
			r.write(burst{writers: 1, megabytes: 150, admitted: true, durable: true, pause: 40 * ms})
			r.write(burst{topic: "cached", writers: 1, megabytes: 400, pause: 15 * ms})
			if after := r.until(condition.DiskSlow); after > c.limit {
				t.Errorf("syncs of %v are named after %v, want at most %v; conditions: %v", c.latency, after, c.limit, r.State().Own)
			}
		})
	}
}

// The probe of the latency follows a commit, so it always meets this disk in a quick moment.
func TestDiskThatStandsStillMostOfTheTimeIsSlow(t *testing.T) {
	t.Parallel()
	for _, period := range []time.Duration{1700 * ms, 2300 * ms} {
		synctest.Test(t, func(t *testing.T) {
			r := newBusyRig(t, true)
			r.volume.SetSpeed(simvolume.Speed{BytesPerSecond: 100 * volumeRate, Latency: ms})
			began := time.Now()
			r.volume.Add(vfs.Rule{Ops: vfs.OpSync | vfs.OpSyncFS, Before: func(vfs.Call) {
				if into := time.Since(began) % period; into > 100*ms {
					time.Sleep(period - into)
				}
			}})

			r.write(burst{writers: 1, megabytes: 150, admitted: true, durable: true, pause: 40 * ms})
			if after := r.until(condition.DiskSlow); after > 30*time.Second {
				t.Errorf("a stall every %v is named after %v, want at most 30 s; conditions: %v", period, after, r.State().Own)
			}
		})
	}
}

func TestSaturatedVolumeThatHangsIsFoundInTime(t *testing.T) {
	t.Parallel()
	for _, counted := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			r := newBusyRig(t, counted)
			r.write(burst{writers: 2, megabytes: 40, admitted: true, durable: true})
			if after := r.until(condition.DiskSaturated); after > 10*time.Second {
				t.Fatalf("saturated after %v, want at most 10 s", after)
			}

			resumed := make(chan struct{})
			defer close(resumed)
			r.volume.Add(vfs.Rule{Ops: vfs.OpSync | vfs.OpSyncFS, Before: func(vfs.Call) { <-resumed }})
			if after := r.untilHangIsNamed(); after > limits.Hang+2*tick {
				t.Errorf("with counters %v: the hang is named after %v, want %v and two ticks at most", counted, after, limits.Hang)
			}
		})
	}
}

func TestStuckProbeBesideTheMetadataLogIsAHangOnABusyVolume(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newBusyRig(t, true)
		r.write(burst{writers: 1, megabytes: 150, admitted: true, durable: true})
		config := storage.LogConfig{Create: true, Durable: true, Reserve: true}.WithDefaults()
		log := assert.Must(r.dirs[1].Open(storage.Name{Topic: "metadata"}, [16]byte{2}, config))
		r.writers.Go(func() {
			builder := batch.NewBuilder(batch.None)
			builder.Append(time.Now().UnixMilli(), nil, nil)
			for v := assert.Must(builder.Bytes()); wait.Sleep(r.ctx, 100*ms) == nil; {
				r.append(log, v, false)
			}
		})
		r.after(3 * time.Second)

		resumed := make(chan struct{})
		defer close(resumed)
		r.volume.Add(vfs.Rule{Ops: vfs.OpSync, Path: "/metadata/gregor-disk-probe", Before: func(vfs.Call) { <-resumed }})
		// A commit of the metadata log takes up to a second on this volume, and the time after that second is discounted.
		assert.Equal(t, "the disk hangs", r.after(2*limits.Hang).MetadataHangs, true)
	})
}
