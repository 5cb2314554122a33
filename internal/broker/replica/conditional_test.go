// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage/keyindex"
	"gregor/internal/config"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/expect"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

type mayRead bool

func (m mayRead) MayRead(string) bool { return bool(m) }

var asReader = AppendOptions{ExpectedEpoch: NoEpoch, Rights: mayRead(true), Unguarded: true}

func conditionalTopic(c *TopicConfig) { c.Keys, c.Partitions = config.KeysConditional, 1 }

func conditionalWorld(t testing.TB, fs vfs.FS) (*world, *Partition) {
	w := begin(t, fs, 1)
	t.Cleanup(w.stop)
	return w, w.topic(1, "t", 1, conditionalTopic)[0]
}

const noCondition = math.MinInt64

var lastWriterID atomic.Int64

// expecting builds the first batch of a new producer, with one record after those that the edits add.
func expecting(key string, offset int64, edits ...func(*batch.Builder)) []byte {
	b := batch.NewBuilder(batch.None)
	b.SetProducer(lastWriterID.Add(1), 0, 0)
	for _, edit := range edits {
		edit(b)
	}
	var headers []batch.Header
	if offset != noCondition {
		headers = []batch.Header{{Key: expect.Header, Value: expect.Format(offset)}}
	}
	b.Append(time.Now().UnixMilli(), []byte(key), []byte("event"), headers...)
	return assert.Must(b.Bytes())
}

func withCodec(c batch.Codec) func(*batch.Builder) {
	return func(b *batch.Builder) { b.SetCodec(c, batch.DefaultLevel) }
}

func withSequence(sequence int32) func(*batch.Builder) {
	return func(b *batch.Builder) { b.SetProducer(0, 0, sequence) }
}

func appendOutcome(r Result, err error) string {
	if conflict, ok := errors.AsType[*Conflict](err); ok {
		c, _ := expect.ParseConflict(conflict.Refusal.Message)
		return fmt.Sprintf("conflict with %s", expect.Format(c.Last))
	}
	if err != nil {
		return asKafka(err).Message
	}
	return fmt.Sprint("offset ", r.LastOffset)
}

func wantOutcome(t testing.TB, what string, p *Partition, records []byte, want string) {
	t.Helper()
	r, err := p.Append(records, -1, asReader)
	if got := appendOutcome(r, err); got != want {
		t.Errorf("%s: got %s (%v), want %s", what, got, err, want)
	}
}

// afterFirstStep returns a batch whose conditions have been searched, but not judged.
func afterFirstStep(t *testing.T, p *Partition, records []byte) *checkedBatch {
	t.Helper()
	b := assert.Must(p.check(records, -1, asReader))
	assert.NoError(t, p.searchConditions(&b, lookupWait{}))
	return &b
}

func TestConditionsComeAfterDuplicatesAndSequences(t *testing.T) {
	t.Parallel()
	w, p := conditionalWorld(t, vfs.NewMem())
	wantOutcome(t, "the first attempt", p, expecting("a", expect.None, withSequence(0)), "offset 0")
	wantOutcome(t, "another writer", p, expecting("a", 0), "offset 1")
	wantOutcome(t, "the retry", p, expecting("a", expect.None, withSequence(0)), "offset 0")
	wantOutcome(t, "a wrong sequence", p, expecting("a", 0, withSequence(2)), "OUT_OF_ORDER_SEQUENCE_NUMBER")
	wantOutcome(t, "an old offset", p, expecting("a", 0, withSequence(1)), "conflict with 1")
	wantOutcome(t, "the sequence of the refused batch", p, expecting("a", 1, withSequence(1)), "offset 2")

	accepted, conflicts := w.table.Conditions()
	assert.Equal(t, "accepted and conflicts", [2]int64{accepted, conflicts}, [2]int64{3, 1})
}

func TestConditionsSeeUncommittedRecords(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		defer c.close()
		c.topic(1, "t", 1, conditionalTopic)
		c.link(2, 1, false)
		p := c.member(1).table.Named("t", 0)
		wantOutcome(t, "the first writer", p, expecting("a", expect.None), "offset 0")

		_, err := p.Append(expecting("a", expect.None), -1, asReader)
		conflict, ok := errors.AsType[*Conflict](err)
		if !ok {
			t.Fatalf("the second writer gets %v, want a conflict", err)
		}
		state := func() string {
			return appendOutcome(conflict.Seen, p.Committed(conflict.Seen.LastOffset+1, conflict.Seen.LeaderEpoch))
		}
		assert.Equal(t, "the conflict while the winner is uncommitted", state(), "REQUEST_TIMED_OUT")

		c.elect(1, 2, 2)
		assert.Equal(t, "the conflict after the winner has vanished", state(), "NOT_LEADER_FOR_PARTITION")
		wantOutcome(t, "the retry at the new leader", c.member(2).table.Named("t", 0), expecting("a", expect.None), "offset 0")
	})
}

func TestConditionsSeeAnAppendThatIsUnderWay(t *testing.T) {
	t.Parallel()
	disk := vfs.NewFaulty(vfs.NewMem())
	w, p := conditionalWorld(t, disk)
	w.produce(p, expecting("a", noCondition), -1)
	second := afterFirstStep(t, p, expecting("a", 0))

	outcome := make(chan string)
	disk.Add(vfs.Rule{Ops: vfs.OpWrite, Path: "*.log", Times: 1, Before: func(vfs.Call) {
		go func() { outcome <- appendOutcome(p.append(second, -1, asReader)) }()
		time.Sleep(100 * time.Millisecond) // The right outcome does not depend on this pause, but the wrong one needs it.
	}})
	w.produce(p, expecting("a", noCondition), -1)
	assert.Equal(t, "the second writer", <-outcome, "conflict with 1")
}

func TestConditionsAreSearchedAgainInANewEpoch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		defer c.close()
		c.topic(1, "t", 1, conditionalTopic)
		c.link(2, 1, false)
		p := c.member(1).table.Named("t", 0)
		wantOutcome(t, "a record that will be truncated", p, expecting("b", expect.None), "offset 0")
		slow := afterFirstStep(t, p, expecting("a", expect.None))

		c.elect(1, 2, 1, 2)
		c.put("a", []byte("at the same offset"))
		c.elect(1, 1, 1)
		_, err := p.append(slow, -1, asReader)
		assert.Equal(t, "the first search is outdated", errors.Is(err, errSearchOutdated), true)
		assert.Equal(t, "the second search", appendOutcome(p.appendIfExpected(slow, -1, asReader)), "conflict with 0")
	})
}

func TestConditionsBeyondTheEndOfADeposedLeader(t *testing.T) {
	t.Parallel()
	w, p := conditionalWorld(t, vfs.NewMem())
	w.table.config.InService = func() bool { return false }
	wantOutcome(t, "without other replicas", p, expecting("a", 0), "INVALID_RECORD")

	state := ledBy(1, 1)
	state.Replicas, state.Dirs = []int32{1, 2}, make([]meta.UUID, 2)
	w.mustApply(meta.PartitionRecord{Topic: meta.UUID{1}, Partition: state})
	wantOutcome(t, "with another replica", p, expecting("a", 0), "NOT_LEADER_FOR_PARTITION")
}

func TestConditionsAfterCompactionAndRetention(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		defer c.close()
		c.topic(1, "t", 1, func(x *TopicConfig) {
			conditionalTopic(x)
			x.Log.Compact, x.Log.DeleteRetention, x.Log.MinDirtyRatio = true, time.Millisecond, 0.01
		})
		p := c.member(1).table.Named("t", 0)
		c.put("expired", []byte("value"))
		c.put("deleted", []byte("value"))
		c.put("deleted", nil)
		wantOutcome(t, "a tombstone counts", p, expecting("deleted", expect.None), "conflict with 2")

		c.compactOften()
		assert.NoError(t, p.Log().IncrementStart(1))
		wantOutcome(t, "the removed tombstone", p, expecting("deleted", 2), fmt.Sprint("conflict with ", expect.Unknown))
		wantOutcome(t, "the deleted key", p, expecting("deleted", expect.None), "offset 8")
		wantOutcome(t, "the expired record", p, expecting("expired", 0), "conflict with none")
		wantOutcome(t, "the expired key", p, expecting("expired", expect.None), "offset 9")
	})
}

func TestConditionsNeverGuessAboutDamagedRecords(t *testing.T) {
	t.Parallel()
	for _, compact := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 1)
			defer c.close()
			c.topic(1, "t", 1, func(x *TopicConfig) {
				conditionalTopic(x)
				x.Log.Compact = compact
			})
			c.put("lost", []byte("value"))
			c.put("later", []byte("value"))
			disk := c.member(1).fs
			c.member(1).stop(true)
			flip(t, disk, "/d1/t-0/00000000000000000000.log", batch.HeaderSize+3)
			p := c.start(1, disk).table.Named("t", 0)

			for range 3 {
				if r, err := p.Append(expecting("lost", expect.None), -1, asReader); err == nil {
					t.Fatalf("compacted %v: a key with a damaged record counts as new, at offset %d", compact, r.BaseOffset)
				}
				time.Sleep(time.Minute)
			}
			wantOutcome(t, "a key that may be lost", p, expecting("lost", expect.None), "INVALID_RECORD")
			wantOutcome(t, "the lost offset", p, expecting("other", 0), "INVALID_RECORD")
			wantOutcome(t, "a key with a record after the loss", p, expecting("later", 1), "offset 2")
		})
	}
}

func TestConditionsWaitForAMissingRun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var stalled atomic.Bool
		w, p := tunedWorld(t, keyindex.Tuning{RunEntries: 4, Stalled: stalled.Load})
		assert.Must(p.Append(expecting("a", expect.None, withSequence(0)), -1, asReader))
		for range 2 {
			for range 4 {
				w.produce(p, expecting("b", noCondition), -1)
			}
			time.Sleep(time.Minute)
		}
		w.stop()

		dir := "/data/d0/t-0/" + keyindex.DirName + "/"
		runs := assert.Must(w.fs.List(dir))
		assert.NoError(t, w.fs.Remove(dir+runs[0].Name()))
		stalled.Store(true)
		w.start(1)
		w.answerRaises()
		p = w.table.Named("t", 0)
		synctest.Wait()
		wantOutcome(t, "without the first run", p, expecting("a", expect.None), "NOT_ENOUGH_REPLICAS")
		wantOutcome(t, "a duplicate", p, expecting("a", expect.None, withSequence(0)), "offset 0")
		wantOutcome(t, "a condition that needs only the second run", p, expecting("b", 8), "offset 9")

		stalled.Store(false)
		time.Sleep(time.Minute)
		wantOutcome(t, "with a new first run", p, expecting("a", expect.None), "conflict with 0")
	})
}

func tunedWorld(t *testing.T, tuning keyindex.Tuning) (*world, *Partition) {
	w := &world{t: t, fs: vfs.NewMem(), root: "/data", img: meta.Empty(), configs: map[string]*TopicConfig{}, keyIndex: tuning}
	w.start(1)
	t.Cleanup(w.stop)
	return w, w.topic(1, "t", 1, conditionalTopic)[0]
}

// Writers race for keys whose hashes collide. Each learns the key's last offset only from its own outcomes.
func TestConditionsGiveEachOffsetOneSuccessor(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	keys, writers := 5+random.IntN(10), 2+random.IntN(6)
	_, p := tunedWorld(t, keyindex.Tuning{HashBits: 2, RunEntries: 2 + random.IntN(30)})

	var successors sync.Map
	increment := func(key string, last int64) int64 {
		for range 10_000 {
			r, err := p.Append(expecting(key, last), -1, asReader)
			if err == nil {
				if other, isTaken := successors.LoadOrStore(fmt.Sprint(key, "@", last), r.LastOffset); isTaken {
					t.Errorf("the offsets %d and %d both follow offset %d of %s", other, r.LastOffset, last, key)
				}
				return r.LastOffset
			}
			conflict, ok := expect.ParseConflict(err.Error())
			if !ok || conflict.Last <= last {
				t.Errorf("%s after offset %d: %v", key, last, err)
				break
			}
			last = conflict.Last
		}
		return last
	}

	var running sync.WaitGroup
	for range writers {
		running.Go(func() {
			for key := range keys {
				last := expect.None
				for range 4 {
					last = increment(fmt.Sprint(key), last)
				}
			}
		})
	}
	running.Wait()

	for key := range keys {
		length := 0
		for at, ok := successors.Load(fmt.Sprint(key, "@", expect.None)); ok; at, ok = successors.Load(fmt.Sprint(key, "@", at)) {
			length++
		}
		assert.Equal(t, fmt.Sprint("records in the chain of key ", key), length, 4*writers)
	}
}

// expectingNewKeys builds a batch that expects each of the keys from 0 to count-1 to be new.
func expectingNewKeys(count int) []byte {
	return expecting(fmt.Sprint(count-1), expect.None, func(b *batch.Builder) {
		for key := range count - 1 {
			b.Append(1, fmt.Append(nil, key), nil, batch.Header{Key: expect.Header, Value: expect.Format(expect.None)})
		}
	})
}

func TestConditionsAreSearchedOnlyUpToTheFirstConflict(t *testing.T) {
	t.Parallel()
	disk := vfs.NewFaulty(vfs.NewMem())
	_, p := conditionalWorld(t, disk)
	loser := afterFirstStep(t, p, expectingNewKeys(1000))
	wantOutcome(t, "the winner", p, expectingNewKeys(1000), "offset 999")

	var reads atomic.Int64
	disk.Add(vfs.Rule{Ops: vfs.OpRead, Path: "*.log", Before: func(vfs.Call) { reads.Add(1) }})
	assert.Equal(t, "the loser", appendOutcome(p.append(loser, -1, asReader)), "conflict with 0")
	if n := reads.Load(); n > 50 {
		t.Errorf("the loser has read the log %d times while it held up other writers, want at most 50", n)
	}
}

func TestConditionsAreSearchedAgainWhenAConflictExpires(t *testing.T) {
	t.Parallel()
	w, p := conditionalWorld(t, vfs.NewMem())
	w.produce(p, expecting("0", noCondition), -1)
	w.produce(p, expecting("1", noCondition), -1)
	slow := afterFirstStep(t, p, expectingNewKeys(2))

	assert.Must(p.DeleteRecords(1))
	_, err := p.append(slow, -1, asReader)
	assert.Equal(t, "the first search is outdated", errors.Is(err, errSearchOutdated), true)
	assert.Equal(t, "the second search", appendOutcome(p.appendIfExpected(slow, -1, asReader)), "conflict with 1")
}
