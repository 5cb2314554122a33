// SPDX-License-Identifier: Apache-2.0

package keyindex

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

var tinyRuns = Tuning{RunEntries: 10}

func TestARestartReadsOnlyTheEndOfTheLog(t *testing.T) {
	withModel(t, vfs.NewMem(), tinyRuns, func(m *model) {
		m.settle()
		m.write("a", 102)
		before := m.wantReady("a1")
		m.reads.Store(0)
		m.restartOn(m.fs)
		assert.Equal(t, "the status", m.wantReady("a1"), before)
		assert.Equal(t, "reads of the log", m.reads.Load(), 1)
	})
}

func TestRunsHoldOnlyCommittedOffsets(t *testing.T) {
	withModel(t, vfs.NewMem(), tinyRuns, func(m *model) {
		m.add(batchOf(0, slices.Repeat([]string{"a"}, 30)...))
		assert.NoError(m.t, m.CatchUp())
		assert.Equal(t, "runs before the commit", m.wantReady("a").Runs, 0)
		m.commit()
		assert.Equal(t, "runs after the commit", m.wantReady("a").Runs, 3)
	})
}

func TestCatchUpIsBoundedAndWorksWhileStalled(t *testing.T) {
	withModel(t, vfs.NewMem(), Tuning{}, func(m *model) {
		m.stalled.Store(true)
		m.write("a", 5)
		assert.Equal(t, "unindexed before CatchUp", m.check(m.query("a1")), 5)
		assert.NoError(m.t, m.CatchUp())
		assert.Equal(t, "unindexed after CatchUp", m.check(m.query("a1")), 0)

		m.add(batchOf(5, slices.Repeat([]string{"b"}, maxTableEntries)...))
		assert.Equal(t, "CatchUp with a full table", m.CatchUp(), ErrBehind)
		m.commit()
		m.stalled.Store(false)
		m.wantReady("a1")
	})
}

func TestRunsOfAnotherHistoryAreNotLoaded(t *testing.T) {
	for name, change := range map[string]func(m *model){
		"topic": func(m *model) { m.topic[0]++ },
		"epoch": func(m *model) { m.epoch++ },
		"end":   func(m *model) { m.local, m.bounds = m.local[:5], Bounds{Committed: 5, End: 5} },
	} {
		withModel(t, vfs.NewMem(), tinyRuns, func(m *model) {
			m.write("a", 10)
			m.wantReady("a1")
			m.Close()
			m.local, m.stored, m.bounds = nil, nil, Bounds{}
			m.write("b", 10)
			change(m)
			m.open()
			assert.Equal(t, "runs dropped for their "+name, m.wantReady("b1").Dropped, 1)
		})
	}
}

func TestRemovedRunsDoNotReturnAfterAPowerCut(t *testing.T) {
	for _, isSwitchedOff := range []bool{false, true} {
		mem := vfs.NewMem()
		withModel(t, mem, tinyRuns, func(m *model) {
			m.write("a", 20)
			m.wantReady("a1")
			assert.NoError(m.t, mem.SyncFS("/"))
			m.stalled.Store(true)
			if isSwitchedOff {
				assert.NoError(m.t, m.Remove())
			}
			m.truncate(5)
			m.write("b", 15)

			m.restartOn(mem.CrashClone(dropUnsynced))
			m.stalled.Store(false)
			m.wantReady("b1")
		})
	}
}

func TestATruncationCancelsWorkUnderWay(t *testing.T) {
	for _, written := range []Span{{30, 40}, {0, 40}} { // a table, and a merge
		fs := vfs.NewFaulty(vfs.NewMem())
		withModel(t, fs, tinyRuns, func(m *model) {
			arrived, proceed := make(chan struct{}), make(chan struct{})
			name := fmt.Sprintf("%020d-%020d-*", written.First, written.Next)
			fs.Add(vfs.Rule{Ops: vfs.OpWrite, Path: name, Times: 1, Before: func(vfs.Call) {
				close(arrived)
				<-proceed
			}})
			m.settle()
			m.write("a", 40)
			<-arrived
			synctest.Wait()

			m.stalled.Store(true)
			m.truncate(35)
			m.write("b", 5)
			close(proceed)
			synctest.Wait()
			m.check(m.query("b7"))
			m.stalled.Store(false)
			m.wantReady("b7")
		})
	}
}

func TestADamagedPageDropsItsRun(t *testing.T) {
	withModel(t, vfs.NewMem(), Tuning{RunEntries: 1000}, func(m *model) {
		m.add(batchOf(0, slices.Repeat([]string{"a"}, 1000)...))
		m.commit()
		m.wantReady("a")
		m.stalled.Store(true)
		damage(m.fs, m.files()[0], pageBytes+pageHeaderBytes+leafEntryBytes-1)

		assert.Equal(t, "unindexed offsets", m.check(m.query("a")), 1000)
		assert.Equal(t, "incomplete", m.Status().Incomplete(), true)
		m.stalled.Store(false)
		assert.Equal(t, "dropped runs", m.wantReady("a").Dropped, 1)
	})
}

func TestATornSmallRunIsRebuiltWithoutAReport(t *testing.T) {
	withModel(t, vfs.NewMem(), tinyRuns, func(m *model) {
		m.write("a", 10)
		m.wantReady("a1")
		damage(m.fs, m.files()[0], pageHeaderBytes)
		m.restartOn(m.fs)
		assert.Equal(t, "runs reported as damaged", m.wantReady("a1").Dropped, 0)
	})
}

func TestUnreadableRecordsBlockOnlyTheirOwnRange(t *testing.T) {
	withModel(t, vfs.NewMem(), tinyRuns, func(m *model) {
		m.settle()
		m.change(func() { m.unreadable = Span{33, 35} })
		m.write("a", 100)
		s := m.settle()
		if s.State.String() != "blocked" || s.Unindexed != 2 || !errors.Is(s.Err, errUnreadable) {
			t.Errorf("the status is %+v, want two blocked offsets", s)
		}
		m.change(func() { m.unreadable = Span{} })
		m.wantReady("a3")
	})
}

// A client may wait for a table to be written, but none waits for a merge.
func TestOnlyMergesAreWrittenInTheBackground(t *testing.T) {
	withModel(t, vfs.NewMem(), tinyRuns, func(m *model) {
		var files atomic.Int64
		m.inBackground = func(f vfs.File) io.WriterAt {
			files.Add(1)
			return f
		}
		m.restartOn(m.fs)
		m.settle()
		for _, step := range []struct{ records, merges int }{{30, 0}, {10, 1}} {
			m.write("a", step.records)
			m.wantReady("a3")
			assert.Equal(t, "files that were written in the background", int(files.Load()), step.merges)
		}
	})
}

func TestAFullDiskDelaysTheIndex(t *testing.T) {
	withModel(t, vfs.NewMem(), tinyRuns, func(m *model) {
		m.settle()
		m.isFull.Store(true)
		m.write("a", 100)
		if s := m.settle(); s.State != Blocked || !errors.Is(s.Err, errNoRoom) || len(m.files()) > 0 {
			t.Errorf("the status is %+v with the files %v, want an index that waits for space", s, m.files())
		}
		m.isFull.Store(false)
		m.wantReady("a3")
	})
}

func TestUnknownRecordsAreCandidatesForEveryKey(t *testing.T) {
	for _, runEntries := range []int{7, 100} {
		withModel(t, vfs.NewMem(), Tuning{RunEntries: runEntries}, func(m *model) {
			m.settle()
			garbled := batchOf(9, "a", "a", "a")
			garbled[len(garbled)-8] = 0x7f
			marker := batch.EndTxnMarker(batch.Commit, 1, 1, 0, 0)
			marker.SetBaseOffset(12)
			for _, v := range []batch.View{batch.Filler(0, 4), batchOf(8, "a"), garbled, marker} {
				m.add(v)
			}
			m.commit()
			assert.Equal(t, "the state", m.settle().State, Ready)

			found, _ := m.Find(m.query("b"))
			assert.Equal(t, "the answer", found, Found{Offsets: []int64{0, 3, 4, 7, 9, 11}, Reached: 13, HasUnknown: true})
		})
	}
}

func TestRunsShrinkWithTheLog(t *testing.T) {
	for name, shrink := range map[string]func(m *model){
		"retention":  func(m *model) { m.change(func() { m.bounds.Start, m.bounds.LocalStart = 576, 576 }) },
		"compaction": func(m *model) { m.compact(func(v batch.View) bool { return v.BaseOffset()%10 != 1 }) },
	} {
		withModel(t, vfs.NewMem(), tinyRuns, func(m *model) {
			m.write("a", 640)
			m.wantReady("a1")
			shrink(m)
			assert.Equal(t, "unindexed during "+name, m.check(m.query("a1")), 0)
			if entries := m.wantReady("a1").Entries; entries > 2*64 {
				t.Errorf("%s has left %d entries for 64 records", name, entries)
			}
		})
	}
}

func TestTheStoreMayHaveWhatLocalCompactionRemoved(t *testing.T) {
	withModel(t, vfs.NewMem(), tinyRuns, func(m *model) {
		m.write("a", 100)
		m.compact(func(v batch.View) bool { return v.BaseOffset() < 70 })
		m.wantReady("a1")
		m.change(func() { m.bounds.LocalStart = 80 })
		m.check(m.query("a1"))
		m.wantReady("a1")
	})
}

func TestManyIndexesShareTheMemory(t *testing.T) {
	const limit = 32 << 10
	withModel(t, vfs.NewMem(), Tuning{MemoryBytes: limit}, func(first *model) {
		var models []*model
		for i := range 60 {
			m := &model{t: first.t, fs: first.fs, logDir: fmt.Sprint("/u-", i), indexer: first.indexer}
			m.open()
			defer m.Close()
			models = append(models, m)
		}

		for range 10 {
			for _, m := range models {
				m.write("a", 20)
			}
			time.Sleep(time.Second)
			for _, m := range models {
				assert.Equal(t, "unindexed offsets", m.check(m.query("a1")), 0)
			}
			if held := first.indexer.MemoryBytes(); held > limit+limit/4+pageBytes {
				first.t.Fatalf("the indexes hold %d bytes, with a limit of %d", held, limit)
			}
		}
	})
}
