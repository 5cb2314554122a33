// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

// commitDirectly makes every append count as large, or ends that.
func commitDirectly(d *Dir, direct bool) {
	size := int64(largeCommitBytes)
	if direct {
		size = 0
	}
	d.committer.speed.largeFrom.Store(size)
}

// steadyLoad has commits of one size, and their times by either way.
type steadyLoad struct {
	bytes           int64
	journal, direct time.Duration
}

// directShare returns the part of a minute in which the load is committed directly.
func (l steadyLoad) directShare(s *diskSpeed, latency time.Duration, now *time.Time) float64 {
	var direct time.Duration
	for end := now.Add(time.Minute); now.Before(end); {
		if s.limit.reached(*now) {
			*now, direct = now.Add(l.direct), direct+l.direct
			s.noteDirectCommit(*now, transfer{l.bytes, l.direct}, 12)
		} else {
			*now = now.Add(l.journal)
			s.noteJournalWrite(*now, transfer{l.bytes, l.journal}, latency)
		}
	}
	return direct.Minutes()
}

func TestRecordsAreWrittenOnceOnlyAtTheLimitOfTheBandwidth(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	saturated := steadyLoad{2 << 20, 34 * ms, 18 * ms}
	for _, c := range []struct {
		name        string
		latency     time.Duration
		loads       []steadyLoad
		least, most float64
	}{
		{"large batches", ms, []steadyLoad{saturated}, 0.95, 1},
		{"the segments are written late", ms, []steadyLoad{{2 << 20, 16 * ms, 22 * ms}}, 0.95, 1},
		{"small parts and a busy processor", ms, []steadyLoad{{480 << 10, 10 * ms, 15 * ms}}, 0.001, 0.05},
		{"a third of the volume", ms, []steadyLoad{{48 << 10, ms, 5 * ms}}, 0, 0},
		{"a third of the volume and a busy processor", ms, []steadyLoad{{200 << 10, 4 * ms, 10 * ms}}, 0, 0},
		{"large commits that the disk keeps up with", ms, []steadyLoad{{1 << 20, 2 * ms, 5 * ms}}, 0, 0},
		{"small commits behind other programs", ms, []steadyLoad{{48 << 10, 20 * ms, 10 * ms}}, 0, 0},
		{"few operations a second", ms, []steadyLoad{{480 << 10, 7 * ms, 25 * ms}}, 0.001, 0.04},
		{"the load falls, and direct commits stay large", ms, []steadyLoad{saturated, {1 << 20, 2 * ms, 10 * ms}}, 0, 0.02},
		{"direct commits become faster", ms, []steadyLoad{{480 << 10, 7 * ms, 25 * ms}, saturated}, 0.8, 1},
		{"a fast disk and a busy processor", ms / 10, []steadyLoad{{2 << 20, 15 * ms, 15 * ms}}, 0, 0},
		{"a fast disk that is throttled", ms / 10, []steadyLoad{saturated}, 0.95, 1},
	} {
		var speed diskSpeed
		now, share := time.Unix(0, 0), 0.0
		for _, load := range c.loads {
			share = load.directShare(&speed, c.latency, &now)
		}
		if share < c.least || share > c.most {
			t.Errorf("%s: direct for %.3f of the time, want %v to %v", c.name, share, c.least, c.most)
		}
	}
}

func TestOneStallIsNoLimitOfTheBandwidth(t *testing.T) {
	var speed diskSpeed
	now := time.Unix(0, 0)
	speed.noteJournalWrite(now, transfer{1 << 20, time.Minute}, time.Millisecond)
	assert.Equal(t, "the limit is reached", speed.limit.reached(now), false)
}

func TestAFastDiskWritesOnlyLargePartsOnce(t *testing.T) {
	for latency, want := range map[time.Duration]int64{time.Millisecond / 10: 160 << 10, time.Millisecond: 20 << 10} {
		var speed diskSpeed
		now := time.Unix(0, 0)
		for range 2 {
			speed.noteJournalWrite(now, transfer{1 << 20, switchThreshold}, latency)
		}
		assert.Equal(t, "the size of a large part with a latency of "+latency.String(), speed.largeFromAt(now), want)
	}
}

func TestASlowJournalIsBypassedAndNothingIsLost(t *testing.T) {
	inJournalled(t, func(t *testing.T, j *journalled) {
		commit := func() {
			assert.Must(j.l.Append(testBatch(1, 1, 100<<10), Append{}))
			assert.NoError(t, j.l.Flush())
		}
		usesJournal := func() bool { return slices.Contains(j.changes(commit), "write "+firstCommits) }
		assert.Equal(t, "a commit uses the quick journal", usesJournal(), true)

		c := &j.d.committer
		c.committing.lock()
		c.speed.fastest.Store(int64(latencyFloor))
		for range 2 {
			c.speed.noteJournalWrite(time.Now(), transfer{1 << 20, switchThreshold}, latencyFloor)
		}
		c.speed.decide(time.Now())
		c.committing.unlock()
		assert.Equal(t, "a commit uses the slow journal", usesJournal(), false)

		synctest.Wait()
		began := time.Now()
		commit()
		assert.Equal(t, "the pause between small direct commits", time.Since(began), gatherLatencies*latencyFloor)

		time.Sleep(writeOnceFor)
		commit()
		assert.Equal(t, "the size of a large part afterwards", c.speed.largeFrom.Load(), largeWriteBytes(latencyFloor))
		j.cutPower()
		assert.NoError(t, j.open())
		j.want(commitsBeforeJournal + 4)
	})
}

func TestTailsOfAScarceDiskGoThroughThePageCache(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name              string
		latency           time.Duration
		atLimit, bypasses bool
	}{
		{"a fast disk", time.Millisecond / 10, false, true},
		{"a fast disk at its limit", time.Millisecond / 10, true, false},
		{"a slow disk", time.Millisecond, false, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			j := tailedWithLatency(t, c.latency)
			defer j.d.Abandon()
			j.d.committer.speed.atLimit.Store(c.atLimit)

			direct, written := j.tails.Usage().DirectBytes, len(j.read(firstSegment))
			j.produce(j.l, 100)
			j.wantTails(1)
			assert.Equal(t, c.name+": the tail is written", len(j.read(firstSegment)) > written, true)
			assert.Equal(t, c.name+": it bypasses the page cache", j.tails.Usage().DirectBytes > direct, c.bypasses)

			j.cutPower()
			assert.NoError(t, j.open())
			defer j.d.Abandon()
			j.want(int64(j.records))
		})
	}
}

func TestASlowDiskWritesLargeBatchesOnceFromTheFirst(t *testing.T) {
	t.Parallel()
	for latency, once := range map[time.Duration]bool{time.Millisecond / 10: false, time.Millisecond: true} {
		synctest.Test(t, func(t *testing.T) {
			j := tailedWithLatency(t, latency)
			defer j.d.Abandon()

			assert.Must(j.l.Append(testBatch(1, 1, 170<<10), Append{AwaitsCommit: true, CallerCommits: true}))
			j.l.mu.Lock()
			isDirect := j.l.commitIsLargeLocked()
			j.l.mu.Unlock()
			assert.Equal(t, "the commit is direct with a latency of "+latency.String(), isDirect, once)
			assert.Equal(t, "the tail has ended with a latency of "+latency.String(), j.tails.Usage().Tails == 0, once)
		})
	}
}

// A load of large parts alone writes nothing to the journal, which could tell the latency or correct it.
func TestProbesTellTheLatencyWithoutTheJournal(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var latency atomic.Int64
		j := &journalled{t: t, mem: vfs.NewMem()}
		j.disk = vfs.NewFaulty(j.mem)
		j.disk.Add(vfs.Rule{Ops: vfs.OpSync, Before: func(vfs.Call) { time.Sleep(time.Duration(latency.Load())) }})
		assert.NoError(t, j.open())
		defer j.d.Abandon()

		for _, c := range []struct {
			name    string
			latency time.Duration
			slow    bool
		}{
			{"the probe that creates its file", time.Millisecond, false},
			{"a slow probe", time.Millisecond, true},
			{"a fast probe", time.Millisecond / 10, false},
			{"a slow probe after a fast one", time.Millisecond, false},
		} {
			latency.Store(int64(c.latency))
			j.d.Probe()
			time.Sleep(time.Second)
			assert.Equal(t, "the disk is slow after "+c.name, j.d.committer.speed.isSlow(), c.slow)
		}
	})
}

// tailedWithLatency returns a directory that has learned how long its syncs take.
func tailedWithLatency(t *testing.T, latency time.Duration) *tailed {
	j := &tailed{journalled: &journalled{t: t, mem: vfs.NewMem(), tails: NewTailPool(4*testPool, testPiece)}}
	j.mem.SetCacheID("boot")
	j.disk = vfs.NewFaulty(j.mem)
	j.disk.Add(vfs.Rule{Ops: vfs.OpSync, Before: func(vfs.Call) { time.Sleep(latency) }})
	assert.NoError(t, j.open())
	j.d.NoteBoot()
	j.produceLong(j.l)
	return j
}
