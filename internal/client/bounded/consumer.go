// SPDX-License-Identifier: Apache-2.0

package bounded

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/memory"
	"gregor/internal/protocol/batch"
)

// This file limits the memory of a franz-go consumer.
//
// # The problem
//
// A consumer limits its fetches in compressed bytes, but franz-go decompresses and decodes a whole response before the
// application sees the first record. A response of 1 MB can therefore take gigabytes. One process runs many consumers, such as
// the tasks of sinks and the consumers of the gateway, and usually a broker too. One such response would get them all killed.
//
// # Why the obvious solutions fail
//
// A smaller fetch.max.bytes does not help, because nobody knows the ratio of compression in advance, and a broker sends the first
// batch whatever the limit is. A decompressor that fails above a limit stops the consumer for good at a valid batch. A decompressor
// that waits for memory can deadlock: the memory is held by earlier batches of the same response, which franz-go hands out only
// when the response is complete. It would also block rebalances and Close, which wait for the decompressor.
//
// # The steps
//
// So the decompressor postpones a batch for which there is no room. franz-go keeps the records before that batch, and fetches
// from the batch's offset again. No record is skipped or reordered. Poll keeps the postponement from the caller.
//
//  1. Decompress asks the pool for the memory of a batch, before it allocates a buffer. The pool never waits; pool.go has its rules.
//  2. If the pool refuses, Decompress returns ErrPostponed for this batch and for the rest of the response. A postponed partition
//     costs a poll, a pause and a request for metadata. So the consumer lowers its fetch size to three quarters of what has fitted, and
//     doubles the size again when twice the last response would fit.
//  3. If even the first batch is refused, the consumer makes no progress. It then reports a wait (waits.go).
//  4. franz-go does not say when records become garbage, so the consumer infers that from hooks. franz-go fetches from a broker
//     again only when the former response has been polled or discarded, and a caller has finished with a poll when it polls again:
//
//     Decompress ─► decoded ─OnFetchBatchRead─► responses ─next fetch from that broker─► polled ─OnPollStart─► released
//
//  5. A timer covers what no hook reports: a broker from which the client no longer fetches, and a caller that no longer polls.
//     A Reader (reader.go) takes memory back from such a caller.
//
// Batches without compression are in memory as soon as they arrive. They are counted in the same way, but cannot be postponed.
//
// # An example
//
// In a process of 256 MiB, a response may take 4 MB. A sink fetches 500 KB, which are 25 batches of 20 KB. Each batch has 2,000
// records of 300 bytes, and franz-go adds 192 bytes to a record, so a decoded batch takes about 1 MB and the response would take 25 MB.
// The consumer decompresses four batches and postpones the fifth. Four batches were 80 KB, so the next fetch asks for 60 KB, and gets
// three batches that all fit. The first 4 MB are released when the sink has written those 8,000 records and polls again.

const (
	// A first batch waits for up to turnWait, since fetching it again takes longer. It does not wait for more, because a
	// rebalance and Close wait for it.
	turnWait, turnStep = 200 * time.Millisecond, 5 * time.Millisecond
	// sweepInterval is how often a consumer that holds memory looks for responses that no further fetch follows, and for a caller
	// that has stalled.
	sweepInterval = 250 * time.Millisecond
)

// NewClient is kgo.NewClient for a client that may consume. The caller polls it with Poll, and is done with the records of a poll
// when it polls again. A caller that waits for a peer between two polls needs a Reader instead.
func NewClient(opts ...kgo.Opt) (*kgo.Client, error) { return NewClientIn(memory.Process(), opts...) }

// NewClientIn is NewClient with another budget than that of the process.
func NewClientIn(b *memory.Budget, opts ...kgo.Opt) (*kgo.Client, error) {
	c := &consumer{pool: poolOf(b), responses: map[int32]int64{}}
	return kgo.NewClient(append(slices.Clip(opts), kgo.WithDecompressor(c), kgo.WithHooks(c))...)
}

// consumerOf returns nil for a client that NewClient has not made.
func consumerOf(cl *kgo.Client) *consumer {
	c, _ := cl.OptValue(kgo.WithDecompressor).(*consumer)
	return c
}

// A consumer is the decompressor of one client, and learns from the client's hooks for how long records are held.
type consumer struct {
	pool *pool

	// These are set by OnNewClient, before the client has a goroutine.
	client                   *kgo.Client
	unbounded                kgo.Decompressor // It is set for the member of a share group.
	maxBatch                 int64
	maxFetch, partitionFetch int32 // as configured

	// reader is set by NewReader. The Reader then reports the polls, instead of the hook OnPollStart.
	reader atomic.Pointer[Reader]
	// holding is set from a poll that returns records until the next poll, or until the Reader has set pinned.
	holding atomic.Bool

	mu        sync.Mutex // It guards what follows. Only the mutexes of the pool and the budget are taken under it.
	decoded   int64
	responses map[int32]int64 // by broker
	polled    int64
	pinned    int64 // It is how much of responses and polled the last poll of a Reader keeps alive.
	round     round
	former    int64       // the size of the last batch
	fetchSize int32       // the present limit of a fetch
	sweeper   *time.Timer // It is set while responses has bytes, or the consumer waits.
	active    bool        // A batch was read since the last sweep.
	wait      memoryWait
	closed    bool
}

// A round is what was decompressed since the last response arrived. The responses of several brokers may share one.
type round struct {
	used       int64
	compressed int64
	postponed  bool
}

// OnNewClient ignores a second client, which gets the hooks through kgo.Client.Opts.
func (c *consumer) OnNewClient(cl *kgo.Client) {
	if c.client != nil {
		return
	}

	c.client = cl
	c.maxBatch = int64(cl.OptValue(kgo.MaxDecompressBatchBytes).(int))
	c.maxFetch = cl.OptValue(kgo.FetchMaxBytes).(int32)
	c.partitionFetch = cl.OptValue(kgo.FetchMaxPartitionBytes).(int32)
	c.fetchSize = c.maxFetch

	// franz-go would acknowledge the records of a postponed batch as a gap, which loses them. Their number is limited instead.
	if cl.OptValue(kgo.ShareGroup) != "" {
		c.unbounded = kgo.DefaultDecompressor()
	}
}

// Decompress implements kgo.Decompressor.
func (c *consumer) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if c.unbounded != nil {
		return c.unbounded.Decompress(src, codec)
	}
	if codec == kgo.CodecNone {
		return src, nil
	}

	c.mu.Lock()
	before, former := c.round, c.former
	c.mu.Unlock()
	if before.postponed {
		return nil, ErrPostponed
	}

	var granted int64
	records, cost, err := decompress(c.pool.budget, src, batch.Codec(codec), former, c.maxBatch, func(n int64) int64 {
		granted = c.pool.exchange(granted, n, before.used)
		return granted
	})
	if errors.Is(err, ErrPostponed) && before.used == 0 {
		granted = c.pool.exchange(granted, 0, 0)
		records, cost, err = decompress(c.pool.budget, src, batch.Codec(codec), former, c.maxBatch, func(n int64) int64 {
			granted = c.awaitTurn(granted, n)
			return granted
		})
	}
	c.pool.add(cost - granted)

	c.mu.Lock()
	defer c.mu.Unlock()
	if errors.Is(err, ErrPostponed) {
		c.round.postponed = true
		c.resize(c.round.compressed - c.round.compressed/4)
	}
	if err == nil {
		c.round.used += cost
		c.round.compressed += int64(len(src) + batch.HeaderSize)
		c.former = int64(len(records))
		c.decoded += cost
	}
	return records, err
}

// awaitTurn asks for the memory of a first batch.
func (c *consumer) awaitTurn(has, n int64) (given int64) {
	defer c.pool.budget.BeginWait(memory.Decompression)()
	for range turnWait / turnStep {
		given = c.pool.exchange(has, n, 0)
		if given == n {
			return given
		}
		has = c.pool.exchange(given, 0, 0)
		time.Sleep(turnStep)
	}
	return 0
}

// resize sets the limit of the next fetches; mu is held. A broker sends one batch whatever the limit is.
func (c *consumer) resize(n int64) {
	c.fetchSize = int32(min(max(n, 1), int64(c.maxFetch)))
	c.client.UpdateFetchMaxBytes(c.fetchSize, min(c.partitionFetch, c.fetchSize))
}

// OnBrokerRead begins a round. It doubles a lowered limit if twice the last round would fit.
func (c *consumer) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key != kmsg.Fetch.Int16() {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.fetchSize < c.maxFetch && !c.round.postponed && 2*c.round.used <= c.pool.level().roomForResponse() {
		c.resize(2 * max(int64(c.fetchSize), c.round.compressed))
	}
	c.round = round{}
}

// OnFetchBatchRead follows Decompress on the same goroutine, also after an error. It is the first to know the broker and the partition.
func (c *consumer) OnFetchBatchRead(broker kgo.BrokerMetadata, topic string, index int32, m kgo.FetchBatchMetrics) {
	if c.unbounded != nil {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}

	if m.CompressionType == 0 {
		cost := int64(m.UncompressedBytes) + recordOverhead*int64(m.NumRecords)
		c.pool.add(cost)
		c.responses[broker.NodeID] += cost
	} else {
		c.responses[broker.NodeID] += c.decoded
		c.decoded = 0
	}

	switch from := (partition{topic, index}); {
	case m.NumRecords > 0:
		c.wait.served(from)
	case c.round.postponed && c.round.used == 0:
		c.wait.refused(c.pool.budget, from, time.Now())
	}

	c.active = true
	if c.sweeper == nil {
		c.sweeper = time.AfterFunc(sweepInterval, c.sweep)
	}
}

func (c *consumer) OnBrokerWrite(broker kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key != kmsg.Fetch.Int16() {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.retire(broker.NodeID)
}

// retire handles a response that has left the client; mu is held. What the caller's last poll keeps alive stays counted.
func (c *consumer) retire(broker int32) {
	alive := max(c.pinned-c.polled, 0)
	if c.holding.Load() {
		alive = math.MaxInt64
	}

	kept := min(c.responses[broker], alive)
	c.polled += kept
	c.pool.add(kept - c.responses[broker])
	delete(c.responses, broker)
}

// retireAll is for a client that has no buffered records; mu is held.
func (c *consumer) retireAll() {
	for broker := range c.responses {
		c.retire(broker)
	}
}

func (c *consumer) OnFetchRecordUnbuffered(_ *kgo.Record, polled bool) {
	if polled && !c.holding.Load() && c.reader.Load() == nil {
		c.holding.Store(true)
	}
}

func (c *consumer) OnPollStart(context.Context) {
	if c.reader.Load() == nil {
		c.settle(0, false)
	}
}

// total returns all that the consumer holds; mu is held.
func (c *consumer) total() int64 {
	n := c.decoded + c.polled
	for _, bytes := range c.responses {
		n += bytes
	}
	return n
}

func (c *consumer) bytes() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.total()
}

// settle records that the caller now has records of that cost, and no others. If the records are shared with their responses, they keep
// all that the consumer holds alive. Otherwise they are copies.
func (c *consumer) settle(cost int64, shared bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}

	polled, pinned := cost, cost
	if shared {
		pinned = max(c.total(), cost)
		polled = c.polled + pinned - c.total() // The next fetch may have retired the response before holding was set.
	}
	c.pool.add(polled - c.polled)
	c.pool.pin(pinned - c.pinned)
	c.polled, c.pinned = polled, pinned
	c.holding.Store(false)
}

// sweep retires the responses of brokers from which the client no longer fetches, and lets a Reader notice a stalled caller.
func (c *consumer) sweep() {
	if r := c.reader.Load(); r != nil {
		r.yieldIfStalled()
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}

	c.wait.expire(time.Now())
	isIdle := !c.active && c.client.BufferedFetchRecords() == 0
	c.active = false
	if isIdle {
		c.retireAll()
	}
	if isIdle && c.wait.since.IsZero() {
		c.sweeper = nil
		return
	}
	c.sweeper.Reset(sweepInterval)
}

func (c *consumer) OnClientClosed(cl *kgo.Client) {
	if cl != c.client {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	if c.sweeper != nil {
		c.sweeper.Stop()
	}
	c.wait.end()

	c.pool.add(-c.total())
	c.pool.pin(-c.pinned)
	c.decoded, c.polled, c.pinned = 0, 0, 0
	clear(c.responses)
}
