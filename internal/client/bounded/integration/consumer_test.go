// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/base/memory"
	"gregor/internal/client/bounded"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// limit gives a share of about 1 MB.
const limit = 16 << 20

// full returns a budget that has nothing to lend.
func full() *memory.Budget { return memory.NewWithUsage(limit, func() int64 { return limit }) }

// A log writes records whose keys count those of their partition that a consumer must get.
type log struct {
	t       *testing.T
	broker  *brokertest.Broker
	written map[int32]int
}

func newLog(t *testing.T, partitions int32) *log {
	b := brokertest.Start(t)
	b.Topic("t", partitions, "max.message.bytes=10000000")
	return &log{t: t, broker: b, written: map[int32]int{}}
}

func (l *log) producer(codec kgo.CompressionCodec, more ...kgo.Opt) *kgo.Client {
	cl := assert.Must(kgo.NewClient(append(more, kgo.SeedBrokers(l.broker.Addr()), kgo.ProducerBatchCompression(codec),
		kgo.ProducerLinger(0),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(10<<20),
		kgo.DefaultProduceTopic("t"))...))
	l.t.Cleanup(cl.Close)
	return cl
}

func (l *log) write(producer *kgo.Client, partition int32, size int) {
	r := &kgo.Record{Partition: partition, Key: []byte(strconv.Itoa(l.written[partition])), Value: make([]byte, size)}
	assert.NoError(l.t, producer.ProduceSync(l.t.Context(), r).FirstErr())
	l.written[partition]++
}

func (l *log) consumer(b *memory.Budget, more ...kgo.Opt) *kgo.Client {
	cl := assert.Must(bounded.NewClientIn(b, append(more, kgo.SeedBrokers(l.broker.Addr()), kgo.ConsumeTopics("t"),
		kgo.FetchMaxWait(20*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }))...))
	l.t.Cleanup(cl.CloseAllowingRebalance) // Close would wait forever after a failure between a poll and AllowRebalance.
	return cl
}

// readAll checks that each record arrives once and in order, and returns the most bytes of one poll.
func (l *log) readAll(cl *kgo.Client) (largest int) {
	ctx, cancel := context.WithTimeout(l.t.Context(), await.Limit)
	defer cancel()

	left, read := 0, map[int32]int{}
	for _, n := range l.written {
		left += n
	}
	for left > 0 {
		fetches, size := bounded.Poll(ctx, cl, 0), 0
		if err := fetches.Err(); err != nil {
			l.t.Fatalf("with %d records left: %v, want no error", left, err)
		}
		for r := range fetches.RecordsAll() {
			if want := strconv.Itoa(read[r.Partition]); string(r.Key) != want {
				l.t.Fatalf("partition %d has the key %q at offset %d, want %q", r.Partition, r.Key, r.Offset, want)
			}
			read[r.Partition]++
			size += len(r.Value)
			left--
		}
		largest = max(largest, size)
	}
	return largest
}

func held(b *memory.Budget) int64 { return b.Held()[memory.Decompression] }

func awaitRelease(t *testing.T, b *memory.Budget) {
	t.Helper()
	await.Until(t, "nothing is held", func() (bool, string) { return held(b) == 0, fmt.Sprint(held(b), " bytes") })
}

func TestEveryRecordArrivesInBoundedPolls(t *testing.T) {
	t.Parallel()
	const partitions, largestRecord = 24, 200_000
	l, random := newLog(t, partitions), rand.New(rand.NewPCG(3, 4))
	producers := []*kgo.Client{
		l.producer(kgo.GzipCompression()), l.producer(kgo.SnappyCompression()),
		l.producer(kgo.Lz4Compression()), l.producer(kgo.ZstdCompression()),
	}
	plain := l.producer(kgo.NoCompression())
	for range 200 {
		partition := random.Int32N(partitions)
		l.write(producers[random.IntN(len(producers))], partition, random.IntN(largestRecord))
		l.write(plain, partition, 1) // A consumer that went on after a postponed batch would deliver this one early.
	}

	b := full()
	cl := l.consumer(b)
	if largest, share := l.readAll(cl), b.Share(memory.Decompression); int64(largest) > share {
		t.Errorf("a poll has %d bytes, want at most the share of %d", largest, share)
	}
	cl.Close()
	awaitRelease(t, b)
}

func TestBatchesLargerThanTheShareArriveOneByOne(t *testing.T) {
	t.Parallel()
	const size = 3 << 20
	l := newLog(t, 3)
	producer := l.producer(kgo.ZstdCompression())
	for i := range int32(9) {
		l.write(producer, i%3, size)
	}

	assert.Equal(t, "the bytes of the largest poll", l.readAll(l.consumer(full())), size)
}

func TestABatchThatCannotFitIsAnError(t *testing.T) {
	t.Parallel()
	l := newLog(t, 1)
	l.write(l.producer(kgo.ZstdCompression()), 0, limit/2)

	err := bounded.Poll(t.Context(), l.consumer(full()), 0).Err()
	if _, ok := errors.AsType[*bounded.TooLargeError](err); !ok {
		t.Errorf("the poll returns %v, want a TooLargeError", err)
	}
}

func TestAbortedBatchesHoldNoMemory(t *testing.T) {
	t.Parallel()
	l := newLog(t, 1)
	aborting := l.producer(kgo.ZstdCompression(), kgo.TransactionalID("aborting"))
	assert.NoError(t, aborting.BeginTransaction())
	for range 20 {
		l.write(aborting, 0, 900_000)
	}
	assert.NoError(t, aborting.EndTransaction(t.Context(), kgo.TryAbort))
	clear(l.written)
	l.write(l.producer(kgo.ZstdCompression()), 0, 900_000)

	l.readAll(l.consumer(full(), kgo.FetchIsolationLevel(kgo.ReadCommitted())))
}

func TestStalledConsumersAreBoundedTogetherAndStopNobody(t *testing.T) {
	t.Parallel()
	const stalled, size = 20, 400_000
	l, b := newLog(t, 1), full()
	producer := l.producer(kgo.ZstdCompression())
	for range 5 {
		l.write(producer, 0, size)
	}

	var all []*kgo.Client
	buffered := func() (n int64) {
		for _, cl := range all {
			n += cl.BufferedFetchBytes()
		}
		return n
	}
	share := b.Share(memory.Decompression)
	// They start one by one, because a consumer whose batch is postponed fetches again only when it is polled.
	for buffered() <= 2*share {
		cl := l.consumer(b)
		await.True(t, "a batch is buffered", func() bool { return cl.BufferedFetchRecords() > 0 })
		all = append(all, cl)
	}
	for len(all) < stalled {
		all = append(all, l.consumer(b))
	}

	small := newLog(t, 1)
	producer = small.producer(kgo.ZstdCompression())
	for range 50 {
		small.write(producer, 0, 10_000)
	}
	small.readAll(small.consumer(b))
	if buffered() > 3*share {
		t.Errorf("the stalled consumers hold %d bytes, want at most %d", buffered(), 3*share)
	}

	for _, cl := range all[1:] {
		cl.Close()
	}
	l.readAll(all[0])
}

func TestAConsumerThatNoLongerFetchesReleasesItsMemory(t *testing.T) {
	t.Parallel()
	l, b := newLog(t, 1), full()
	l.write(l.producer(kgo.ZstdCompression()), 0, 2<<20)
	cl := l.consumer(b)
	await.Until(t, "the record is buffered", func() (bool, string) { return cl.BufferedFetchRecords() == 1, "none is" })
	if held(b) < 2<<20 {
		t.Errorf("%d bytes are counted for a buffered record, want at least its 2 MiB", held(b))
	}

	cl.PurgeTopicsFromConsuming("t")
	awaitRelease(t, b)
}

func TestAShareConsumerLosesNothing(t *testing.T) {
	t.Parallel()
	const records = 20
	l := newLog(t, 1)
	producer := l.producer(kgo.ZstdCompression())
	for range records {
		l.write(producer, 0, 200_000)
	}
	alter := kmsg.NewPtrIncrementalAlterConfigsRequest()
	alter.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "g",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")}},
	}}
	assert.Equal(t, "error code", assert.Must(alter.RequestWith(t.Context(), producer)).Resources[0].ErrorCode, 0)

	ctx, cancel := context.WithTimeout(t.Context(), await.Limit)
	defer cancel()
	cl, seen := l.consumer(full(), kgo.ShareGroup("g")), map[int64]bool{}
	for len(seen) < records && ctx.Err() == nil {
		bounded.Poll(ctx, cl, 0).EachRecord(func(r *kgo.Record) { seen[r.Offset] = true })
	}
	assert.Equal(t, "records that have arrived", len(seen), records)
}
