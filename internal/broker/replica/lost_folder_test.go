// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/missing"
	"gregor/internal/testing/assert"
)

const folderOfT, savedFolder = "/data/d0/t-0", "/saved"

// withOnlyReplica runs a test on a node that has the only replica of t-0, with the values 0 to 8 in several segments.
func withOnlyReplica(t *testing.T, test func(w *world, p *Partition)) {
	synctest.Test(t, func(t *testing.T) {
		w := begin(t, vfs.NewMem(), 1)
		defer func() { w.kill() }()
		p := w.topic(1, "t", 1, func(c *TopicConfig) { c.Log.SegmentBytes, c.Log.FileDeleteDelay = 250, -1 })[0]
		for i := range 9 {
			w.produce(p, records(t, i, 1), -1)
		}
		test(w, p)
	})
}

// startAndRegister returns t-0 once its repairs have ended.
func (w *world) startAndRegister() *Partition {
	w.start(1)
	w.answerRaises()
	w.table.Registered(1)
	time.Sleep(time.Second)
	return w.table.Named("t", 0)
}

// waysToPutBack replace the folder of t-0, or copy the saved files into it.
var waysToPutBack = map[string]func(t testing.TB, disk vfs.FS){
	"replaced": func(t testing.TB, disk vfs.FS) {
		assert.NoError(t, disk.RemoveAll(folderOfT))
		assert.NoError(t, disk.Rename(savedFolder, folderOfT))
	},
	"copied": func(t testing.TB, disk vfs.FS) {
		for _, e := range assert.Must(disk.List(savedFolder)) {
			assert.NoError(t, disk.Rename(savedFolder+"/"+e.Name(), folderOfT+"/"+e.Name()))
		}
	},
}

// offsetsAndValues returns the records of a partition as offset=value.
func offsetsAndValues(p *Partition) (served []string) {
	for _, v := range assert.Must(readAll(p, p.LogStart(), ReadUncommitted)) {
		served = append(served, fmt.Sprint(v.offset, "=", v.text))
	}
	return served
}

func valuesBetween(first, next int) (values []string) {
	for i := first; i < next; i++ {
		values = append(values, fmt.Sprint(i, "=", i))
	}
	return values
}

func TestTheLostFolderOfAnOnlyReplicaIsReported(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*world){"a stop": (*world).stop, "a kill": (*world).kill} {
		for _, start := range []int64{0, 4, 9} {
			withOnlyReplica(t, func(w *world, p *Partition) {
				assert.NoError(t, p.Log().IncrementStart(start))
				time.Sleep(time.Second)
				end(w)
				assert.NoError(t, w.fs.RemoveAll(folderOfT))

				var want []missing.Range
				if start < 9 {
					want = append(want, missing.Between(start, 9))
				}
				for i := range int64(3) {
					what := fmt.Sprintf("start %d after %s, with the log's start at %d", i, name, start)
					p = w.startAndRegister()
					assert.Equal(t, what+": the lost offsets", missing.NewSet(p.Damage().Lost), want)
					assert.Equal(t, what+": the next offset", w.produce(p, records(t, int(9+i), 1), -1).LastOffset, 9+i)
					assert.Equal(t, what+": the records", offsetsAndValues(p), valuesBetween(9, int(10+i)))
					stored := assert.Must(storage.ReadStoredDir(w.fs, "/data/d0")).Logs[0]
					assert.Equal(t, what+": what blocks a handover", stored.Damage, "")
					end(w)
				}
			})
		}
	}
}

// The hole cannot be part of a segment that begins at 0, whose offsets have 31 bits.
func TestTheLostFolderOfALongLogIsReported(t *testing.T) {
	t.Parallel()
	withOnlyReplica(t, func(w *world, p *Partition) {
		const start = 5 << 30
		assert.NoError(t, p.Log().TruncateFully(start))
		w.elect(1, 1, 1)
		w.produce(p, records(t, 0, 3), -1)
		w.stop()
		assert.NoError(t, w.fs.RemoveAll(folderOfT))

		p = w.startAndRegister()
		time.Sleep(time.Minute)
		assert.Equal(t, "the damage", p.Damage(), Damage{Lost: []missing.Range{missing.Between(start, start+3)}})
		assert.Equal(t, "the next offset", w.produce(p, records(t, 0, 1), -1).LastOffset, start+3)
		assert.Equal(t, "the records", offsetsAndValues(p), []string{fmt.Sprint(start+3, "=0")})
	})
}

func TestAFolderThatIsRightlyAbsentIsNoLoss(t *testing.T) {
	t.Parallel()
	assign := func(w *world, node, epoch int32) {
		m := ledBy(node, epoch)
		m.Replicas, m.ISR = []int32{node}, []int32{node}
		w.img, _, _ = w.img.With([]meta.Record{meta.PartitionRecord{Topic: meta.UUID{1}, Partition: m}})
	}
	for name, whileDown := range map[string]func(w *world){
		"a topic that was deleted and created again": func(w *world) {
			w.img, _, _ = w.img.With([]meta.Record{
				meta.RemoveTopicRecord{ID: meta.UUID{1}},
				meta.TopicRecord{Name: "t", ID: meta.UUID{2}}, meta.PartitionRecord{Topic: meta.UUID{2}, Partition: ledBy(1, 0)},
			})
			assert.NoError(t, w.fs.RemoveAll(folderOfT))
		},
		"a partition that has moved away, and is assigned here again": func(w *world) {
			assign(w, 2, 1)
			w.start(1)
			w.stop()
			assign(w, 1, 2)
		},
		"a log that was deleted without being opened": func(w *world) {
			w.open(1)
			assert.NoError(t, w.dirs[0].Delete(storage.Name{Topic: "t"}))
			w.stop()
		},
		"a partition that never had records": func(w *world) {
			w.start(1)
			w.mustApply(meta.RemoveTopicRecord{ID: meta.UUID{1}})
			w.topic(2, "t", 1, nil)
			w.stop()
			assert.NoError(t, w.fs.RemoveAll(folderOfT))
		},
	} {
		withOnlyReplica(t, func(w *world, _ *Partition) {
			w.stop()
			whileDown(w)
			p := w.startAndRegister()
			assert.Equal(t, name+": the damage", p.Damage(), Damage{})
			assert.Equal(t, name+": the end", p.LogEnd(), 0)
			assert.Equal(t, name+": the reports in the log", len(w.corrupt), 0)
		})
	}
}

func TestAFolderThatIsPutBackIsServed(t *testing.T) {
	t.Parallel()
	for way, putBack := range waysToPutBack {
		for _, start := range []int{0, 4} {
			for _, isWritten := range []bool{false, true} {
				withOnlyReplica(t, func(w *world, p *Partition) {
					assert.NoError(t, p.Log().IncrementStart(int64(start)))
					assert.Must(p.Log().Retain(steady.At(time.Now())))
					w.stop()
					assert.NoError(t, w.fs.Rename(folderOfT, savedFolder))
					p = w.startAndRegister()
					if isWritten {
						w.produce(p, records(t, 9, 2), -1)
					}
					assert.Must(p.Log().Retain(steady.At(time.Now().Add(time.Hour)))) // It must not give up the lost offsets.
					w.stop()
					putBack(t, w.fs)

					want, lost := valuesBetween(start, 9), []missing.Range(nil)
					switch {
					case isWritten && way == "copied":
						want = valuesBetween(start, 11)
					case isWritten:
						lost = append(lost, missing.Between(9, 11))
					}
					for i := range 2 {
						what := fmt.Sprintf("start %d (%s, from offset %d, written: %t)", i, way, start, isWritten)
						p = w.startAndRegister()
						assert.Equal(t, what+": the lost offsets before any read", missing.NewSet(p.Damage().Lost), lost)
						assert.Equal(t, what+": the records", offsetsAndValues(p), want)
						w.stop()
					}
				})
			}
		}
	}
}

// A log begins at 0 again if its durable point is lost too, if it has other replicas, and in releases before 0.10.
func TestAFolderThatIsPutBackOverALogThatBeganAgain(t *testing.T) {
	t.Parallel()
	for way, putBack := range waysToPutBack {
		for _, written := range []int{0, 2} {
			withOnlyReplica(t, func(w *world, p *Partition) {
				w.stop()
				assert.NoError(t, w.fs.Rename(folderOfT, savedFolder))
				assert.NoError(t, w.fs.Remove("/data/d0/gregor-durable-points"))
				w.start(1)
				w.elect(1, 1, 1)
				var lost []missing.Range
				if written > 0 {
					w.produce(w.table.Named("t", 0), records(t, 100, written), -1)
					lost = append(lost, missing.Between(0, int64(written)))
				}
				w.stop()
				putBack(t, w.fs)

				what := fmt.Sprintf("%s after %d new records", way, written)
				if written == 0 {
					w.start(1)
					assert.Equal(t, what+": the end before the registration", w.table.Named("t", 0).LogEnd(), 9)
					w.stop()
				}
				for range 2 {
					p = w.startAndRegister()
					assert.Equal(t, what+": the lost offsets before any read", p.Damage().Lost, lost)
					assert.Equal(t, what+": the records", offsetsAndValues(p), valuesBetween(0, 9))
					w.stop()
				}
			})
		}
	}
}
