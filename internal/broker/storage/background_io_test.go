// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/pace"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// backgroundRig has a log with one sealed segment of 4 MiB, on a disk that takes 1 ms for a sync and 20 ms for a MiB.
type backgroundRig struct {
	t       *testing.T
	mem     *vfs.Mem
	disk    *vfs.Faulty
	cold    *coldFS
	d       *Dir
	l       *Log
	batches []batch.View

	// These describe the copies that the disk has got. unwritten is what the last sync had left to write.
	cached, written, unwritten int64
	pieces                     int
}

var backgroundRigLog = LogConfig{Create: true, Durable: true, Compact: true}.WithDefaults()

func inBackgroundRig(t *testing.T, test func(r *backgroundRig)) {
	batchBytes := 20_000 + seeds.Random(t).IntN(900_000)
	synctest.Test(t, func(t *testing.T) {
		r := &backgroundRig{t: t, mem: vfs.NewMem()}
		r.disk = vfs.NewFaulty(r.mem)
		r.cold = &coldFS{FS: r.disk, loaded: map[string]int64{}, ahead: map[string]bool{}, loading: func(string) {}}
		r.disk.Add(vfs.Rule{Ops: vfs.OpSync, Before: func(vfs.Call) { time.Sleep(time.Millisecond) }})
		r.d, r.l = openOne(t, r.cold, backgroundRigLog)
		defer func() { r.d.Abandon() }()
		for r.l.Size() < 4<<20 {
			r.batches = append(r.batches, testBatch(1, simNow, batchBytes))
			assert.Must(r.l.Append(r.batches[len(r.batches)-1], Append{}))
		}
		assert.NoError(t, r.l.Roll())
		assert.NoError(t, r.l.Flush())
		r.l.SetHighWatermark(r.l.End())
		// Sealing holds the segment's mutex while it syncs. A test that waited for that mutex would stop the simulated clock.
		r.d.sealAll()

		r.disk.Add(vfs.Rule{Ops: vfs.OpWrite | vfs.OpSync, Path: "*.log.cleaned", Before: r.noteCall})
		test(r)
	})
}

func (r *backgroundRig) noteCall(c vfs.Call) {
	switch {
	case c.Op == vfs.OpWrite:
		assert.Equal(r.t, "a write is at most the smallest piece", c.N <= pace.LeastBackgroundPiece, true)
		r.cached = c.Off + c.N
	case c.N == 0:
		r.unwritten = r.cached - r.written
	default:
		assert.Equal(r.t, "the beginning of a piece", c.Off, r.written)
		r.written += c.N
		r.pieces++
		time.Sleep(time.Duration(c.N) * 20 * time.Millisecond >> 20)
	}
}

// produce commits small records one after the other until the result is called.
func (r *backgroundRig) produce(pause time.Duration) (stop func()) {
	busy := assert.Must(r.d.Open(Name{"busy", 0}, testID, backgroundRigLog))
	var stopped atomic.Bool
	var producer sync.WaitGroup
	producer.Go(func() {
		for !stopped.Load() {
			assert.Must(busy.Append(testBatch(1, simNow, 100), Append{}))
			assert.NoError(r.t, busy.Flush())
			time.Sleep(pause)
		}
	})
	time.Sleep(time.Second)
	return func() {
		stopped.Store(true)
		producer.Wait()
	}
}

// compact replaces the sealed segment by a copy.
func (r *backgroundRig) compact() error {
	c := assert.Must(r.l.NewCleaned(0))
	for _, v := range r.batches {
		if err := c.Append(v); err != nil {
			return errors.Join(err, c.Discard())
		}
	}
	return r.l.Replace([]int64{0}, c)
}

// repair damages the last batch of the sealed segment, and replaces that batch.
func (r *backgroundRig) repair() error {
	flip(r.t, r.mem, firstSegment, r.l.Size()-10)
	_ = r.l.CheckSegment(0)
	filled, err := r.l.Repair(0, func(_ Hole, add func(batch.View) error) (bool, error) { return true, add(r.batches[len(r.batches)-1]) })
	if err == nil && len(filled) != 1 {
		return fmt.Errorf("%d holes were filled", len(filled))
	}
	return err
}

func (r *backgroundRig) wantRecordsAfterPowerCut() {
	after := r.mem.CrashClone(func(int64) int64 { return 0 })
	r.d.Abandon()
	r.d, r.l = openOne(r.t, after, backgroundRigLog)
	r.l.sameBatches(r.t, r.batches)
}

func TestCopiesOfSegmentsReachTheDiskInPieces(t *testing.T) {
	t.Parallel()
	const small, large = pace.LeastBackgroundPiece, 4 * pace.LeastBackgroundPiece
	fillDisk := func(r *backgroundRig) error {
		r.d.watchdog.usage.Store(&vfs.Usage{Total: 100 << 30, Free: 9 << 30})
		return r.compact()
	}
	for _, c := range []struct {
		name    string
		copy    func(*backgroundRig) error
		commits bool
		piece   int64
	}{
		{"compaction beside commits", (*backgroundRig).compact, true, small},
		{"compaction on an idle disk", (*backgroundRig).compact, false, large},
		{"compaction on a nearly full disk", fillDisk, true, large},
		{"a repair", (*backgroundRig).repair, true, large},
	} {
		inBackgroundRig(t, func(r *backgroundRig) {
			time.Sleep(2 * busyAfterCommit)
			stop := func() {}
			if c.commits {
				stop = r.produce(0)
			}
			assert.NoError(t, c.copy(r))
			stop()

			// This disk has time for a little more than the smallest piece.
			piece := r.written / int64(max(r.pieces, 1))
			if piece < c.piece || piece >= 2*c.piece || r.unwritten >= 2*c.piece {
				t.Errorf("%s: pieces of %d bytes and a sync of %d, want about %d", c.name, piece, r.unwritten, c.piece)
			}
			r.wantRecordsAfterPowerCut()
		})
	}
}

func TestAPieceWaitsForTheCommitButNotForEver(t *testing.T) {
	t.Parallel()
	inBackgroundRig(t, func(r *backgroundRig) {
		for _, c := range []struct {
			commit, want time.Duration
			urgent       bool
		}{{4 * time.Millisecond, 5 * time.Millisecond, false}, {time.Second, pacedWaitMax, false}, {time.Second, 0, true}} {
			r.disk.Clear()
			r.disk.Add(vfs.Rule{Ops: vfs.OpSync, Times: 1, Before: func(vfs.Call) { time.Sleep(time.Millisecond + c.commit) }})
			assert.Must(r.l.Append(testBatch(1, simNow, 100), Append{}))
			synctest.Wait()

			began := time.Now()
			assert.NoError(t, r.d.background.run(1, c.urgent, func() error { return nil }))
			assert.Equal(t, fmt.Sprintf("the wait beside a commit of %v, urgent: %v", c.commit, c.urgent), time.Since(began), c.want)
			assert.NoError(t, r.l.Flush())
			synctest.Wait()
		}
	})
}

func TestAFailedPieceCountsAsAFailedSync(t *testing.T) {
	t.Parallel()
	copies := map[string]func(*backgroundRig) error{"compaction": (*backgroundRig).compact, "repair": (*backgroundRig).repair}
	for name, copySegment := range copies {
		for cause, want := range map[error]error{syscall.EIO: ErrDirFailed, syscall.ENOSPC: ErrNoSpace} {
			inBackgroundRig(t, func(r *backgroundRig) {
				r.disk.Add(vfs.Rule{Ops: vfs.OpSync, Path: "*.log.cleaned", From: 2, Times: 1, Err: cause})
				err := copySegment(r)
				if !errors.Is(err, want) || (r.d.Err() != nil) != (want == ErrDirFailed) {
					t.Errorf("%s with %v: %v, and the directory has %v; want %v", name, cause, err, r.d.Err(), want)
				}
				assert.Equal(t, "the copy was synced", r.unwritten > 0, false)
				_, err = r.mem.Stat(firstSegment + ".cleaned")
				assert.Equal(t, "the copy is removed", errors.Is(err, fs.ErrNotExist), true)
				if name == "compaction" {
					r.wantRecordsAfterPowerCut()
				}
			})
		}
	}
}

func TestCompactionLoadsColdSegmentsBetweenCommits(t *testing.T) {
	t.Parallel()
	inBackgroundRig(t, func(r *backgroundRig) {
		var loads atomic.Int64
		r.cold.loading = func(string) { loads.Add(1) }
		read := func() {
			f, size, release, err := r.l.OpenSegment(0)
			assert.NoError(t, err)
			defer release()
			got := make([]byte, size)
			for at := int64(0); at < size; at += 500_000 {
				assert.Must(f.ReadAt(got[at:min(at+500_000, size)], at))
			}
			assert.Equal(t, "the segment ends with its last batch", bytes.HasSuffix(got, r.batches[len(r.batches)-1]), true)
		}

		time.Sleep(2 * busyAfterCommit)
		read()
		assert.Equal(t, "loads on an idle disk", loads.Load(), 0)

		defer r.produce(time.Millisecond)()
		r.d.committer.speed.fastest.Store(int64(time.Millisecond))
		read()
		assert.Equal(t, "loads beside commits", loads.Load(), roundUp(r.l.Size(), pacedPieceBytes)/pacedPieceBytes)
		assert.Equal(t, "the system reads ahead", r.cold.ahead[firstSegment], false)
	})
}

// Without the pieces, the seal or the flush would write all of these bytes at once.
func TestLogsWithoutCommitsReachTheDiskInPieces(t *testing.T) {
	t.Parallel()
	config := LogConfig{Create: true}.WithDefaults()
	for name, write := range map[string]func(r *backgroundRig) error{
		"a roll": func(r *backgroundRig) error {
			l := assert.Must(r.d.Open(Name{"u", 0}, testID, config))
			assert.Must(l.AppendAll(r.batches, Append{}))
			assert.NoError(t, l.Roll())
			time.Sleep(time.Second)
			synctest.Wait()
			return r.d.Err()
		},
		"a move": func(r *backgroundRig) error {
			l := assert.Must(r.d.OpenFuture(Name{"u", 0}, testID, config))
			for _, v := range r.batches {
				assert.Must(l.Append(v, Append{Origin: Replication}))
				if err := l.WriteCopied(len(v)); err != nil {
					return err
				}
			}
			assert.NoError(t, l.Flush())
			assert.Equal(t, "the directory is idle after the move's own commit", r.d.committer.isIdle(), true)
			return nil
		},
	} {
		for _, cause := range []error{nil, syscall.EIO} {
			inBackgroundRig(t, func(r *backgroundRig) {
				time.Sleep(2 * busyAfterCommit)
				const path = "/data/u-0*/00000000000000000000.log"
				r.cached = r.l.Size()
				r.disk.Add(vfs.Rule{Ops: vfs.OpSync, Path: path, Before: r.noteCall})
				r.disk.Add(vfs.Rule{Ops: vfs.OpSync, Path: path, From: 2, Times: 1, Err: cause})

				err := write(r)
				if !errors.Is(err, cause) || !errors.Is(r.d.Err(), cause) {
					t.Errorf("%s: %v, and the directory has %v; want %v", name, err, r.d.Err(), cause)
				}
				if cause == nil && (r.pieces < 2 || r.unwritten > 2<<20) {
					t.Errorf("%s: %d pieces, and a sync of %d bytes", name, r.pieces, r.unwritten)
				}
			})
		}
	}
}

// Retention, the removal of files and all other seals wait for the pieces of a rolled segment.
func TestPiecesThatWriteNothingDoNotWaitForCommits(t *testing.T) {
	t.Parallel()
	inBackgroundRig(t, func(r *backgroundRig) {
		l := assert.Must(r.d.Open(Name{"u", 0}, testID, LogConfig{Create: true}.WithDefaults()))
		for l.Size() < 16<<20 {
			assert.Must(l.Append(testBatch(1, simNow, 500_000), Append{}))
		}
		defer r.produce(0)()
		r.d.committer.speed.fastest.Store(int64(time.Millisecond))

		// Every commit is slow from now on, and the pieces take no time, as if the system had written the segment.
		r.disk.Clear()
		r.disk.Add(vfs.Rule{Ops: vfs.OpSync, Before: func(c vfs.Call) {
			if c.N == 0 {
				time.Sleep(5 * pacedWaitMax)
			}
		}})
		time.Sleep(pacedWaitMax)

		began := time.Now()
		assert.Equal(t, "a recovery checkpoint may follow", l.checkpoint.writeAhead(), true)
		assert.Equal(t, "its pieces have waited at most once", time.Since(began) <= pacedWaitMax, true)

		began = time.Now()
		assert.Must(l.writeSegment(l.active, logEnd{}))
		assert.Equal(t, "the pieces before a seal have waited at most once", time.Since(began) <= pacedWaitMax, true)
	})
}
