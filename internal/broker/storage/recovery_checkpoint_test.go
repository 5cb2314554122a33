// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/missing"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

const firstCheckpoint = "/data/t-0/" + recoveryCheckpointName

// checkpointRig is a directory with one log, in which a round of recovery checkpoints runs only when the test asks for one.
type checkpointRig struct {
	t      *testing.T
	mem    *vfs.Mem
	disk   *vfs.Faulty
	d      *Dir
	l      *Log
	config LogConfig

	rebuilt, corrupt atomic.Int64
}

func inCheckpointRig(t *testing.T, config LogConfig, test func(r *checkpointRig)) {
	synctest.Test(t, func(t *testing.T) {
		config.Create, config.IndexInterval, config.FileDeleteDelay = true, 1, -1
		r := &checkpointRig{t: t, mem: vfs.NewMem(), config: config.WithDefaults()}
		r.open()
		defer func() { r.d.Abandon() }()
		test(r)
	})
}

func (r *checkpointRig) open() {
	r.disk = vfs.NewFaulty(r.mem)
	r.d = assert.Must(OpenDir(DirConfig{
		FS: r.disk, Path: "/data", NodeID: 1, JournalBytes: 1 << 20, ZeroAhead: -1,
		RecoveryCheckpointInterval: 1000 * time.Hour, RecoveryCheckpointBytes: 1000,
		Events: Events{
			Rebuilt: func(string, string) { r.rebuilt.Add(1) },
			Corrupt: func(Name, *CorruptError) { r.corrupt.Add(1) },
		},
	}))
	r.l = assert.Must(r.d.Open(Name{"t", 0}, testID, r.config))
}

// add appends n batches with one record each, whose timestamp is its offset.
func (r *checkpointRig) add(n int) {
	for range n {
		assert.Must(r.l.Append(testBatch(1, r.l.End(), 100), Append{LeaderEpoch: max(r.l.LatestEpoch(), 0)}))
		synctest.Wait()
	}
}

func (r *checkpointRig) roll() {
	assert.NoError(r.t, r.l.Roll())
	synctest.Wait()
}

// round runs a round, and checks whether the log has a checkpoint afterwards.
func (r *checkpointRig) round(wanted bool) {
	r.t.Helper()
	r.d.writeRecoveryCheckpoints()
	assert.Equal(r.t, "the log has a checkpoint", hasCheckpoint(r.mem), wanted)
}

func hasCheckpoint(mem *vfs.Mem) bool {
	_, err := mem.Stat(firstCheckpoint)
	return err == nil
}

func (r *checkpointRig) onlySynced() *vfs.Mem {
	return r.mem.CrashClone(func(int64) int64 { return 0 })
}

func (r *checkpointRig) cutPower() {
	r.mem = r.onlySynced()
	r.d.Abandon()
}

func (r *checkpointRig) wantScanned(batches int) {
	r.t.Helper()
	assert.Equal(r.t, "scanned bytes", r.l.Recovery().ScannedBytes, int64(batches*len(testBatch(1, 0, 100))))
}

func TestRecoveryBeginsAtTheCheckpoint(t *testing.T) {
	t.Parallel()
	for _, stored := range []int{100, 2500} { // The index of the larger log is partly in its file.
		inCheckpointRig(t, LogConfig{Durable: true}, func(r *checkpointRig) {
			r.add(stored)
			r.roll()
			r.add(stored)
			r.round(true)
			r.add(3)

			for _, stop := range []func(){r.cutPower, func() { r.d.Abandon() }} {
				stop()
				r.open()
				r.wantScanned(3)
				synctest.Wait()
			}
			r.add(1)
			assert.Equal(t, "the end of the records", readAll(t, r.l, 0, r.l.End()), int64(2*stored+4))
			found, _, err := r.l.OffsetForTimestamp(int64(stored + 7))
			assert.NoError(t, err)
			assert.Equal(t, "the offset of a timestamp", found.Offset, int64(stored+7))
			assert.Equal(t, "rebuilt files", r.rebuilt.Load(), 0)
		})
	}
}

func TestACheckpointMakesItsBytesAndEpochsDurable(t *testing.T) {
	t.Parallel()
	inCheckpointRig(t, LogConfig{}, func(r *checkpointRig) {
		r.add(1)
		r.roll() // The seal writes the first epoch into its file, so the second goes only into the durable point.
		r.add(2499)
		assert.NoError(t, r.l.Flush())
		time.Sleep(2 * durablePointsSyncEvery)
		assert.NoError(t, r.l.AssignEpoch(4, r.l.End()))
		r.add(10) // The durable point with this epoch is not synced yet.
		r.round(true)
		r.cutPower()
		r.open()
		r.wantScanned(0)
		assert.Equal(t, "the end", r.l.End(), 2510)
		assert.Equal(t, "the epochs", fmt.Sprint(r.l.Epochs()), "[{0 0} {4 2500}]")
		assert.Equal(t, "files that were rebuilt from the batches", r.rebuilt.Load(), 0)
	})
}

func TestACheckpointAheadOfTheDurablePointIsNotUsed(t *testing.T) {
	t.Parallel()
	for _, raisePoint := range []func(r *checkpointRig){
		func(r *checkpointRig) { assert.NoError(t, r.l.IncrementStart(10)) },
		(*checkpointRig).roll,
	} {
		inCheckpointRig(t, LogConfig{}, func(r *checkpointRig) {
			r.add(20)
			assert.NoError(t, r.l.Flush())
			r.add(1)
			time.Sleep(2 * durablePointsSyncEvery)
			raisePoint(r)
			r.add(19)
			r.round(true)
			r.cutPower() // The raised point is lost.
			r.open()
			r.wantScanned(40)
			assert.Equal(t, "the epoch of the first record", r.l.EpochAt(0), 0)
		})
	}
}

func TestBytesBelowTheCheckpointAreStillVerified(t *testing.T) {
	t.Parallel()
	for name, find := range map[string]func(r *checkpointRig){
		"a reader": func(r *checkpointRig) {
			_, err := r.l.Read(0, 1, 1, true)
			assert.Equal(t, "the read is refused", errors.As(err, new(*CorruptError)), true)
		},
		"the scrubber": func(r *checkpointRig) {
			r.d.SetScrubRate(1 << 20)
			time.Sleep(2 * scrubEvery)
		},
	} {
		inCheckpointRig(t, LogConfig{Durable: true}, func(r *checkpointRig) {
			r.add(100)
			r.round(true)
			r.add(1)
			time.Sleep(2 * checkpointEvery) // A replay of the journal would undo the damage.
			r.d.Abandon()
			flip(t, r.mem, firstSegment, 100)
			r.open()
			r.wantScanned(1)
			find(r)
			assert.Equal(t, "the damage that "+name+" has reported", r.corrupt.Load(), 1)
		})
	}
}

func TestRecoveryReadsEverythingWithoutAUsableCheckpoint(t *testing.T) {
	t.Parallel()
	const batches = 2100
	for name, spoil := range map[string]func(r *checkpointRig){
		"it is missing":        func(r *checkpointRig) { assert.NoError(t, r.mem.Remove(firstCheckpoint)) },
		"it is damaged":        func(r *checkpointRig) { flip(t, r.mem, firstCheckpoint, 83) }, // This is in the largest timestamp.
		"it is empty":          func(r *checkpointRig) { assert.NoError(t, vfs.WriteFileAtomic(r.mem, firstCheckpoint, nil)) },
		"an index differs":     func(r *checkpointRig) { flip(t, r.mem, strings.Replace(firstSegment, ".log", ".index", 1), 10_000) },
		"the journal is lost":  func(r *checkpointRig) { assert.NoError(t, r.mem.RemoveAll("/data/"+JournalName)) },
		"it is of another log": func(r *checkpointRig) { r.rewriteCheckpoint(func(s *checkpointState) { s.key.Partition++ }) },
	} {
		inCheckpointRig(t, LogConfig{Durable: true}, func(r *checkpointRig) {
			r.add(batches)
			r.round(true)
			r.d.Abandon()
			spoil(r)
			r.open()
			t.Log(name)
			r.wantScanned(batches)
			assert.Equal(t, "the checkpoint could return", hasCheckpoint(r.mem), false)
		})
	}
}

func (r *checkpointRig) rewriteCheckpoint(change func(*checkpointState)) {
	content := assert.Must(vfs.ReadFile(r.mem, firstCheckpoint))
	state, _, err := parseCheckpoint(bytes.NewReader(content), int64(len(content)))
	assert.NoError(r.t, err)
	change(state)
	assert.NoError(r.t, vfs.StreamFileAtomic(r.mem, firstCheckpoint, func(f io.WriterAt) error {
		return state.write(io.NewOffsetWriter(f, 0), r.l.producers.Freeze(true))
	}))
}

// Every release removes the files that begin with an offset and end in .deleted when it recovers a log.
func TestEarlierReleasesRemoveTheCheckpoint(t *testing.T) {
	t.Parallel()
	_, suffix, ok := parseFileName(recoveryCheckpointName)
	assert.Equal(t, "the name is that of a deleted file", ok && strings.HasSuffix(suffix, ".deleted"), true)
}

func TestACleanStopRemovesTheCheckpointUntilTheNextRound(t *testing.T) {
	t.Parallel()
	inCheckpointRig(t, LogConfig{Durable: true}, func(r *checkpointRig) {
		r.add(100)
		r.round(true)
		assert.NoError(t, r.d.Close())
		assert.Equal(t, "the stopped log has a checkpoint", hasCheckpoint(r.onlySynced()), false)

		r.open()
		r.round(true)
		r.cutPower()
		r.open()
		r.wantScanned(0)
		assert.Equal(t, "the end", r.l.End(), 100)
	})
}

func TestACheckpointIsDiscardedBeforeItsBytesChange(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(r *checkpointRig) error{
		"truncation": func(r *checkpointRig) error { return r.l.TruncateTo(50) },
		"emptying":   func(r *checkpointRig) error { return r.l.TruncateFully(0) },
		"compaction": func(r *checkpointRig) error {
			r.roll()
			return r.l.Replace([]int64{0}, assert.Must(r.l.NewCleaned(0)))
		},
		"repair": func(r *checkpointRig) error { return r.repairFirstBatch(func() {}) },
	} {
		inCheckpointRig(t, LogConfig{Durable: true}, func(r *checkpointRig) {
			r.add(100)
			r.round(true)

			changes := 0
			r.disk.Add(vfs.Rule{Ops: vfs.OpTruncate | vfs.OpRename, Path: firstSegment, Before: func(vfs.Call) {
				changes++
				if hasCheckpoint(r.onlySynced()) {
					t.Errorf("the %s changes the segment while a power cut would leave the checkpoint", name)
				}
			}})
			assert.NoError(t, change(r))
			assert.Equal(t, "the "+name+" has changed the segment", changes > 0, true)
		})
	}
}

// repairFirstBatch damages and repairs the first batch. It calls found in between.
func (r *checkpointRig) repairFirstBatch(found func()) error {
	time.Sleep(2 * checkpointEvery)
	flip(r.t, r.mem, firstSegment, 100)
	assert.Equal(r.t, "holes", len(find(r.t, r.l)), 1)
	found()
	_, err := r.l.Repair(0, func(_ Hole, add func(batch.View) error) (bool, error) {
		v := testBatch(1, 0, 100)
		v.SetLeaderEpoch(0)
		return true, add(v)
	})
	return err
}

func TestCompactionOfEarlierSegmentsKeepsTheCheckpoint(t *testing.T) {
	t.Parallel()
	inCheckpointRig(t, LogConfig{Durable: true}, func(r *checkpointRig) {
		r.add(10)
		r.roll()
		r.add(10)
		r.round(true)
		assert.NoError(t, r.l.Replace([]int64{0}, assert.Must(r.l.NewCleaned(0))))
		r.d.Abandon()
		r.open()
		r.wantScanned(0)
	})
}

func TestNoCheckpointUntilARepairHasEnded(t *testing.T) {
	t.Parallel()
	inCheckpointRig(t, LogConfig{Durable: true}, func(r *checkpointRig) {
		r.add(100)
		r.d.Abandon()
		r.open() // A repair corrects the producers only in a log that was recovered.

		// The repair lists the log's files under the log's lock, after it has replaced the segment.
		counted := false
		assert.NoError(t, r.repairFirstBatch(func() {
			r.round(false)
			r.disk.Add(vfs.Rule{Ops: vfs.OpList, Before: func(vfs.Call) { counted = r.l.checkpoint.repairs.Load() > 0 }})
		}))
		assert.Equal(t, "the repair is counted until it has corrected the producers", counted, true)

		r.l.checkpoint.repairs.Add(1)
		r.round(false)
		r.l.checkpoint.repairs.Add(-1)
		r.round(true)
	})
}

// A recovery that scans no byte can still find a hole: the file ends where its checkpoint ends.
func TestARepairDirectlyBehindTheCheckpointRestoresTransactions(t *testing.T) {
	t.Parallel()
	const never = 200 * 365 * 24 * time.Hour // The marker's timestamp must not roll the segment.
	inCheckpointRig(t, LogConfig{Durable: true, SegmentAge: never}, func(r *checkpointRig) {
		r.add(100)
		r.round(true)
		covered := r.l.Size()
		lost := []batch.View{producedBatch(7, 0, true), marker(t, 7, 0, true, 1)}
		for i, v := range lost {
			assert.Must(r.l.Append(v, Append{Origin: Coordinator}))
			v.SetBaseOffset(int64(100 + i))
			v.SetLeaderEpoch(0)
		}
		time.Sleep(2 * checkpointEvery) // A replay of the journal would undo the damage.
		r.d.Abandon()
		file := assert.Must(r.mem.OpenRW(firstSegment))
		assert.NoError(t, errors.Join(file.Truncate(covered), file.Close()))

		r.open()
		r.wantScanned(0)
		filled := assert.Must(r.l.Repair(0, func(_ Hole, add func(batch.View) error) (bool, error) {
			return true, errors.Join(add(lost[0]), add(lost[1]))
		}))
		assert.Equal(t, "filled holes", len(filled), 1)

		r.l.SetHighWatermark(102)
		slice, aborted, err := r.l.ReadCommitted(CommittedRead{From: 100, UpTo: 102, MaxBytes: 1, MinOne: true})
		assert.NoError(t, err)
		slice.Release()
		assert.Equal(t, "the aborted transactions", fmt.Sprint(aborted), "[{7 100 101 102}]")
		assert.Equal(t, "the producer is known", assert.Must(r.l.KnowsProducer(7)), true)
	})
}

func TestFilledGapsDiscardTheCheckpoint(t *testing.T) {
	t.Parallel()
	mem, whole := vfs.NewMem(), wholeLog(t)
	d, l := openWithGaps(t, mem, whole)
	defer d.Abandon()
	g := NewGapRepair(l)
	assert.NoError(t, g.Note(missing.Between(4, 28)))
	for at := int64(4); at < l.End(); {
		at = assert.Must(g.Fill(at, fillFrom(whole))).Next
	}

	d.sealAll()
	l.checkpoint.renew()
	assert.Equal(t, "there is a checkpoint before the transactions are replayed", hasCheckpoint(mem), true)
	finishRepair(t, g, whole)
	assert.Equal(t, "there is one afterwards", hasCheckpoint(mem), false)
}

func TestNoCheckpointBehindASegmentThatIsNotSealed(t *testing.T) {
	t.Parallel()
	inCheckpointRig(t, LogConfig{}, func(r *checkpointRig) {
		r.add(20)
		r.d.maintenance.sealing.lock()
		r.roll()
		r.d.writeRecoveryCheckpoints()
		early := hasCheckpoint(r.mem)
		r.d.maintenance.sealing.unlock()
		synctest.Wait()
		assert.Equal(t, "there is a checkpoint before the seal", early, false)
		r.round(true)
	})
}

func TestAFutureLogGetsNoCheckpoint(t *testing.T) {
	t.Parallel()
	inCheckpointRig(t, LogConfig{Durable: true}, func(r *checkpointRig) {
		assert.NoError(t, r.d.Delete(r.l.name))
		r.l = assert.Must(r.d.OpenFuture(r.l.name, testID, r.config))
		r.add(20)
		r.d.writeRecoveryCheckpoints()
		assert.NoError(t, r.l.renameToFinal())
		assert.Equal(t, "the copy has brought a checkpoint along", hasCheckpoint(r.mem), false)
		r.round(true)
	})
}

func TestCommitsDoNotWaitForACheckpoint(t *testing.T) {
	t.Parallel()
	inCheckpointRig(t, LogConfig{Durable: true}, func(r *checkpointRig) {
		r.add(100)
		r.disk.Add(vfs.Rule{Ops: vfs.OpSync, Path: recoveryCheckpointName + "*", Before: func(vfs.Call) {
			r.add(2)
			assert.Equal(t, "the flushed end during the sync", r.l.Flushed(), 102)
		}})
		r.round(true)
		r.cutPower()
		r.open()
		r.wantScanned(2)
	})
}

func TestALogThatIsNotDurableIsWrittenInPiecesBeforeItsCheckpoint(t *testing.T) {
	t.Parallel()
	inCheckpointRig(t, LogConfig{}, func(r *checkpointRig) {
		grow := func() { assert.Must(r.l.Append(testBatch(1, 1, writeAheadBytes/2), Append{})) }
		var written, pieces int64
		duringPiece := func() {}
		r.disk.Add(vfs.Rule{Ops: vfs.OpSync, Path: firstSegment, Before: func(c vfs.Call) {
			if c.N == 0 {
				assert.Equal(t, "the sync has at most one piece to write", r.l.Size()-written <= writeAheadBytes, true)
				written = r.l.Size()
				return
			}
			assert.Equal(t, "the piece", [2]int64{c.Off, c.N}, [2]int64{written, writeAheadBytes})
			written, pieces = written+c.N, pieces+1
			duringPiece()
		}})

		for range 2 { // The second round begins at the first checkpoint.
			for range 6 {
				grow()
			}
			r.round(true)
		}
		assert.Equal(t, "pieces", pieces, 6)

		grow()
		grow()
		duringPiece = func() { grow(); grow() }
		r.round(true)
		assert.Equal(t, "pieces of a log that keeps up with the disk", pieces, 6+writeAheadPasses)
		assert.Equal(t, "that log has kept its former checkpoint", r.l.checkpoint.uncovered() > writeAheadPasses*writeAheadBytes, true)
	})
}

func TestAFailedPieceForACheckpointFailsTheDirectory(t *testing.T) {
	t.Parallel()
	inCheckpointRig(t, LogConfig{}, func(r *checkpointRig) {
		for range 3 {
			assert.Must(r.l.Append(testBatch(1, 1, writeAheadBytes/2), Append{}))
		}
		r.disk.Add(vfs.Rule{Ops: vfs.OpSync, Path: firstSegment, Err: syscall.ENOSPC, Times: 1})
		r.round(false)
		assert.Equal(t, "the directory has failed", errors.Is(r.d.Err(), syscall.ENOSPC), true)
	})
}

func TestAFailedSyncForACheckpointFailsTheDirectory(t *testing.T) {
	t.Parallel()
	inCheckpointRig(t, LogConfig{}, func(r *checkpointRig) {
		r.add(100)
		r.disk.Add(vfs.Rule{Ops: vfs.OpSync, Path: "*" + segment.LogSuffix, Err: syscall.EIO, Times: 1})
		r.round(false)
		assert.Equal(t, "the directory has failed", errors.Is(r.d.Err(), syscall.EIO), true)
	})
}

func TestARoundOfCheckpointsHasABoundedCost(t *testing.T) {
	t.Parallel()
	inCheckpointRig(t, LogConfig{}, func(r *checkpointRig) {
		const large, small, tiny = mostCheckpointsPerRound + 2, smallCheckpointsPerRound + 1, 5
		for i := range large + small + tiny {
			size := 100
			switch {
			case i >= small+tiny:
				size = largeUncoveredFactor * 1000
			case i >= tiny:
				size = 1000
			}
			l := assert.Must(r.d.Open(Name{"many", int32(i)}, [16]byte{9}, r.config))
			assert.Must(l.Append(testBatch(1, 1, size), Append{}))
		}
		synctest.Wait()

		var written int
		r.disk.Add(vfs.Rule{Ops: vfs.OpCreate, Path: recoveryCheckpointName + "*", Before: func(vfs.Call) { written++ }})
		for round, want := range []int{mostCheckpointsPerRound, smallCheckpointsPerRound, 3, 0} {
			written = 0
			r.d.writeRecoveryCheckpoints()
			assert.Equal(t, fmt.Sprint("checkpoints in round ", round), written, want)
		}
	})
}
