// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"context"
	"fmt"
	"runtime"
	"strconv"
	"testing"
	"time"
	"weak"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/memory"
	"gregor/internal/client/bounded"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/seeds"
)

// roomyLimit gives the pool about 12 MB of its own.
const roomyLimit = 64 << 20

func budgetUsing(inUse int64) *memory.Budget {
	return memory.NewWithUsage(roomyLimit, func() int64 { return inUse })
}

// writeBatch writes one batch of records with 1,000 bytes each.
func (l *log) writeBatch(codec kgo.CompressionCodec, partition int32, records int) {
	producer := l.producer(codec, kgo.ManualFlushing())
	for range records {
		r := &kgo.Record{Partition: partition, Key: []byte(strconv.Itoa(l.written[partition])), Value: make([]byte, 1000)}
		producer.Produce(l.t.Context(), r, func(_ *kgo.Record, err error) {
			if err != nil {
				l.t.Error(err)
			}
		})
		l.written[partition]++
	}
	assert.NoError(l.t, producer.Flush(l.t.Context()))
}

// A caller polls a Reader, and checks that each record arrives once and in order.
type caller struct {
	*log
	client *kgo.Client
	reader *bounded.Reader
	read   map[int32]int
}

func (l *log) caller(b *memory.Budget, more ...kgo.Opt) *caller {
	cl := l.consumer(b, more...)
	return &caller{log: l, client: cl, reader: bounded.NewReader(cl), read: map[int32]int{}}
}

func (c *caller) poll(limit int) []*kgo.Record {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), await.Limit)
	defer cancel()
	fetches := c.reader.Poll(ctx, limit)
	assert.NoError(c.t, fetches.Err())

	records := fetches.Records()
	for _, r := range records {
		if want := strconv.Itoa(c.read[r.Partition]); string(r.Key) != want || len(r.Value) != 1000 {
			c.t.Fatalf("partition %d has the key %q and %d bytes, want %q and 1000", r.Partition, r.Key, len(r.Value), want)
		}
		c.read[r.Partition]++
	}
	if limit > 0 && len(records) > limit {
		c.t.Fatalf("a poll has %d records, want at most %d", len(records), limit)
	}
	return records
}

func (c *caller) readRest(limit int) {
	c.t.Helper()
	for partition, written := range c.written {
		for c.read[partition] < written {
			c.poll(limit)
			c.reader.AllowRebalance()
		}
	}
}

func TestStalledReadersLeaveRoomForAHealthyOneAndLoseNothing(t *testing.T) {
	t.Parallel()
	for name, codec := range map[string]kgo.CompressionCodec{"lz4": kgo.Lz4Compression(), "none": kgo.NoCompression()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const stalled = 16
			l, b, random := newLog(t, 2), budgetUsing(roomyLimit), seeds.Random(t)
			for i := range int32(4) {
				l.writeBatch(codec, i%2, 1500+random.IntN(500)) // Together the readers would hold three times the pool.
			}

			var all []*caller
			for i := range stalled {
				var asMember []kgo.Opt
				if i%4 == 3 {
					asMember = []kgo.Opt{kgo.ConsumerGroup(fmt.Sprint("g", i)), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll()}
				}
				all = append(all, l.caller(b, append(asMember, kgo.FetchMaxBytes(1))...))
			}
			for _, c := range all[1:] { // The first never polls.
				c.poll(random.IntN(2) * (1 + random.IntN(2000)))
			}
			most := 3*b.Share(memory.Decompression)/2 + stalled*300_000
			await.Until(t, "the stalled readers have yielded", func() (bool, string) {
				return held(b) <= most && b.Waiting(memory.Decompression) == 0, fmt.Sprint(held(b), " bytes are held, want at most ", most)
			})

			l.caller(b).readRest(0)
			for _, c := range all {
				c.readRest(500 + random.IntN(2000))
				c.client.CloseAllowingRebalance()
			}
		})
	}
}

func TestAPollOfAReaderAloneIsNotShortened(t *testing.T) {
	t.Parallel()
	l := newLog(t, 1)
	l.writeBatch(kgo.Lz4Compression(), 0, 1000)

	c := l.caller(budgetUsing(roomyLimit))
	assert.Equal(t, "the records of a poll with a limit", len(c.poll(300)), 300)
	assert.Equal(t, "the records of a poll without a limit", len(c.poll(0)), 700)
}

// firstRecord notes the first record that a client buffers, which keeps its batch alive.
type firstRecord struct{ seen chan weak.Pointer[kgo.Record] }

func (f firstRecord) OnFetchRecordBuffered(r *kgo.Record) {
	if r.Offset == 0 {
		f.seen <- weak.Make(r)
	}
}

func TestAReaderThatYieldsFreesItsBatch(t *testing.T) {
	t.Parallel()
	l, b, hook := newLog(t, 1), budgetUsing(roomyLimit), firstRecord{make(chan weak.Pointer[kgo.Record], 100)}
	l.writeBatch(kgo.Lz4Compression(), 0, 6000)
	c := l.caller(b, kgo.WithHooks(hook))

	kept, original := c.poll(100), <-hook.seen
	await.True(t, "the batch is garbage", func() bool {
		runtime.GC()
		return original.Value() == nil
	})
	assert.Equal(t, "the key of the last polled record", string(kept[99].Key), "99")

	// The deadline of this poll has passed before the records can have been fetched again.
	brief, cancel := context.WithDeadline(t.Context(), time.Now())
	defer cancel()
	began := time.Now()
	if fetches := c.reader.Poll(brief, 1); fetches.NumRecords() == 0 && time.Since(began) < time.Second {
		t.Error("a brief poll after the reader has yielded returns at once, want it to wait for the records")
	}
	c.client.Close()
	awaitRelease(t, b)
}

func TestConsumersBorrowFreeMemory(t *testing.T) {
	t.Parallel()
	l, b := newLog(t, 1), budgetUsing(0) // It lends 16 MiB.
	l.writeBatch(kgo.Lz4Compression(), 0, 1500)

	var all []*kgo.Client
	for range 8 { // Each holds 2 to 3 MB.
		cl := l.consumer(b)
		await.True(t, "the batch is buffered", func() bool { return cl.BufferedFetchRecords() > 0 })
		all = append(all, cl)
	}
	assert.Equal(t, "the loan", b.Borrowed(memory.Decompression), held(b)-3*b.Share(memory.Decompression))

	for _, cl := range all {
		cl.Close()
	}
	awaitRelease(t, b)
	assert.Equal(t, "the loan at the end", b.Borrowed(memory.Decompression), 0)
}

func TestAConsumerWithoutMemoryReportsItsWait(t *testing.T) {
	t.Parallel()
	l, b := newLog(t, 1), budgetUsing(roomyLimit)
	l.writeBatch(kgo.Lz4Compression(), 0, 7000)
	holder := l.consumer(b)
	await.True(t, "the batch is buffered", func() bool { return holder.BufferedFetchRecords() > 0 })

	var waits bounded.Waits
	c := l.caller(b, kgo.WithHooks(&waits))
	done := make(chan struct{})
	go func() {
		defer close(done)
		for t.Context().Err() == nil && c.reader.Poll(t.Context(), 1).NumRecords() == 0 {
			c.reader.AllowRebalance()
		}
	}()
	await.True(t, "the wait shows", func() bool { return !waits.Since().IsZero() && b.Waiting(memory.Decompression) > 0 })

	holder.Close()
	<-done
	assert.Equal(t, "the wait has ended", waits.Since().IsZero(), true)
	assert.Equal(t, "waits in the budget", b.Waiting(memory.Decompression), 0)
}
