// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/keyindex"
	"gregor/internal/config"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// indexedLog is the only partition of a node with two directories. The tests change its log directly, and always in one
// leader epoch, so that the check of epochs cannot make up for a missing invalidation.
type indexedLog struct {
	*world
	mem     *vfs.Mem
	stalled atomic.Bool
	// hasEndedInGap is set once a truncation has ended the log in a gap of compaction.
	hasEndedInGap bool
}

func withIndexedLog(t *testing.T, runEntries int, test func(x *indexedLog)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		x := &indexedLog{mem: vfs.NewMemWith(vfs.Rules{PinsOpenFiles: true})}
		x.world = &world{t: t, fs: x.mem, root: "/data", img: meta.Empty(), configs: map[string]*TopicConfig{}}
		x.keyIndex = keyindex.Tuning{HashBits: 8, RunEntries: runEntries, Stalled: x.stalled.Load}
		x.start(2)
		defer x.stop()
		x.topic(1, "t", 1, func(c *TopicConfig) { c.Keys, c.Log.SegmentBytes, c.Log.Durable = config.KeysIndexed, 2000, false })
		x.elect(1, meta.NoLeader, 1)
		x.settle()
		test(x)
	})
}

func (x *indexedLog) partition() *Partition { return x.table.Named("t", 0) }
func (x *indexedLog) log() *storage.Log     { return x.partition().Log() }

func (x *indexedLog) batch(key string, offset int64) batch.View {
	b := batch.NewBuilder(batch.None)
	b.SetBaseOffset(offset)
	b.SetLeaderEpoch(0)
	b.Append(1, []byte(key), nil)
	return built(x.t, b)
}

func (x *indexedLog) write(key string, first, next int64) {
	for offset := first; offset < next; offset++ {
		assert.Must(x.log().Append(x.batch(key, offset), storage.Append{Origin: storage.Replication}))
	}
	x.log().SetHighWatermark(next)
}

func (x *indexedLog) settle() keyindex.Status {
	time.Sleep(3 * time.Second)
	synctest.Wait()
	return x.partition().KeyIndex()
}

func (x *indexedLog) setMode(mode config.KeyMode) {
	c := *x.configs["t"]
	c.Keys = mode
	x.configs["t"] = &c
	x.partition().config.Store(&c)
	x.partition().configure(time.Now())
}

func (x *indexedLog) cutPower(rng func(int64) int64) {
	clone := x.mem.CrashClone(rng)
	x.kill()
	x.mem, x.fs = clone, clone
	x.start(2)
}

func (x *indexedLog) find(key string) keyindex.Found {
	return x.partition().FindKey(keyindex.Query{Key: []byte(key), UpTo: x.log().End(), Limit: 1 << 20})
}

// check compares the answer for a key with a scan, and tells whether the answer is complete.
func (x *indexedLog) check(key string) (isComplete bool) {
	x.t.Helper()
	found := x.find(key)
	for at := x.log().Start(); at < found.Reached; {
		slice := assert.Must(x.log().Read(at, found.Reached, 1<<20, true))
		at = max(slice.Next, at+1)
		assert.NoError(x.t, visitChecked(slice, func(v batch.View) error {
			return v.Each(nil, func(r batch.Record) error {
				if string(r.Key) == key && !slices.Contains(found.Offsets, v.BaseOffset()) {
					return fmt.Errorf("key %s: %+v lacks offset %d", key, found, v.BaseOffset())
				}
				return nil
			})
		}))
	}
	return found.Reached == x.log().End()
}

func (x *indexedLog) wantComplete(key string) {
	x.t.Helper()
	x.check(key)
	if s := x.settle(); !x.check(key) || s.State != keyindex.Ready {
		x.t.Fatalf("the index is %+v and finds %+v, want a complete answer", s, x.find(key))
	}
}

func (x *indexedLog) hasIndexFiles() bool {
	_, err := x.fs.Stat(filepath.Join(x.log().Dir().Path(), "t-0", keyindex.DirName))
	return err == nil
}

func TestKeyIndexFollowsTheSetting(t *testing.T) {
	t.Parallel()
	withIndexedLog(t, 5, func(x *indexedLog) {
		x.write("a", 0, 50)
		x.wantComplete("a")
		assert.Equal(t, "files with the setting", x.hasIndexFiles(), true)

		x.setMode(config.KeysNone)
		assert.Equal(t, "the status", x.settle(), keyindex.Status{})
		assert.Equal(t, "files without the setting", x.hasIndexFiles(), false)
		assert.Equal(t, "the answer", x.find("a"), keyindex.Found{Unindexed: keyindex.Span{Next: 50}})
		x.setMode(config.KeysIndexed)
		x.wantComplete("a")

		x.stop()
		x.configs["t"].Keys = config.KeysNone
		x.start(2)
		x.write("a", 50, 51)
		x.table.Tick(time.Now())
		assert.Equal(t, "files after a change while the node was down", x.hasIndexFiles(), false)
		assert.Equal(t, "the index of another topic", x.topic(2, "u", 1, nil)[0].Log().KeyIndex(), nil)
	})
}

func TestKeyIndexForgetsTruncatedRecords(t *testing.T) {
	t.Parallel()
	for _, to := range []int64{0, 7, 31, 41} { // everything, within a run, within missing offsets, and within the table
		withIndexedLog(t, 5, func(x *indexedLog) {
			x.write("a", 0, 19)
			x.write("a", 40, 42)
			x.wantComplete("a")
			history := x.partition().KeyHistory()
			assert.NoError(x.t, x.log().TruncateTo(to))
			x.write("b", x.log().End(), 50)
			x.wantComplete("b")
			assert.Equal(t, "the same history", x.partition().KeyHistory() == history, false)
		})
	}
}

func TestKeyIndexForgetsWhatRecoveryHasLost(t *testing.T) {
	t.Parallel()
	withIndexedLog(t, 5, func(x *indexedLog) {
		x.write("a", 0, 5)
		assert.NoError(x.t, x.log().Flush())
		x.write("a", 5, 15)
		x.wantComplete("a")
		dir := filepath.Join(x.log().Dir().Path(), "t-0", keyindex.DirName)
		for _, run := range assert.Must(x.fs.List(dir)) {
			assert.NoError(x.t, assert.Must(x.fs.OpenRW(filepath.Join(dir, run.Name()))).Sync())
		}
		assert.NoError(x.t, x.fs.SyncDir(dir))

		x.stalled.Store(true)
		x.cutPower(func(int64) int64 { return 0 })
		assert.Equal(t, "the end after the power cut", x.log().End(), 5)
		x.write("b", 5, 15)
		x.stalled.Store(false)
		x.wantComplete("b")
	})
}

func TestKeyIndexLearnsOfFilledGaps(t *testing.T) {
	t.Parallel()
	withIndexedLog(t, 5, func(x *indexedLog) {
		x.write("a", 0, 10)
		x.write("a", 20, 30)
		x.wantComplete("a")
		assert.Equal(t, "a gap is a candidate", x.find("b").HasUnknown, true)

		repair := x.partition().gapRepair(x.log())
		assert.Must(repair.Fill(0, func(_ storage.Gap, add func(batch.View) error) (bool, error) { return true, add(x.batch("b", 15)) }))
		assert.Equal(t, "a complete answer during the repair", x.check("b"), false)
		open, _ := repair.Open()
		assert.NoError(x.t, repair.Finish(open))
		x.wantComplete("b")
	})
}

func TestKeyIndexLearnsOfRepairs(t *testing.T) {
	t.Parallel()
	for _, isIndexedBefore := range []bool{true, false} {
		withIndexedLog(t, 5, func(x *indexedLog) {
			x.stalled.Store(!isIndexedBefore)
			x.write("a", 0, 60)
			x.settle()
			flip(x.t, x.fs, assert.Must(x.log().Segments())[0].Path, int64(4*len(x.batch("a", 0))-2))
			if isIndexedBefore {
				_ = x.log().CheckSegment(0)
			} else {
				x.stalled.Store(false)
				assert.Equal(t, "the state with damage", x.settle().State, keyindex.Blocked)
				assert.Equal(t, "the unindexed range", x.find("a").Unindexed, keyindex.Span{First: 3, Next: 4})
			}

			fill := func(h storage.Hole, add func(batch.View) error) (bool, error) {
				return true, add(x.batch("b", h.First))
			}
			assert.Equal(t, "repaired holes", len(assert.Must(x.log().Repair(0, fill))), 1)
			x.wantComplete("b")
		})
	}
}

// compactOldest leaves nothing of the first two segments.
func (x *indexedLog) compactOldest() {
	if segments := assert.Must(x.log().Segments()); len(segments) > 2 {
		assert.NoError(x.t, x.log().Flush())
		base := segments[0].Base
		assert.NoError(x.t, x.log().Replace([]int64{base, segments[1].Base}, assert.Must(x.log().NewCleaned(base))))
	}
}

func TestKeyIndexShrinksAfterCompaction(t *testing.T) {
	t.Parallel()
	withIndexedLog(t, 5, func(x *indexedLog) {
		x.write("a", 0, 60)
		x.wantComplete("a")
		x.compactOldest()
		assert.Equal(t, "a complete answer at once", x.check("a"), true)
		if s := x.settle(); s.Entries > 10 {
			t.Errorf("the index is %+v, want at most 10 entries for 4 records", s)
		}
	})
}

func TestAMoveWaitsForTheKeyIndex(t *testing.T) {
	t.Parallel()
	withIndexedLog(t, 5, func(x *indexedLog) {
		x.write("a", 0, 100)
		assert.NoError(x.t, x.log().Flush())
		x.elect(1, 1, 2)
		x.wantComplete("a")
		old := x.log()
		x.stalled.Store(true)
		assert.NoError(x.t, x.table.Move(x.partition(), x.other(x.partition())))
		x.settle()
		assert.Equal(t, "moved without an index", x.log() != old, false)

		x.stalled.Store(false)
		assert.NoError(x.t, (<-x.ended).err)
		assert.Equal(t, "a complete answer after the move", x.check("a"), true)
		assert.Equal(t, "dropped runs", x.settle().Dropped, 0)
		assert.Equal(t, "copies", len(x.copies("t")), 1)
	})
}

// storeOfKeys has a record with the key a at every offset.
type storeOfKeys struct {
	Remote
	x      *indexedLog
	isDown atomic.Bool
}

func (s *storeOfKeys) Read(_ Uploaded, r ReadRequest, _, _ int64) (Read, error) {
	if s.isDown.Load() {
		return Read{}, ErrNoRemote
	}
	v := s.x.batch("a", r.From)
	return Read{Slice: storage.Slice{Bytes: v, N: len(v), First: r.From, Next: r.From + 1, Release: func() {}}}, nil
}

func TestKeyIndexIsBuiltFromTheStore(t *testing.T) {
	t.Parallel()
	withIndexedLog(t, 5, func(x *indexedLog) {
		store := &storeOfKeys{x: x}
		store.isDown.Store(true)
		x.table.config.Remote = store
		x.partition().pointer.Store(&meta.Pointer{Mode: meta.ModeTiered, Start: 10, End: 50})
		assert.NoError(x.t, x.log().RestartAt(50, nil))
		x.write("a", 50, 80)
		assert.Equal(t, "the state without the store", x.settle().State, keyindex.Blocked)
		assert.Equal(t, "the unindexed range", x.find("a").Unindexed, keyindex.Span{First: 10, Next: 50})

		store.isDown.Store(false)
		x.wantComplete("a")
		assert.Equal(t, "candidates", len(x.find("a").Offsets), 70)
	})
}

func TestSimKeyIndexOfAChangingLog(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 10, 10) {
		t.Run(fmt.Sprint("SEED=", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			withIndexedLog(t, 1+rng.IntN(12), func(x *indexedLog) {
				for range 60 {
					key, end := strconv.Itoa(rng.IntN(5)), x.log().End()
					x.write(key, end, end+rng.Int64N(20))
					time.Sleep(time.Duration(rng.IntN(3)) * 10 * time.Millisecond)
					x.disturb(rng)
					x.check(key)
				}

				x.stalled.Store(false)
				x.setMode(config.KeysIndexed)
				x.log().SetHighWatermark(x.log().End())
				x.wantComplete("0")
			})
		})
	}
}

// repairGaps does what another replica would. If the log was durable up to the end of a gap, a recovery cannot tell that gap
// from destroyed records, and reports a hole.
func (x *indexedLog) repairGaps() {
	for _, hole := range assert.Must(x.log().Holes()) {
		if !x.hasEndedInGap {
			x.t.Fatalf("a power cut has left the hole %+v", hole)
		}
		assert.Must(x.log().Repair(hole.Segment, func(storage.Hole, func(batch.View) error) (bool, error) { return true, nil }))
	}
}

func (x *indexedLog) disturb(rng *rand.Rand) {
	log := x.log()
	switch rng.IntN(14) {
	case 0, 1:
		assert.NoError(x.t, log.TruncateTo(max(log.End()-rng.Int64N(40), log.Start())))
		x.hasEndedInGap = x.hasEndedInGap || (log.End() > log.Start() && !log.HasBatchAt(log.End()-1))
	case 2:
		assert.NoError(x.t, log.IncrementStart(min(log.Start()+rng.Int64N(40), log.End())))
	case 3:
		x.compactOldest()
	case 4:
		x.cutPower(rng.Int64N)
		x.repairGaps()
	case 5:
		x.stop()
		x.start(2)
	case 6:
		x.stalled.Store(rng.IntN(3) == 0)
	case 7:
		x.setMode([]config.KeyMode{config.KeysNone, config.KeysIndexed, config.KeysIndexed}[rng.IntN(3)])
	case 8:
		x.stalled.Store(false)
		// A truncation can end the log in a gap of compaction. A move fails then, until the log has another record.
		if segments := assert.Must(log.Segments()); segments[0].Bytes == 0 && len(segments) == 1 && log.End() > log.Start() {
			x.write("0", log.End(), log.End()+1)
		}
		x.move(x.partition(), x.other(x.partition()))
	}
}
