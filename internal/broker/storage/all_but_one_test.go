// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/memory"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/pace"
	"gregor/internal/testing/assert"
)

// stallingDir is a directory with one log that need not wait for its disk.
type stallingDir struct {
	*Dir
	mem  *vfs.Mem
	disk *vfs.Faulty
	log  *Log
}

func openStallingDir(t *testing.T, mem *vfs.Mem) stallingDir {
	d := stallingDir{mem: mem, disk: vfs.NewFaulty(mem)}
	d.Dir = openTestDir(t, d.disk, "/d", Events{})
	config := LogConfig{Create: true, Durable: true, AllButOne: true, EverAllButOne: true}
	d.log = assert.Must(d.Open(Name{"t", 0}, testID, config.WithDefaults()))
	return d
}

// stall commits one record, and lets the commit of a second one hang until end is called.
func (d stallingDir) stall(t *testing.T) (end func()) {
	assert.Must(d.log.Append(testBatch(1, 1, 100), Append{}))
	assert.NoError(t, d.log.Flush())

	ended := make(chan struct{})
	d.disk.Add(vfs.Rule{Ops: vfs.OpSync, Before: func(vfs.Call) { <-ended }})
	assert.Must(d.log.Append(testBatch(1, 1, 100), Append{}))
	synctest.Wait()
	return sync.OnceFunc(func() { close(ended) })
}

// fill appends batches of a MiB for as long as they are admitted, and returns their number.
func (d stallingDir) fill() (mib int64) {
	for d.TryAdmit(1<<20) || d.TryAdmitInStall(1<<20) {
		assert.Must(d.log.Append(testBatch(1, 1, 1<<20), Append{}))
		d.EndAdmission(1 << 20)
		mib++
	}
	return mib
}

// writeAt limits the disk's rate for the log. A sync of the log writes what no earlier call has written.
func (d stallingDir) writeAt(bytesPerSecond time.Duration) {
	var written atomic.Int64
	d.disk.Add(vfs.Rule{Ops: vfs.OpSync, Path: "/d/t-0/*.log", Before: func(c vfs.Call) {
		upTo := c.Off + c.N
		if c.N == 0 {
			upTo = d.log.Size()
		}
		time.Sleep(time.Duration(upTo-written.Swap(upTo)) * time.Second / bytesPerSecond)
	}})
}

func TestAllButOneKeepsTheLogsHighWatermarkOnTheDisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := openStallingDir(t, vfs.NewMem())
		defer d.Abandon()
		end := d.stall(t)
		defer end()

		d.log.SetHighWatermark(2)
		assert.Equal(t, "the high watermark during the stall", d.log.HighWatermark(), 1)
		d.log.Configure(LogConfig{Durable: true, EverAllButOne: true}.WithDefaults())
		assert.Equal(t, "the high watermark after the end of the setting", d.log.HighWatermark(), 1)
		assert.Equal(t, "the end of what retention may delete", d.log.retention.deletableEnd(false), 1)
		assert.NoError(t, d.log.IncrementStart(1))
		point, _ := d.durablePoints.Lookup(d.log.key())
		assert.Equal(t, "the stored high watermark", point.HighWatermark, 1)

		end()
		assert.NoError(t, d.log.Flush())
		assert.Equal(t, "the high watermark after the stall", d.log.HighWatermark(), 2)
	})
}

// The controller relies on this: a broker that reports a clean stop has all that it had written.
func TestAllButOneIsFlushedByACleanStop(t *testing.T) {
	t.Parallel()
	d := openStallingDir(t, vfs.NewMem())
	assert.Must(d.log.Append(testBatch(1, 1, 100), Append{CallerCommits: true, AwaitsCommit: true}))
	d.log.SetHighWatermark(1)
	assert.Equal(t, "the flushed end before the stop", d.log.Flushed(), 0)
	assert.NoError(t, d.Close())

	d = openStallingDir(t, d.mem.CrashClone(func(int64) int64 { return 0 }))
	defer d.Abandon()
	assert.Equal(t, "the high watermark after a power cut", d.log.HighWatermark(), 1)
	slice := assert.Must(d.log.Read(0, 1, 1<<20, true))
	defer slice.Release()
	assert.Equal(t, "the end of what can be read", slice.Next, 1)
}

func TestAllButOneHasRoomDuringAStallAndCatchesUpInSteps(t *testing.T) {
	t.Parallel()
	catchUpInSteps(t, true)
}

// A fetcher uses the room for all of its partitions, if one of them has the setting.
func TestAnotherLogThatHasUsedTheRoomCatchesUpInSteps(t *testing.T) {
	t.Parallel()
	catchUpInSteps(t, false)
}

func catchUpInSteps(t *testing.T, allButOne bool) {
	synctest.Test(t, func(t *testing.T) {
		d := openStallingDir(t, vfs.NewMem())
		defer d.Abandon()
		d.log.Configure(LogConfig{Durable: true, AllButOne: allButOne}.WithDefaults())
		offsets := assert.Must(d.Open(Name{"o", 0}, [16]byte{8}, LogConfig{Create: true, Durable: true}.WithDefaults()))
		d.memory.budget = memory.NewWithUsage(256<<20, func() int64 { return 0 })
		metadata := assert.Must(d.Open(Name{"m", 0}, [16]byte{9}, LogConfig{Create: true, Durable: true, Reserve: true}.WithDefaults()))
		end := d.stall(t)
		defer end()

		usual := d.fill()
		assert.Equal(t, "the MiB that are admitted before the commit is overdue", usual, 8)
		time.Sleep(3 * time.Second)
		assert.Equal(t, "the MiB that are admitted in all", usual+d.fill(), 32)
		assert.Equal(t, "whether other logs are admitted", d.TryAdmit(1), false)
		assert.Equal(t, "the lag", d.Workload().Lag.Round(time.Second), 3*time.Second)

		d.writeAt(10 << 20)
		end()
		for began := time.Now(); d.log.Flushed() < d.log.End(); began = time.Now() {
			assert.Must(metadata.Append(testBatch(1, 1, 100), Append{}))
			assert.Must(offsets.Append(testBatch(1, 1, 100), Append{}))
			assert.NoError(t, metadata.Flush())
			assert.NoError(t, offsets.Flush())
			if took := time.Since(began); took > time.Second {
				t.Fatalf("a commit of small logs takes %v after the stall, want at most two steps of 400ms", took)
			}
		}

		synctest.Wait()
		w := d.Workload()
		assert.Equal(t, "the backlog afterwards", w.Backlog, 0)
		assert.Equal(t, "the lag afterwards", w.Lag, 0)
		assert.Equal(t, "the committed bytes", w.Committed, w.Written-metadata.Size())
		assert.Equal(t, "whether the limit follows the disk's rate", d.backlog.most.Load() < 2*pace.LeastBacklog, true)

		again := openStallingDir(t, d.mem.CrashClone(func(int64) int64 { return 0 }))
		defer again.Abandon()
		assert.Equal(t, "the end after a power cut", again.log.End(), d.log.End())
	})
}

// The other log shows that the same appends do get a tail.
func TestAllButOneAppendsWaitForNoTail(t *testing.T) {
	inTailed(t, func(t *testing.T, j *tailed) {
		config := LogConfig{Create: true, Durable: true, AllButOne: true}.WithDefaults()
		spare := assert.Must(j.d.Open(Name{"t", 1}, testID, config))
		j.produce(spare, 12)
		j.wantTails(1)

		j.l.Configure(config)
		j.produceLong(j.l)
		j.wantTails(0)
		assert.Equal(t, "the size of the file that had a tail", int64(len(j.read(firstSegment))), j.l.Size())
	})
}

func TestAllButOneNoticesOneAppendThatBlocksAmongOthers(t *testing.T) {
	t.Parallel()
	var d Dir
	for _, checksBefore := range []int{0, 1} {
		for range checksBefore {
			d.AppendBlocks()
		}
		blocked := d.WatchAppend()
		assert.Equal(t, "whether an append blocks that has just begun", d.AppendBlocks(), false)
		for range 3 {
			d.WatchAppend().End()
			assert.Equal(t, "whether it blocks at a later check", d.AppendBlocks(), true)
		}
		blocked.End()

		for range 3 {
			quick := d.WatchAppend()
			assert.Equal(t, "whether appends block of which each check meets another", d.AppendBlocks(), false)
			quick.End()
		}
	}
}

// The disk writes 20 MiB a second after a stall that has left 32 MiB.
func TestAllButOneIsAdmittedWhileTheDiskCatchesUp(t *testing.T) {
	t.Parallel()
	const batchBytes, pause = 256 << 10, 50 * time.Millisecond
	for _, batches := range []int{1, 8} { // These are a quarter of the disk's rate, and twice that rate.
		synctest.Test(t, func(t *testing.T) {
			d := openStallingDir(t, vfs.NewMem())
			defer d.Abandon()
			d.memory.budget = memory.NewWithUsage(512<<20, func() int64 { return 0 })
			end := d.stall(t)
			defer end()
			offer := func() (isAdmitted bool) {
				if !d.TryAdmit(batchBytes) && !d.TryAdmitInStall(batchBytes) {
					return false
				}
				assert.Must(d.log.Append(testBatch(1, 1, batchBytes), Append{}))
				d.EndAdmission(batchBytes)
				return true
			}
			time.Sleep(3 * time.Second)
			for range (32 << 20) / batchBytes {
				offer()
			}

			d.writeAt(20 << 20)
			end()
			synctest.Wait()
			refused := 0
			for began := time.Now(); d.committer.catchUp.isUnderWay(); time.Sleep(pause) {
				for range batches {
					if !offer() {
						refused++
					}
				}
				if time.Since(began) > 5*time.Second {
					t.Errorf("the disk is behind by %d bytes after 5 s, want it to have caught up", d.Workload().Backlog)
					return
				}
			}
			assert.Equal(t, "whether appends had to wait", refused > 0, batches > 1)
			if batches > 1 {
				return
			}

			d.backlog.addPauses(1) // A probe of the latency does that.
			defer d.backlog.addPauses(-1)
			admitted := 0
			for ; admitted < 100 && offer(); admitted++ {
				time.Sleep(pause)
			}
			assert.Equal(t, "whether appends pass a pause just after the catching up", admitted > 0, true)
			assert.Equal(t, "whether they pass it for ever", admitted == 100, false)
		})
	}
}
