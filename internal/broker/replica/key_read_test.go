// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica/keyread"
	"gregor/internal/broker/storage"
	"gregor/internal/config"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/expect"
	"gregor/internal/protocol/extension"
	"gregor/internal/testing/assert"
)

func readableByKey(c *TopicConfig) { c.Keys = config.KeysIndexed }

// lettersBatch has a record for each letter, with that letter as its key.
func lettersBatch(t testing.TB, letters string) []byte {
	b := batch.NewBuilder(batch.None)
	for _, key := range []byte(letters) {
		b.Append(time.Now().UnixMilli(), []byte{key}, []byte("value"))
	}
	return built(t, b)
}

func keyReadRequest(key string, from int64) ReadRequest {
	r := readRequest(from, ReadCommitted)
	r.Key = &KeyRead{extension.KeyQuery{Key: []byte(key), Before: extension.ToEnd}, &keyread.Budget{Work: 16 << 20, Bytes: 1 << 20}}
	return r
}

// pageOfKey returns the offsets of a key, or the name of the error.
func pageOfKey(p *Partition, key string, from int64) string {
	res, err := p.Read(keyReadRequest(key, from))
	if err != nil {
		return asKafka(err).Message
	}

	var offsets []int64
	if res.Slice.N > 0 {
		for _, v := range assert.Must(valuesOf(res.Slice, 0)) {
			offsets = append(offsets, v.offset)
		}
	}
	return fmt.Sprint(offsets)
}

func TestReadByKeyRanges(t *testing.T) {
	t.Parallel()
	w := begin(t, vfs.NewMem(), 1)
	defer w.stop()
	p, plain := w.topic(1, "t", 1, readableByKey)[0], w.topic(2, "plain", 1, nil)[0]
	w.produce(p, lettersBatch(t, "kakak"), -1)
	w.produce(plain, lettersBatch(t, "ka"), -1)
	assert.Must(p.DeleteRecords(1))

	for from, want := range map[int64]string{0: "[2 4]", 3: "[4]", 5: "[]", 6: "OFFSET_OUT_OF_RANGE", -1: "OFFSET_OUT_OF_RANGE"} {
		assert.Equal(t, fmt.Sprint("from offset ", from), pageOfKey(p, "k", from), want)
	}
	assert.Equal(t, "a topic without the setting", pageOfKey(plain, "k", 0), "[0 1]")
	for offset, want := range []bool{false, false, true} {
		has, _, err := p.confirmKey([]byte("k"), int64(offset))
		assert.NoError(t, err)
		assert.Equal(t, fmt.Sprint("the key is at offset ", offset), has, want)
	}
}

func TestReadByKeyAwaitsTheStartOfTheEpoch(t *testing.T) {
	t.Parallel()
	w := begin(t, vfs.NewMem(), 1)
	defer w.stop()
	p := w.topic(1, "t", 1, readableByKey)[0]
	lead := func(leader, epoch int32, isr ...int32) {
		state := ledBy(leader, epoch)
		state.Replicas, state.Dirs, state.ISR = []int32{1, 2}, make([]meta.UUID, 2), isr
		w.mustApply(meta.PartitionRecord{Topic: meta.UUID{1}, Partition: state})
	}

	lead(1, 1, 1, 2)
	w.produce(p, lettersBatch(t, "k"), 1)
	assert.Equal(t, "before the commit", pageOfKey(p, "k", 0), "[]")
	lead(1, 2, 1, 2)
	assert.Equal(t, "in the next epoch", pageOfKey(p, "k", 0), "OFFSET_NOT_AVAILABLE")
	lead(1, 3, 1)
	assert.NoError(t, p.Wait(t.Context(), 1, 3))
	assert.Equal(t, "after the commit", pageOfKey(p, "k", 0), "[0]")
	lead(meta.NoLeader, 4, 1)
	assert.Equal(t, "a key without records on a former leader", pageOfKey(p, "x", 0), kerr.NotLeaderForPartition.Message)
}

func TestReadByKeyNeverPassesOverDamage(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		replicas    int
		isCompacted bool
		final       string
	}{{1, false, "CORRUPT_MESSAGE"}, {1, true, "CORRUPT_MESSAGE"}, {2, false, "[0 1 2]"}} {
		synctest.Test(t, func(t *testing.T) {
			cluster := newCluster(t, c.replicas)
			defer cluster.close()
			cluster.topic(1, "t", 1, func(x *TopicConfig) { x.Keys, x.Log.Compact = config.KeysIndexed, c.isCompacted })
			leader, one := cluster.member(1), lettersBatch(t, "k")
			for range 3 {
				assert.Must(cluster.produce(leader, "t", lettersBatch(t, "k")))
			}
			p := leader.table.Named("t", 0)
			assert.NoError(t, p.Log().Roll())
			assert.Equal(t, "before the damage", pageOfKey(p, "k", 0), "[0 1 2]")

			// The log still trusts these bytes, and the second record now seems to have another key.
			flip(t, leader.fs, fmt.Sprintf("/d1/t-0/%020d.log", 0), int64(len(one)+strings.LastIndex(string(one), "k")))
			cluster.eventually("the repair ends", func() bool {
				got := pageOfKey(p, "k", 0)
				if strings.HasPrefix(got, "[") && got != c.final {
					t.Fatalf("%+v: got the history %s", c, got)
				}
				return got == c.final
			})
			assert.Equal(t, "above the damage", pageOfKey(p, "k", 2), "[2]")
		})
	}
}

func TestReadByKeySurvivesDamageAtEachByte(t *testing.T) {
	t.Parallel()
	size := int64(len(lettersBatch(t, "k")))
	for at := size; at < 2*size; at++ {
		synctest.Test(t, func(t *testing.T) {
			w := begin(t, vfs.NewMem(), 1)
			defer w.stop()
			p := w.topic(1, "t", 1, func(x *TopicConfig) { x.Keys, x.Log.Compact = config.KeysIndexed, true })[0]
			for range 3 {
				w.produce(p, lettersBatch(t, "k"), -1)
			}
			assert.Equal(t, "before the damage", pageOfKey(p, "k", 0), "[0 1 2]")
			assert.Equal(t, "the size of a copied batch", len(p.Log().CopyBatch(1, nil)), int(size))

			flip(t, w.fs, fmt.Sprintf("/data/d0/t-0/%020d.log", 0), at)
			if v := p.Log().CopyBatch(1, nil); v != nil {
				t.Errorf("byte %d: the damaged batch was copied", at-size)
			}
			if got := pageOfKey(p, "k", 0); strings.HasPrefix(got, "[") && got != "[0 1 2]" {
				t.Errorf("byte %d: got the history %s", at-size, got)
			}
		})
	}
}

// A replica that has copied a placeholder has no list of lost records, and its index has never seen their keys.
func TestReadByKeyNoticesACopiedLoss(t *testing.T) {
	t.Parallel()
	w := begin(t, vfs.NewMem(), 1)
	defer w.stop()
	p := w.topic(1, "t", 1, readableByKey)[0]
	w.produce(p, lettersBatch(t, "k"), -1)
	assert.NoError(t, p.appendForeign(p.Log(), 0, batch.Filler(1, 4)))
	w.produce(p, lettersBatch(t, "k"), -1)

	for from, want := range map[int64]string{0: "CORRUPT_MESSAGE", 3: "CORRUPT_MESSAGE", 5: "[5]"} {
		assert.Equal(t, fmt.Sprint("from offset ", from), pageOfKey(p, "k", from), want)
	}
}

// In a compacted log, only the list of lost records tells a placeholder without a mark from
// compaction.
func TestReadByKeyKnowsOfALossAfterAMove(t *testing.T) {
	t.Parallel()
	withIndexedLog(t, 5, func(x *indexedLog) {
		x.write("a", 0, 60)
		assert.NoError(x.t, x.log().Flush())
		assert.NoError(x.t, x.log().NoteCompacted(60))
		x.settle()
		flip(x.t, x.fs, assert.Must(x.log().Segments())[0].Path, int64(4*len(x.batch("a", 0))-2))
		_ = x.log().CheckSegment(0)
		assert.Must(x.log().Repair(0, func(h storage.Hole, add func(batch.View) error) (bool, error) {
			return true, add(unmarkedPlaceholder(h))
		}))
		x.elect(1, 1, 2)
		x.settle()
		assert.Equal(t, "before the move", pageOfKey(x.partition(), "b", 0), "CORRUPT_MESSAGE")

		assert.NoError(x.t, x.table.Move(x.partition(), x.other(x.partition())))
		assert.NoError(x.t, (<-x.ended).err)
		assert.Equal(t, "after the move", pageOfKey(x.partition(), "b", 0), "CORRUPT_MESSAGE")
	})
}

// storeWithGap has a record with the key k at offset 0, and nothing at offset 1.
type storeWithGap struct {
	Remote
	records []byte
}

func (storeWithGap) Usable() bool { return false }

func (s storeWithGap) Read(_ Uploaded, r ReadRequest, _, _ int64) (Read, error) {
	if r.From > 0 {
		return Read{Slice: storage.Slice{Next: 2}}, nil
	}
	return Read{Slice: storage.Slice{Bytes: s.records, N: len(s.records), Next: 1, Release: func() {}}}, nil
}

func TestReadByKeyNoticesAGapInTheStore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, p := conditionalWorld(t, vfs.NewMem())
		for _, key := range []string{"k", "x", "k"} {
			w.produce(p, lettersBatch(t, key), -1)
		}
		time.Sleep(time.Second)
		synctest.Wait()
		w.table.config.Remote = storeWithGap{records: lettersBatch(t, "k")}
		p.pointer.Store(&meta.Pointer{Mode: meta.ModeTiered, End: 2})
		assert.NoError(t, p.Log().IncrementStart(2))
		assert.NoError(t, p.keyIndex().Remove()) // It is built from the store, as on a new replica.
		p.applyKeySetting()
		time.Sleep(time.Second)

		assert.Equal(t, "a history across the gap", pageOfKey(p, "k", 0), "CORRUPT_MESSAGE")
		assert.Equal(t, "a history above the gap", pageOfKey(p, "k", 2), "[2]")
		wantOutcome(t, "the key of the lost record", p, expecting("x", expect.None), "INVALID_RECORD")

		assert.NoError(t, p.Log().NoteCompacted(1))
		assert.Equal(t, "a log that another replica may have compacted further", pageOfKey(p, "k", 0), "[0 2]")
	})
}

// A batch that a search cannot open would be an error for every key of its partition.
func TestIndexedTopicsRefuseWhatASearchCannotOpen(t *testing.T) {
	w := begin(t, vfs.NewMem(), 1)
	defer w.stop()
	p := w.topic(1, "t", 1, func(c *TopicConfig) { c.Keys, c.MaxMessageBytes, c.Rules.InflateAll = config.KeysIndexed, 8<<20, true })[0]
	huge := expecting("a", noCondition, withCodec(batch.LZ4), func(b *batch.Builder) {
		b.Append(1, nil, make([]byte, batch.DefaultMaxInflated))
	})
	wantOutcome(t, "the batch", p, huge, "MESSAGE_TOO_LARGE")
	w.produce(p, lettersBatch(t, "k"), -1)
	assert.Equal(t, "another key", pageOfKey(p, "k", 0), "[0]")
}

func TestReadByKeyBeginsAgainWhenItIsOvertaken(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		overtake func(*world, *Partition)
		want     string
	}{
		"retention":   {func(_ *world, p *Partition) { assert.Must(p.DeleteRecords(1)) }, "[1]"},
		"an election": {func(w *world, _ *Partition) { w.elect(1, meta.NoLeader, 1) }, kerr.NotLeaderForPartition.Message},
		"a record that compaction can see": {func(w *world, p *Partition) {
			w.produce(p, lettersBatch(t, "k"), -1)
			assert.NoError(t, p.Log().Roll())
		}, "[0 1 2]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			disk := vfs.NewFaulty(vfs.NewMem())
			w := begin(t, disk, 1)
			defer w.stop()
			p := w.topic(1, "t", 1, func(x *TopicConfig) { x.Keys, x.Log.Compact = config.KeysIndexed, true })[0]
			w.produce(p, lettersBatch(t, "kk"), -1)
			assert.Equal(t, "before "+name, pageOfKey(p, "k", 0), "[0 1]")
			synctest.Wait()

			var isOvertaken atomic.Bool
			disk.Add(vfs.Rule{Ops: vfs.OpRead, Before: func(vfs.Call) {
				if !isOvertaken.Swap(true) {
					c.overtake(w, p)
				}
			}})
			assert.Equal(t, name, pageOfKey(p, "k", 0), c.want)
		})
	}
}

// BenchmarkReadByKey reads 20 events that are spread over a million, from real files in the page cache.
func BenchmarkReadByKey(b *testing.B) {
	const events = 20
	keys := 50_000
	if testing.Short() {
		keys = 640
	}

	for _, perBatch := range []int{1, 64} {
		b.Run(fmt.Sprint("batches of ", perBatch), func(b *testing.B) {
			w := begin(b, nil, 1)
			defer w.stop()
			p := w.topic(1, "t", 1, func(c *TopicConfig) { c.Keys, c.Log.Durable = config.KeysIndexed, false })[0]
			builder, value := batch.NewBuilder(batch.None), make([]byte, 200)
			for i := range keys * events {
				builder.Append(1, fmt.Append(nil, i%keys), value)
				if builder.Count() == perBatch {
					w.produce(p, built(b, builder), 1)
					builder.Reset()
				}
			}
			time.Sleep(10 * time.Second) // The index catches up, and the log stops trusting what it has appended.

			for i := 0; b.Loop(); i++ {
				res := assert.Must(p.Read(keyReadRequest(fmt.Sprint(i*7919%keys), 0)))
				if !res.Page.Done || res.Slice.N < events*len(value) {
					b.Fatalf("got %d bytes and the page %+v, want all events", res.Slice.N, res.Page)
				}
			}
		})
	}
}
