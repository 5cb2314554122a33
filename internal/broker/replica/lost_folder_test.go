// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/missing"
	"gregor/internal/protocol/batch"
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

func TestATieredPartitionLosesOnlyWhatIsNotUploadedWithItsFolder(t *testing.T) {
	t.Parallel()
	for uploaded, want := range map[int64][]missing.Range{6: {missing.Between(6, 9)}, 9: nil} {
		withOnlyReplica(t, func(w *world, _ *Partition) {
			w.mustApply(meta.PointerRecord{Topic: meta.UUID{1}, Pointer: meta.Pointer{Sequence: 1, Mode: meta.ModeTiered, End: uploaded}})
			w.stop()
			assert.NoError(t, w.fs.RemoveAll(folderOfT))

			for i := range int64(2) {
				what := fmt.Sprintf("start %d with %d uploaded records", i, uploaded)
				p := w.startAndRegister()
				assert.Equal(t, what+": the lost offsets", p.Damage().Lost, want)
				assert.Equal(t, what+": the copies of truncated records", len(assert.Must(p.Log().Truncated())), 0)
				assert.Equal(t, what+": the local start", p.Log().Start(), uploaded)
				assert.Equal(t, what+": the repaired ranges", p.Damage().Repaired, 0)
				assert.Equal(t, what+": the lost offsets have no epoch, unlike in the store", p.Log().EpochAt(uploaded) < 0, false)
				assert.Equal(t, what+": the next offset", w.produce(p, records(t, 9, 1), -1).LastOffset, 9+i)
				w.stop()
			}
		})
	}
}

// A link and a restore continue at the end of the log, so they would skip records that their source still has.
func TestAnImportCopiesItsLostFolderAgain(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		meta.Import
		end int64
	}{
		"a mirror":         {meta.Import{Phase: meta.ImportCopying, Link: "old"}, 0},
		"a restore":        {meta.Import{Phase: meta.ImportCopying, Hidden: true}, 0},
		"a stopped mirror": {meta.Import{Phase: meta.ImportCopying, Link: "old", Stopped: "The source was truncated."}, 9},
		"a promoted topic": {meta.Import{Phase: meta.ImportEnded, Link: "old"}, 9},
	} {
		withOnlyReplica(t, func(w *world, _ *Partition) {
			w.setImport(&c.Import)
			w.stop()
			assert.NoError(t, w.fs.RemoveAll(folderOfT))

			p := w.startAndRegister()
			assert.Equal(t, name+": the end", p.LogEnd(), c.end)
			assert.Equal(t, name+": a loss is reported", len(p.Damage().Lost) > 0, c.end > 0)
		})
	}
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

// afterLostFolder saves the folder of t-0, runs the node without it, copies the saved files back, and returns t-0.
func afterLostFolder(t *testing.T, w *world, meanwhile func(p *Partition)) *Partition {
	w.stop()
	assert.NoError(t, w.fs.Rename(folderOfT, savedFolder))
	w.startAndRegister()
	w.elect(1, 1, 5)
	meanwhile(w.table.Named("t", 0))
	w.stop()
	waysToPutBack["copied"](t, w.fs)
	return w.startAndRegister()
}

// The old checkpoint of leader epochs lacks those of the new segments, which a recovery does not read once they are sealed.
func TestFilesThatArePutBackLeaveNewSegmentsIntact(t *testing.T) {
	t.Parallel()
	withOnlyReplica(t, func(w *world, _ *Partition) {
		p := afterLostFolder(t, w, func(p *Partition) {
			for i := 9; i < 20; i++ {
				w.produce(p, records(t, i, 1), -1)
			}
		})
		assert.Equal(t, "the damage", p.Damage(), Damage{})
		assert.Equal(t, "the records", offsetsAndValues(p), valuesBetween(0, 20))
		assert.Equal(t, "records have returned", p.Log().RecordsReturned(), true)
	})
}

// The gap that such a file leaves looks like the work of compaction.
func TestAFileThatIsPutBackOverACompactedSegmentIsALoss(t *testing.T) {
	t.Parallel()
	for _, n := range []int{1, 15} { // The old file is larger, and then smaller, than the one that it replaces.
		withOnlyReplica(t, func(w *world, _ *Partition) {
			compacted := *w.configs["t"]
			compacted.Log.Compact, compacted.Log.Delete = true, false
			w.configs["t"] = &compacted
			p := afterLostFolder(t, w, func(p *Partition) {
				record := batch.View(records(t, 9, n))
				w.produce(p, record, -1)
				record.SetBaseOffset(9)
				record.SetLeaderEpoch(5)
				assert.NoError(t, p.Log().Roll())
				w.produce(p, records(t, 9+n, 1), -1)

				merged := assert.Must(p.Log().NewCleaned(0))
				assert.NoError(t, merged.Append(missing.NewMarker(missing.Between(0, 9), p.Log().EpochAt(0))))
				assert.NoError(t, merged.Append(record))
				assert.NoError(t, p.Log().Replace([]int64{0, 9}, merged))
				assert.NoError(t, p.Log().NoteCompacted(int64(9+n)))
			})
			assert.Equal(t, "the lost offsets", missing.NewSet(p.Damage().Lost), []missing.Range{missing.Between(9, int64(9+n))})
		})
	}
}

// The store may have the loss marker by now, and serves it once the local retention has passed.
func TestATieredPartitionKeepsItsLossAfterFilesArePutBack(t *testing.T) {
	t.Parallel()
	withOnlyReplica(t, func(w *world, _ *Partition) {
		tiered := *w.configs["t"]
		tiered.Log.Tiered = true
		w.configs["t"] = &tiered
		p := afterLostFolder(t, w, func(*Partition) {})
		assert.Equal(t, "the lost offsets", missing.NewSet(p.Damage().Lost), []missing.Range{missing.Between(0, 9)})
	})
}

// A log begins at 0 again if its durable point is lost too, if it has other replicas, and in releases before 0.10.
func TestAFolderThatIsPutBackOverALogThatBeganAgain(t *testing.T) {
	t.Parallel()
	for way, putBack := range waysToPutBack {
		for _, written := range []int{0, 2} {
			withOnlyReplica(t, func(w *world, _ *Partition) {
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
					p := w.startAndRegister()
					assert.Equal(t, what+": the lost offsets before any read", p.Damage().Lost, lost)
					assert.Equal(t, what+": the records", offsetsAndValues(p), valuesBetween(0, 9))
					w.stop()
				}
			})
		}
	}
}

func TestTheFolderOfAnotherTopicIsKeptAndNotServed(t *testing.T) {
	t.Parallel()
	const metadata = "version: 0\ntopic_id: q6R7cXnJTyKkP0sV2mZb1A"
	for name, end := range map[string]func(*world){"a stop": (*world).stop, "a kill": (*world).kill} {
		withOnlyReplica(t, func(w *world, _ *Partition) {
			end(w)
			assert.NoError(t, vfs.WriteFileAtomic(w.fs, folderOfT+"/partition.metadata", []byte(metadata)))
			const segment = "/00000000000000000000.log"
			records := assert.Must(vfs.ReadFile(w.fs, folderOfT+segment))

			p := w.startAndRegister()
			assert.Equal(t, name+": the lost offsets", missing.NewSet(p.Damage().Lost), []missing.Range{missing.Between(0, 9)})
			assert.Equal(t, name+": the records", offsetsAndValues(p), nil)
			assert.Equal(t, name+": the kept segment", assert.Must(vfs.ReadFile(w.fs, folderOfT+".outdated.1"+segment)), records)
		})
	}
}

func TestTheFolderOfADeletedTopicIsKeptOnlyIfItWasPutBack(t *testing.T) {
	t.Parallel()
	const segment, aside = "/00000000000000000000.log", folderOfT + ".outdated.1"
	newID := meta.UUID(bytes.Repeat([]byte{2}, 16)) // An id that differs in few bytes would count as a damaged one.
	again := []meta.Record{
		meta.RemoveTopicRecord{ID: meta.UUID{1}},
		meta.TopicRecord{Name: "t", ID: newID},
		meta.PartitionRecord{Topic: newID, Partition: ledBy(1, 0)},
	}

	withOnlyReplica(t, func(w *world, _ *Partition) {
		w.copyFolderOfT(savedFolder)
		records := assert.Must(vfs.ReadFile(w.fs, savedFolder+segment))
		w.mustApply(again[0])
		w.mustApply(again[1:]...)
		time.Sleep(time.Minute)
		w.kill()
		waysToPutBack["replaced"](t, w.fs)

		assert.Equal(t, "the records of the new topic", offsetsAndValues(w.startAndRegister()), nil)
		kept, _ := vfs.ReadFile(w.fs, aside+segment)
		assert.Equal(t, "the kept segment", kept, records)
	})

	for _, durable := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			w := begin(t, vfs.NewMem(), 1)
			defer func() { w.kill() }()
			w.produce(w.topic(1, "t", 1, func(c *TopicConfig) { c.Log.Durable = durable })[0], records(t, 0, 1), -1)
			w.kill()

			img, _, err := w.img.With(again)
			assert.NoError(t, err)
			w.img = img
			w.start(1)
			if _, err := w.fs.Stat(aside); err == nil {
				t.Errorf("durable=%t: the log of a topic that was deleted while the broker was down is kept", durable)
			}
		})
	}
}

func (w *world) copyFolderOfT(to string) {
	assert.NoError(w.t, w.fs.MkdirAll(to))
	for _, e := range assert.Must(w.fs.List(folderOfT)) {
		content := assert.Must(vfs.ReadFile(w.fs, folderOfT+"/"+e.Name()))
		assert.NoError(w.t, vfs.WriteFileAtomic(w.fs, to+"/"+e.Name(), content))
	}
}

func TestACopyOfAFolderInANewTopicDoesNotHarmTheOriginal(t *testing.T) {
	t.Parallel()
	withOnlyReplica(t, func(w *world, _ *Partition) {
		const folderOfU = "/data/d0/u-0"
		w.kill()
		img, _, err := w.img.With([]meta.Record{
			meta.TopicRecord{Name: "u", ID: meta.UUID{2}}, meta.PartitionRecord{Topic: meta.UUID{2}, Partition: ledBy(1, 0)},
		})
		assert.NoError(t, err)
		w.img, w.configs["u"] = img, w.configs["t"]
		w.copyFolderOfT(folderOfU)

		p := w.startAndRegister()
		assert.Equal(t, "the records of the original", offsetsAndValues(p), valuesBetween(0, 9))
		assert.Equal(t, "the original has its durable point", w.dirs[0].HasDurablePoint(p.Log().Name(), meta.UUID{1}), true)
		assert.Equal(t, "the records of the new topic", offsetsAndValues(w.table.Named("u", 0)), nil)
		assert.Equal(t, "the renamed folders", w.dirs[0].OutdatedFolders(),
			[]storage.OutdatedFolder{{Path: folderOfU + ".outdated.1", Name: storage.Name{Topic: "u"}, TopicID: meta.UUID{1}}})
	})
}

// The leader may never return. An unclean election then needs a replica that still knows the offsets.
func TestAFollowerKeepsItsLostOffsetsUntilItsLeaderAnswers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		defer c.close()
		c.topic(1, "t", 1, nil)
		assert.Must(c.produce(c.member(1), "t", records(t, 0, 9)))
		c.same("t", 9)

		c.link(2, 1, false)
		c.restartAfter(2, func(disk vfs.FS) { assert.NoError(t, disk.RemoveAll("/d2/t-0")) })
		assert.Equal(t, "the ISR", c.isr(1), []int32{1})
		assert.Equal(t, "the end without an answer", c.member(2).table.Named("t", 0).LogEnd(), 9)

		c.link(2, 1, true)
		time.Sleep(time.Minute)
		assert.Equal(t, "the ISR after the copy", c.isr(1), []int32{1, 2})
		c.same("t", 9)
	})
}
