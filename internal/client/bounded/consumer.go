// SPDX-License-Identifier: Apache-2.0

package bounded

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/memory"
	"gregor/internal/protocol/batch"
)

const (
	// A first batch waits for up to turnWait, since fetching it again takes longer. It does not wait for more, because a
	// rebalance and Close wait for it.
	turnWait, turnStep = 200 * time.Millisecond, 5 * time.Millisecond
	// sweepInterval is how often a consumer looks for responses that no further fetch follows.
	sweepInterval = time.Second
)

// NewClient is kgo.NewClient for a client that may consume. The caller is done with the records of a poll when it polls again.
func NewClient(opts ...kgo.Opt) (*kgo.Client, error) { return newClient(memory.Process(), opts...) }

func newClient(b *memory.Budget, opts ...kgo.Opt) (*kgo.Client, error) {
	c := &consumer{pool: poolOf(b), responses: map[int32]int64{}}
	return kgo.NewClient(append(slices.Clip(opts), kgo.WithDecompressor(c), kgo.WithHooks(c))...)
}

// A consumer is the decompressor of one client, and learns from its hooks for how long records are held:
//
//	Decompress ─► decoded ─OnFetchBatchRead─► responses ─next fetch from that broker─► polled ─OnPollStart─► released
//
// franz-go fetches from a broker again only when the former response has been polled or discarded.
//
// A postponed partition costs a pause and a request for metadata. So the consumer then lowers the size of its fetches to what
// has fitted, which also leaves it to the broker to serve the partitions in turn.
type consumer struct {
	pool *pool

	// These are set by OnNewClient, before the client has a goroutine.
	client                   *kgo.Client
	unbounded                kgo.Decompressor // It is set for the member of a share group.
	maxBatch                 int64
	maxFetch, partitionFetch int32 // as configured

	// holding is set from a poll that returns records until the next poll.
	holding atomic.Bool

	mu        sync.Mutex // It guards what follows. Only the pool's mutex is taken under it.
	decoded   int64
	responses map[int32]int64 // by broker
	polled    int64
	round     round
	former    int64       // the size of the last batch
	fetchSize int32       // the present limit of a fetch
	sweeper   *time.Timer // It is set while decoded or responses have bytes.
	active    bool        // A batch was decompressed since the last sweep.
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
	c.pool.release(granted - cost)

	c.mu.Lock()
	defer c.mu.Unlock()
	if errors.Is(err, ErrPostponed) {
		c.round.postponed = true
		c.resize(c.round.compressed - c.round.compressed/4)
	}
	if err == nil {
		c.note(len(src), len(records), cost)
	}
	return records, err
}

// awaitTurn asks for the memory of a first batch.
func (c *consumer) awaitTurn(has, n int64) (given int64) {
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

// note records a batch; mu is held.
func (c *consumer) note(compressed, size int, cost int64) {
	c.round.used += cost
	c.round.compressed += int64(compressed + batch.HeaderSize)
	c.former = int64(size)
	c.decoded += cost

	c.active = true
	if c.sweeper == nil {
		c.sweeper = time.AfterFunc(sweepInterval, c.sweep)
	}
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
	if c.fetchSize < c.maxFetch && !c.round.postponed && 2*c.round.used <= c.pool.room() {
		c.resize(2 * max(int64(c.fetchSize), c.round.compressed))
	}
	c.round = round{}
}

// OnFetchBatchRead follows Decompress on the same goroutine, and is the first to know the broker.
func (c *consumer) OnFetchBatchRead(broker kgo.BrokerMetadata, _ string, _ int32, m kgo.FetchBatchMetrics) {
	if m.CompressionType == 0 {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.responses[broker.NodeID] += c.decoded
	c.decoded = 0
}

func (c *consumer) OnBrokerWrite(broker kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key != kmsg.Fetch.Int16() {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.retire(broker.NodeID)
}

// retire handles a response that has left the client; mu is held.
func (c *consumer) retire(broker int32) {
	if c.holding.Load() {
		c.polled += c.responses[broker]
	} else {
		c.pool.release(c.responses[broker])
	}
	delete(c.responses, broker)
}

func (c *consumer) OnFetchRecordUnbuffered(_ *kgo.Record, polled bool) {
	if polled && !c.holding.Load() {
		c.holding.Store(true)
	}
}

func (c *consumer) OnPollStart(context.Context) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holding.Store(false)
	c.pool.release(c.polled)
	c.polled = 0
}

// sweep retires the responses of brokers from which the client no longer fetches.
func (c *consumer) sweep() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.sweeper == nil {
		return
	}
	if c.active || c.client.BufferedFetchRecords() > 0 {
		c.active = false
		c.sweeper.Reset(sweepInterval)
		return
	}

	for broker := range c.responses {
		c.retire(broker)
	}
	c.sweeper = nil
}

func (c *consumer) OnClientClosed(cl *kgo.Client) {
	if cl != c.client {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.sweeper != nil {
		c.sweeper.Stop()
		c.sweeper = nil
	}

	held := c.decoded + c.polled
	for _, n := range c.responses {
		held += n
	}
	c.pool.release(held)
	c.decoded, c.polled = 0, 0
	clear(c.responses)
}
