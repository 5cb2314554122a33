// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"slices"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
)

// snapshot returns a copy of a disk with everything that was written to it.
func snapshot(fs vfs.FS) *vfs.Mem {
	return fs.(*vfs.Mem).CrashClone(func(n int64) int64 { return n - 1 })
}

// register does what a node does for a registration.
func (w *world) register(epoch int64) {
	w.t.Helper()
	b := meta.Broker{ID: 1, Epoch: epoch}
	if old := w.img.Broker(1); old != nil {
		b.Generation = old.Generation
	}
	for _, d := range w.dirs {
		d.SetBrokerEpoch(epoch)
		b.Dirs = append(b.Dirs, d.ID())
	}
	w.mustApply(meta.BrokerRecord{Broker: b})
	w.answerRaises()
}

// raiseGeneration raises the generation, and has the controller record it.
func (w *world) raiseGeneration() {
	w.t.Helper()
	b := *w.img.Broker(1)
	generation, err := w.table.RaiseGeneration(&b)
	if err != nil {
		w.t.Fatal(err)
	}
	b.Generation = generation
	w.mustApply(meta.BrokerRecord{Broker: b})
}

// assign gives partition 0 of topic 1 other replicas, of which the first leads in a new epoch.
func (w *world) assign(replicas ...int32) {
	w.t.Helper()
	m := ledBy(replicas[0], w.img.TopicByID(meta.UUID{1}).Partition(0).LeaderEpoch+1)
	m.Replicas, m.ISR, m.Dirs = replicas, replicas[:1], make([]meta.UUID, len(replicas))
	w.mustApply(meta.PartitionRecord{Topic: meta.UUID{1}, Partition: m})
}

func TestOlderCopyOfADiskIsReportedAsLost(t *testing.T) {
	t.Parallel()
	write := func(w *world) { w.produce(w.table.Named("t", 0), records(w.t, 0, 1), -1) }
	for _, c := range []struct {
		name string
		run  func(w *world) (disk vfs.FS) // stops the broker, and returns what it starts on
		lost bool
	}{
		{"a clean stop", func(w *world) vfs.FS { w.raiseGeneration(); w.stop(); return w.fs }, false},
		{"a kill", func(w *world) vfs.FS { w.raiseGeneration(); w.kill(); return w.fs }, false},
		{"a kill right after a registration", func(w *world) vfs.FS {
			w.raiseGeneration()
			w.stop()
			w.start(1)
			w.register(20)
			w.kill()
			return w.fs
		}, false},
		{"a backup from before the last run, without generations", func(w *world) vfs.FS {
			w.stop()
			backup := snapshot(w.fs)
			w.start(1)
			w.register(20)
			write(w)
			w.kill()
			return backup
		}, true},
		{"a snapshot of the running broker", func(w *world) vfs.FS {
			w.raiseGeneration()
			backup := snapshot(w.fs)
			write(w)
			w.raiseGeneration()
			w.kill()
			return backup
		}, true},
		{"a log that was removed after a clean stop", func(w *world) vfs.FS {
			w.stop()
			if err := w.fs.RemoveAll("/data/d0/t-0"); err != nil {
				w.t.Fatal(err)
			}
			return w.fs
		}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := begin(t, vfs.NewMem(), 1)
			w.register(10)
			w.topic(1, "t", 1, nil)
			w.assign(1, 2)
			write(w)
			w.fs = c.run(w)
			w.start(1)
			defer w.stop()
			var want []Loss
			if c.lost {
				want = []Loss{{Place: Place{Topic: meta.UUID{1}}, Gone: true}}
			}
			if got := w.table.Losses(); !slices.Equal(got, want) {
				t.Errorf("losses = %v, want %v", got, want)
			}
			if _, leads := w.table.Named("t", 0).LeaderEpoch(); leads && c.lost {
				t.Error("the replica leads in the epoch of before, want a new epoch first")
			}
		})
	}
}

func TestOutdatedDirectory(t *testing.T) {
	t.Parallel()
	listed, other := meta.UUID{1}, meta.UUID{2}
	registered := &meta.Broker{Epoch: 20, Generation: 5, Dirs: []meta.UUID{listed}}
	dated := func(id meta.UUID, epoch, number int64) dirHistory {
		return dirHistory{id: id, cleanEpoch: -1, dated: true, generation: storage.Generation{BrokerEpoch: epoch, Number: number}}
	}
	for _, c := range []struct {
		name    string
		history dirHistory
		want    bool
	}{
		{"at the recorded generation", dated(listed, 20, 5), false},
		{"at one that was not reported", dated(listed, 20, 6), false},
		{"at an earlier one", dated(listed, 20, 4), true},
		{"a copy from before there were generations", dated(listed, 0, 0), true},
		{"with a damaged file", dirHistory{id: listed, cleanEpoch: -1}, false},
		{"failed during the last run", dated(other, 20, 4), false},
		{"missing during the last run", dated(other, 10, 4), true},
		{"new", dated(other, 0, 0), false},
		{"closed by a process that did not register", dirHistory{id: listed, cleanEpoch: 0}, false},
		{"closed in an earlier run", dirHistory{id: listed, cleanEpoch: 10}, true},
	} {
		if got := c.history.outdated(registered); got != c.want {
			t.Errorf("%s: outdated = %v, want %v", c.name, got, c.want)
		}
	}
}

// A clone waits for its id while the original runs, and registers when that has stopped.
func TestCloneNoticesThatTheOriginalWentOn(t *testing.T) {
	t.Parallel()
	w := begin(t, vfs.NewMem(), 1)
	w.register(10)
	w.topic(1, "t", 1, nil)
	w.assign(1, 2)
	w.raiseGeneration()
	w.stop()
	w.start(1)
	defer w.stop()
	w.table.caughtUp.Store(false) // It has not registered yet.
	original := *w.img.Broker(1)
	original.Generation++
	w.mustApply(meta.BrokerRecord{Broker: original})
	if got := w.table.Losses(); len(got) != 1 || !got[0].Gone {
		t.Errorf("losses = %v, want the whole log", got)
	}
}

func TestDirectoryThatMissedAStartDoesNotReplaceANewerLog(t *testing.T) {
	t.Parallel()
	w := begin(t, vfs.NewMem(), 2)
	w.register(10)
	w.produce(w.topic(1, "t", 1, nil)[0], records(t, 0, 1), -1)
	w.stop()
	rename := func(from, to string) {
		if err := w.fs.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}
	rename("/data/d0", "/data/unmounted")
	rename("/data/d1", "/data/d0")
	w.start(1)
	w.register(20)
	w.produce(w.table.Named("t", 0), records(t, 0, 7), -1)
	w.stop()
	rename("/data/d0", "/data/d1")
	rename("/data/unmounted", "/data/d0")
	for start := range int64(2) {
		w.start(2)
		w.register(30 + start)
		if got := w.table.Named("t", 0).LogEnd(); got != 7 {
			t.Errorf("start %d with both directories: the log ends at %d, want 7", start+1, got)
		}
		w.stop()
	}
	if _, err := w.fs.Stat("/data/d0/t-0.outdated.1"); err != nil {
		t.Errorf("the older copy is not kept: %v", err)
	}
}

func TestReplicaThatWasMovedAwayMeanwhile(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name          string
		leader, epoch int32
		deleted       bool
	}{
		{"is deleted", 2, 4, true},
		{"is kept while the partition has no leader", meta.NoLeader, 4, false},
		{"is kept if the metadata are older than the log", 2, 3, false},
	} {
		w := begin(t, vfs.NewMem(), 1)
		p := w.topic(1, "t", 1, nil)[0]
		w.elect(1, 1, 3)
		w.produce(p, records(t, 0, 1), -1)
		w.stop()
		moved := ledBy(c.leader, c.epoch)
		moved.Replicas, moved.ISR = []int32{2}, []int32{2}
		img, _, err := w.img.With([]meta.Record{meta.PartitionRecord{Topic: meta.UUID{1}, Partition: moved}})
		if err != nil {
			t.Fatal(err)
		}
		w.img = img
		w.start(1)
		want := []storage.Name{{Topic: "t"}}
		if c.deleted {
			want = nil
		}
		if got := w.logsOnDisk(); !slices.Equal(got, want) || !slices.Equal(w.strays, want) {
			t.Errorf("%s: on disk %v and reported %v, want %v", c.name, got, w.strays, want)
		}
		w.stop()
	}
}
