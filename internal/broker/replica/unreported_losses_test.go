// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/testing/assert"
)

// noteBoot tells the directories that the controller has recorded the losses.
func (w *world) noteBoot() {
	for _, d := range w.dirs {
		d.NoteBoot()
	}
}

// withNineRecords returns a registered node that leads t-0, which has another replica outside the ISR.
func withNineRecords(t *testing.T, isDurable bool) (*world, *vfs.Mem) {
	t.Helper()
	mem := vfs.NewMem()
	mem.SetCacheID("first boot")
	w := &world{t: t, fs: mem, root: "/data", img: meta.Empty(), configs: map[string]*TopicConfig{}, reportsLosses: true}
	w.start(1)
	w.noteBoot()

	p := w.topic(1, "t", 1, func(x *TopicConfig) { x.Log.Durable = isDurable })[0]
	x := ledBy(1, 1)
	x.Replicas, x.Dirs = []int32{1, 2}, []meta.UUID{w.dirs[0].ID(), {}}
	w.mustApply(meta.PartitionRecord{Topic: meta.UUID{1}, Index: 0, Partition: x})
	for i := range 9 {
		w.produce(p, records(t, i, 1), -1)
	}
	return w, mem
}

// endsBeforeRegistration are the ways in which a start can end before the controller has its report.
var endsBeforeRegistration = map[string]func(w *world){
	"a stop": (*world).stop,
	"a kill": (*world).kill,
	"a stop, and a start that gets no metadata": func(w *world) {
		w.stop()
		w.open(1)
		w.stop()
	},
	"a power cut": func(w *world) {
		w.kill()
		mem := w.fs.(*vfs.Mem).CrashClone(func(int64) int64 { return 0 })
		mem.SetCacheID("another boot")
		w.fs = mem
	},
}

func TestEveryStartReportsALossUntilTheControllerHasIt(t *testing.T) {
	t.Parallel()
	const folder, file = "/data/d0/t-0", "/data/d0/t-0/00000000000000000000.log"
	reboot := func(_ *testing.T, m *vfs.Mem) { m.SetCacheID("second boot") }
	cutShort := func(t *testing.T, m *vfs.Mem) { shorten(t, m, file) }
	removeFile := func(t *testing.T, m *vfs.Mem) { remove(t, m, file) }
	removeFolder := func(t *testing.T, m *vfs.Mem) { remove(t, m, folder) }
	for _, c := range []struct {
		name               string
		isDurable, isClean bool
		whileDown          func(*testing.T, *vfs.Mem)
		isGone             bool
	}{
		{"a power cut", false, false, reboot, false},
		{"an end that was not flushed", false, false, cutShort, false},
		{"a folder that was not flushed", false, false, removeFolder, false},
		{"a durable end", true, false, cutShort, false},
		{"all segments", true, false, removeFile, true},
		{"a folder", true, false, removeFolder, true},
		{"a folder after a clean stop", true, true, removeFolder, true},
	} {
		for ending, end := range endsBeforeRegistration {
			t.Run(c.name+", then "+ending, func(t *testing.T) {
				w, mem := withNineRecords(t, c.isDurable)
				if c.isClean {
					w.stop()
				} else {
					w.kill()
				}
				c.whileDown(t, mem)

				want := []Loss{{Place{meta.UUID{1}, 0}, c.isGone}}
				w.start(1)
				assert.Equal(t, "the losses of the first start", w.table.Losses(), want)
				for range 2 {
					end(w)
					w.start(1)
					assert.Equal(t, "the losses of a later start", w.table.Losses(), want)
				}

				w.noteBoot()
				w.stop()
				w.start(1)
				assert.Equal(t, "the losses after the registration", w.table.Losses(), nil)
				assert.Equal(t, "the stop after the registration was clean", w.dirs[0].Clean(), true)
				w.stop()
			})
		}
	}
}

func TestStopsBeforeTheRegistrationInventNoLoss(t *testing.T) {
	t.Parallel()
	for _, isDurable := range []bool{false, true} {
		w, mem := withNineRecords(t, isDurable)
		w.stop()
		mem.SetCacheID("second boot")

		// The topic u is created while the node is down, so its log is rightly absent.
		w.configs["u"] = &TopicConfig{Log: storage.LogConfig{Durable: isDurable}.WithDefaults()}
		img, _, err := w.img.With([]meta.Record{
			meta.TopicRecord{Name: "u", ID: meta.UUID{2}}, meta.PartitionRecord{Topic: meta.UUID{2}, Partition: ledBy(1, 0)},
		})
		assert.NoError(t, err)
		w.img = img

		for range 3 {
			w.start(1)
			assert.Equal(t, "the losses", w.table.Losses(), nil)
			assert.Equal(t, "the stop was clean", w.dirs[0].Clean(), true)
			w.stop()
		}
	}
}
