// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/pace"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

const (
	testPiece = 1 << 10
	testPool  = 512 * testPiece
)

// tailed is a directory whose log has a tail with flushed records that its file lacks. Tests run in a bubble.
type tailed struct {
	*journalled
	records int
}

func inTailed(t *testing.T, test func(t *testing.T, j *tailed)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		j := &tailed{journalled: &journalled{t: t, mem: vfs.NewMem(), tails: NewTailPool(testPool, testPiece)}}
		j.mem.SetCacheID("boot")
		j.disk = vfs.NewFaulty(j.mem)
		assert.NoError(j.t, j.open())
		defer func() { j.d.Abandon() }()
		j.d.NoteBoot()

		j.produce(j.l, 12)
		j.wantUnwritten()
		test(t, j)
	})
}

// nextBatch has about half a piece of bytes that no other batch has.
func (j *tailed) nextBatch() batch.View {
	j.records++
	b := batch.NewBuilder(batch.None)
	b.Append(1, nil, bytes.Repeat(fmt.Appendf(nil, "%05d", j.records), 90))
	return assert.Must(b.Bytes())
}

// add appends with acks=all, and starts no commit.
func (j *tailed) add(l *Log) error {
	_, err := l.Append(j.nextBatch(), Append{AwaitsCommit: true, CallerCommits: true})
	return err
}

func (j *tailed) produce(l *Log, commits int) {
	j.t.Helper()
	for range commits {
		assert.NoError(j.t, j.add(l))
		assert.NoError(j.t, l.Flush())
		synctest.Wait()
	}
}

// produceLong goes on for longer than the pause after a tail.
func (j *tailed) produceLong(l *Log) {
	j.t.Helper()
	j.produce(l, 12)
	time.Sleep(pace.TailPeriod)
	j.produce(l, 12)
}

func (j *tailed) openLog(partition int32) *Log {
	return assert.Must(j.d.Open(Name{"t", partition}, testID, LogConfig{Create: true, Durable: true}.WithDefaults()))
}

func (j *tailed) wantUnwritten() {
	j.t.Helper()
	if size := int64(len(j.read(firstSegment))); size >= j.l.Size() {
		j.t.Fatalf("the file has %d bytes, want less than the %d of the log", size, j.l.Size())
	}
}

func (j *tailed) wantTails(n int) {
	j.t.Helper()
	assert.Equal(j.t, "tails", j.tails.Usage().Tails, n)
}

func (j *tailed) restart() {
	j.t.Helper()
	j.d.Abandon()
	j.disk.Clear()
	assert.NoError(j.t, j.open())
}

// holdPiece appends until a direct write is under way, which waits for release.
func (j *tailed) holdPiece() (release func()) {
	hold := make(chan struct{})
	j.disk.Add(vfs.Rule{Direct: true, Times: 1, Before: func(vfs.Call) { <-hold }})
	j.produce(j.l, 16)
	return func() { close(hold) }
}

func retireEntries(l *Log) error {
	l.mu.Lock()
	last := l.commits.lastEntry
	l.mu.Unlock()
	return l.dir.awaitRetired(last)
}

func commitJobOf(l *Log) commitJob {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.newCommitJobLocked()
}

func isInMemory(s Slice) bool {
	view, ok := s.File.(*segment.View)
	return ok && view.InMemoryFrom() <= s.Off
}

func contentOf(s Slice) []byte {
	return assert.Must(io.ReadAll(io.NewSectionReader(s.File, s.Off, int64(s.N))))
}

func TestOnlyBusyJournalledLogsGetATail(t *testing.T) {
	inTailed(t, func(_ *testing.T, j *tailed) {
		j.produce(j.openLog(1), 4)
		j.produce(assert.Must(j.d.Open(Name{"t", 2}, testID, LogConfig{Create: true}.WithDefaults())), 20)
		j.produce(assert.Must(j.d.Open(Name{"t", 3}, testID, LogConfig{Create: true, Durable: true, Reserve: true}.WithDefaults())), 20)
		j.produce(assert.Must(j.d.OpenFuture(Name{"t", 4}, testID, LogConfig{Durable: true}.WithDefaults())), 20)
		j.wantTails(1)

		for i := range int32(140) {
			j.produce(j.openLog(5+i), 9)
		}
		j.wantTails(testPool / testPiece / 4)
	})
}

func TestABurstAfterAnIdleTimeGetsATailAtOnce(t *testing.T) {
	inTailed(t, func(_ *testing.T, j *tailed) {
		time.Sleep(3 * pace.TailPeriod)
		j.wantTails(0)

		j.produce(j.l, 12)
		j.wantTails(1)
	})
}

// Each event waits for a late piece, and leaves neither memory nor reserved space.
func TestWhatEndsATail(t *testing.T) {
	t.Parallel()
	allButOne := LogConfig{Durable: true, AllButOne: true}.WithDefaults()
	for name, event := range map[string]func(*tailed) error{
		"roll":            func(j *tailed) error { return j.l.Roll() },
		"truncation":      func(j *tailed) error { return j.l.TruncateTo(10) },
		"full truncation": func(j *tailed) error { return j.l.TruncateFully(0) },
		"undo":            func(j *tailed) error { return j.l.active.Undo(j.l.handle) },
		"rebuild":         func(j *tailed) error { return j.l.active.Rebuild("of a test") },
		"deletion":        func(j *tailed) error { return j.d.Delete(j.l.Name()) },
		"clean stop":      func(j *tailed) error { return j.d.Close() },
		"not durable":     func(j *tailed) error { j.l.Configure(LogConfig{}.WithDefaults()); return nil },
		"all-but-one":     func(j *tailed) error { j.l.Configure(allButOne); return nil },
		"idleness":        func(*tailed) error { time.Sleep(3 * pace.TailPeriod); return nil },
	} {
		t.Run(name, func(t *testing.T) {
			inTailed(t, func(t *testing.T, j *tailed) {
				release := j.holdPiece()
				done := make(chan error, 1)
				go func() { done <- event(j) }()
				synctest.Wait()
				overtook := len(done) > 0
				release()

				assert.NoError(j.t, <-done)
				assert.Equal(t, "it has overtaken the piece", overtook, false)
				j.wantTails(0)
				assert.Equal(t, "memory", j.tails.Usage().Bytes, 0)
				assert.Equal(t, "reserved space", j.disk.Reserved(firstSegment), 0)
			})
		})
	}
}

func TestAcks1SurvivesAKillOfATail(t *testing.T) {
	t.Parallel()
	for _, duplicate := range []bool{false, true} {
		t.Run(fmt.Sprint("duplicate=", duplicate), func(t *testing.T) {
			inTailed(t, func(t *testing.T, j *tailed) {
				b := batch.NewBuilder(batch.None)
				b.SetProducer(7, 0, 0)
				b.Append(1, nil, nil)
				v := assert.Must(b.Bytes())
				if duplicate {
					assert.Must(j.l.Append(v, Append{AwaitsCommit: true, CallerCommits: true}))
				}
				done := assert.Must(j.l.Append(v, Append{CallerCommits: true}))
				assert.Equal(t, "duplicate", done.Duplicate, duplicate)

				j.restart()
				j.want(done.Last + 1)
			})
		})
	}
}

// The steps of the committer are taken here, so that an append can come between them.
func TestNoEntryFollowsBytesThatAreOnlyInMemory(t *testing.T) {
	t.Parallel()
	for name, withoutEntry := range map[string]func(*tailed) []commitJob{
		"paused journal": func(j *tailed) []commitJob {
			commitDirectly(j.d, true)
			assert.NoError(j.t, j.add(j.l))
			commitDirectly(j.d, false)
			job := commitJobOf(j.l)
			assert.NoError(j.t, j.add(j.l))
			return []commitJob{job}
		},
		"dropped commit": func(j *tailed) []commitJob {
			assert.NoError(j.t, j.add(j.l))
			taken := j.d.journal.take()
			assert.NoError(j.t, j.add(j.l))
			assert.NoError(j.t, j.d.committer.commit(nil, taken))
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			inTailed(t, func(t *testing.T, j *tailed) {
				other := j.openLog(1)
				j.produce(other, 2)
				jobs := withoutEntry(j)
				assert.NoError(j.t, j.add(other))
				job := commitJobOf(other)

				j.disk.Add(vfs.Rule{Ops: vfs.OpSync, Path: "commits.*", Before: func(vfs.Call) { killProcess(j.disk, j.mem) }})
				_ = j.d.committer.commit(append(jobs, job), j.d.journal.take())
				j.restart()
				assert.Equal(t, "bytes behind a hole", j.l.Recovery().CutBytes, 0)
				j.want(14)
			})
		})
	}
}

// The simulated disk refuses direct writes that are not whole blocks at the end of the file.
func TestATailBeginsWithoutZeroesAhead(t *testing.T) {
	inTailed(t, func(t *testing.T, j *tailed) {
		j.d.cfg.ZeroAhead = 64 << 10
		l := assert.Must(j.d.Open(Name{"t", 1}, testID, LogConfig{Create: true}.WithDefaults()))
		j.produce(l, smallAppendsInARow+1)
		path := l.active.Path(segment.LogSuffix)
		assert.Equal(t, "the file has zeroes", int64(len(j.read(path))) > l.Size(), true)

		l.Configure(LogConfig{Durable: true}.WithDefaults())
		j.produceLong(l)
		j.produce(l, 40)
		slice := assert.Must(l.Read(0, l.End(), 1<<20, true))
		defer slice.Release()
		assert.Equal(t, "the file is a prefix", bytes.HasPrefix(contentOf(slice), j.read(path)), true)
		assert.Equal(t, "there were direct writes", j.tails.Usage().DirectBytes > 0, true)
	})
}

func TestSyncsCoverTails(t *testing.T) {
	t.Parallel()
	for _, count := range []int32{1, pace.FewFiles + 1} {
		for _, direct := range []bool{false, true} {
			t.Run(fmt.Sprintf("%d logs, direct=%v", count, direct), func(t *testing.T) {
				inTailed(t, func(t *testing.T, j *tailed) {
					for i := range count - 1 {
						j.produce(j.openLog(1+i), 12)
					}
					assert.NoError(j.t, retireEntries(j.openLog(count-1)))

					commitDirectly(j.d, direct)
					synctest.Wait()
					for i := range count {
						assert.NoError(j.t, j.add(j.openLog(i)))
					}
					assert.NoError(j.t, j.l.Flush())
					assert.NoError(j.t, retireEntries(j.l))
					j.wantTails(int(count))

					j.cutPower()
					assert.NoError(j.t, j.open())
					j.want(13)
					for i := range count {
						assert.Equal(t, "batches", len(assert.Must(readBatches(j.openLog(i)))), 13)
					}
				})
			})
		}
	}
}

func TestAFailedPieceTakesTheDirectoryOffline(t *testing.T) {
	t.Parallel()
	for _, cause := range []error{syscall.EIO, syscall.ENOSPC, io.ErrShortWrite} {
		t.Run(cause.Error(), func(t *testing.T) {
			inTailed(t, func(t *testing.T, j *tailed) {
				j.disk.Add(vfs.Rule{Direct: true, Times: 1, Err: cause, Partial: cause == io.ErrShortWrite})
				j.holdPiece()()
				synctest.Wait()
				if err := j.add(j.l); !errors.Is(err, ErrDirFailed) || vfs.IsNoSpace(err) {
					t.Errorf("the next append returned %v, want a failed directory", err)
				}
				if err := j.d.checkpoint(); !errors.Is(err, cause) {
					t.Errorf("a checkpoint returned %v, want %v", err, cause)
				}
				if err := j.l.active.Sync(); !errors.Is(err, cause) {
					t.Errorf("a sync returned %v, want %v", err, cause)
				}
				time.Sleep(2 * pace.TailPeriod)
				j.wantTails(0)

				j.cutPower()
				assert.NoError(j.t, j.open())
				j.want(28)
			})
		})
	}
}

// An open file would keep the failed disk from being unmounted.
func TestAFailedTailLeavesNoFileOfItsCommitOpen(t *testing.T) {
	inTailed(t, func(t *testing.T, j *tailed) {
		other := j.openLog(1)
		j.produce(other, 2)
		commitDirectly(j.d, true)
		assert.NoError(t, j.add(j.l))
		commitDirectly(j.d, false)
		assert.NoError(t, j.add(other))
		jobs, taken := []commitJob{commitJobOf(j.l), commitJobOf(other)}, j.d.journal.take()
		file := taken.files[0].handle.File

		j.disk.Add(vfs.Rule{Ops: vfs.OpWrite, Path: "*.log", Err: syscall.EIO})
		if err := j.d.committer.commit(jobs, taken); !errors.Is(err, syscall.EIO) {
			t.Fatalf("the commit returned %v, want the error of the tail", err)
		}
		for i := range jobs {
			jobs[i].release()
		}
		j.d.Abandon()
		if _, err := file.Size(); !errors.Is(err, fs.ErrClosed) {
			t.Errorf("the other log's segment answers with %v, want a closed file", err)
		}
	})
}

func TestAPieceOutlastsALackOfMemory(t *testing.T) {
	inTailed(t, func(t *testing.T, j *tailed) {
		j.disk.Add(vfs.Rule{Direct: true, Times: 1, Err: syscall.ENOMEM, Partial: true})
		j.produce(j.l, 40)
		assert.Equal(t, "batches", len(assert.Must(readBatches(j.l))), 52)
	})
}

func TestAHangingPieceIsReportedAndReadFromMemory(t *testing.T) {
	inTailed(t, func(t *testing.T, j *tailed) {
		defer j.holdPiece()()
		time.Sleep(3 * time.Second)
		j.produce(j.l, 1)

		assert.Equal(t, "delay", j.d.Delays(time.Now()).Append, 3*time.Second)
		assert.Equal(t, "batches", len(assert.Must(readBatches(j.l))), 29)
	})
}

func TestATailFindsAFullDiskBeforeTheAppend(t *testing.T) {
	inTailed(t, func(t *testing.T, j *tailed) {
		j.disk.Limit(0)
		var err error
		for err == nil {
			err = j.add(j.l)
		}

		assert.Equal(t, "the disk is full", errors.Is(err, ErrNoSpace), true)
		assert.NoError(j.t, j.l.Flush())
		j.wantTails(0)
		assert.Equal(t, "size of the file", int64(len(j.read(firstSegment))), j.l.Size())
	})
}

func TestTailsNeedSpaceAndReservations(t *testing.T) {
	inTailed(t, func(_ *testing.T, j *tailed) {
		j.disk.Limit(freePools*testPool - 1<<20)
		j.produceLong(j.l)
		j.produceLong(j.l)
		j.wantTails(0)

		j.disk.Clear()
		j.disk.Add(vfs.Rule{Ops: vfs.OpPreallocate, Err: vfs.ErrUnsupported})
		j.produceLong(j.l)
		j.wantTails(0)
	})
}

func TestAKillLosesOnlyTheTailsOfNamedLogs(t *testing.T) {
	inTailed(t, func(t *testing.T, j *tailed) {
		j.produce(j.openLog(1), 2)
		assert.NoError(j.t, j.add(j.l))
		// Release 0.3 compares all of this with the id, and so assumes a power cut.
		assert.Equal(t, bootName, j.d.boot.read(), "boot\nt-0")

		for range 2 { // The first start is killed before NoteBoot.
			j.restart()
			j.want(12)
			assert.Equal(t, "the named log has lost its tail", j.l.Recovery().LostEnd, true)
			assert.Equal(t, "it has lost commits", j.l.Recovery().LostCommits, false)
			assert.Equal(t, "the other has lost its tail", j.openLog(1).Recovery().LostEnd, false)
			assert.Equal(t, "reserved space", j.disk.Reserved(firstSegment), 0)
		}

		j.d.NoteBoot()
		j.restart()
		assert.Equal(t, "it has lost its tail after NoteBoot", j.l.Recovery().LostEnd, false)
	})
}

func TestNoTailWithoutItsName(t *testing.T) {
	inTailed(t, func(t *testing.T, j *tailed) {
		j.restart()
		j.produceLong(j.l)
		j.wantTails(0)

		j.d.NoteBoot()
		lift := j.disk.Add(vfs.Rule{Ops: vfs.OpWrite, Path: bootName, Err: syscall.ENOSPC, Partial: true})
		j.produceLong(j.l)
		j.wantTails(0)

		lift()
		j.produceLong(j.l)
		j.wantTails(1)
		assert.Equal(t, bootName, j.d.boot.read(), "boot\nt-0")

		j.d.boot.noteFailure()
		j.produce(j.openLog(1), 12)
		j.wantTails(1)
		assert.Equal(t, bootName, j.d.boot.read(), "failed boot")
	})
}

func TestARecordThatLooksLikeABatchIsNotRecovered(t *testing.T) {
	inTailed(t, func(_ *testing.T, j *tailed) {
		inner := j.nextBatch()
		inner.SetBaseOffset(13)
		b := batch.NewBuilder(batch.None)
		b.Append(1, nil, append(inner, bytes.Repeat([]byte{1}, 10*testPiece)...))
		assert.Must(j.l.Append(assert.Must(b.Bytes()), Append{AwaitsCommit: true, CallerCommits: true}))
		synctest.Wait()
		j.wantUnwritten()

		j.restart()
		j.want(12)
	})
}

func TestADamagedJournalMayHaveHadTheOnlyCopy(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(*tailed){
		"missing": func(j *tailed) { assert.NoError(j.t, j.mem.RemoveAll("/data/"+JournalName)) },
		"damaged": func(j *tailed) { j.overwrite(firstCommits, 100) },
	} {
		t.Run(name, func(t *testing.T) {
			inTailed(t, func(t *testing.T, j *tailed) {
				j.produce(j.openLog(1), 2)
				j.d.Abandon()
				damage(j)

				for range 2 { // The second start finds a new journal.
					j.restart()
					assert.Equal(t, "the named log has lost commits", j.l.Recovery().LostCommits, true)
					assert.Equal(t, "the other has", j.openLog(1).Recovery().LostCommits, false)
				}
				j.cutPower()
				assert.NoError(j.t, j.open())
				assert.Equal(t, "it has after a power cut", j.l.Recovery().LostCommits, true)
			})
		})
	}
}

func TestASliceKeepsItsBytes(t *testing.T) {
	inTailed(t, func(t *testing.T, j *tailed) {
		slice := assert.Must(j.l.Read(10, 12, 1<<20, true))
		want := contentOf(slice)
		assert.Equal(t, "length", len(want), slice.N)

		assert.NoError(j.t, j.l.TruncateTo(5))
		j.produceLong(j.l)
		assert.Equal(t, "bytes after a truncation", contentOf(slice), want)

		slice.Release()
		time.Sleep(3 * pace.TailPeriod)
		assert.Equal(t, "memory", j.tails.Usage().Bytes, 0)
	})
}

func TestStalledReadersEmptyThePool(t *testing.T) {
	inTailed(t, func(t *testing.T, j *tailed) {
		var held []heldSlice
		for j.l.Size() < testPool*5/4 {
			j.produce(j.l, 1)
			slice := assert.Must(j.l.Read(j.l.End()-1, j.l.End(), 1, true))
			held = append(held, heldSlice{slice, contentOf(slice)})
		}
		j.wantTails(0)
		assert.Equal(t, "memory", j.tails.Usage().Bytes, testPool)

		for _, slice := range held {
			assert.Equal(t, "held bytes", contentOf(slice.Slice), slice.want)
			slice.Release()
		}
		j.produceLong(j.l)
		j.wantTails(1)
	})
}

func TestBytesThatLeaveMemoryAreCheckedAgain(t *testing.T) {
	inTailed(t, func(t *testing.T, j *tailed) {
		assert.Must(j.l.ReadRechecked(0, 12, 1<<20, true)).Release()
		j.produce(j.l, 20)
		assert.NoError(j.t, j.l.tail.end())
		assert.NoError(j.t, j.mem.KeepStalePage(firstSegment, 5*testPiece+vfs.SectorSize))

		slice := assert.Must(j.l.Read(0, 12, 1<<20, true))
		defer slice.Release()
		assert.Equal(t, "the read ends before the stale page, at", slice.Next, 10)
		j.want(32, "records")

		filled := assert.Must(j.l.Repair(0, func(Hole, func(batch.View) error) (bool, error) { return false, nil }))
		assert.Equal(t, "holes that were repaired from the disk", len(filled), 1)
	})
}

func TestWhatBypassedThePageCacheIsReadBetweenCommits(t *testing.T) {
	inTailed(t, func(t *testing.T, j *tailed) {
		loads := 0
		cold := &coldFS{FS: j.mem, loaded: map[string]int64{}, ahead: map[string]bool{}, loading: func(string) { loads++ }}
		j.disk = vfs.NewFaulty(cold)
		j.restart()
		j.d.NoteBoot()
		j.produce(j.l, 100)

		assert.Must(j.l.Read(j.l.End()-1, j.l.End(), 1<<20, true)).Release()
		assert.Equal(t, "loads for a read from memory", loads, 0)
		assert.Must(j.l.Read(30, j.l.End(), 1<<20, true)).Release()
		assert.Equal(t, "loads for a read from the file", loads, 1)
	})
}

func TestACleanStopBeforeNoteBootKeepsTheLosses(t *testing.T) {
	inTailed(t, func(t *testing.T, j *tailed) {
		j.restart()
		assert.NoError(j.t, j.d.Close())
		assert.NoError(j.t, j.open())
		assert.Equal(t, "LostEnd", j.l.Recovery().LostEnd, true)

		j.d.NoteBoot()
		j.produceLong(j.l)
		for range 2 {
			assert.NoError(j.t, j.d.Close())
			assert.NoError(j.t, j.open())
			assert.Equal(t, "the stop was clean", j.d.Clean(), true)
		}
	})
}

func TestADamagedJournalIsForgottenWithoutABootID(t *testing.T) {
	inTailed(t, func(t *testing.T, j *tailed) {
		j.cutPower()
		assert.NoError(j.t, j.mem.RemoveAll("/data/"+JournalName))
		assert.NoError(j.t, j.open())
		assert.Equal(t, "LostCommits", j.l.Recovery().LostCommits, true)

		j.d.NoteBoot()
		j.restart()
		assert.Equal(t, "LostCommits after NoteBoot", j.l.Recovery().LostCommits, false)
	})
}
