// SPDX-License-Identifier: Apache-2.0

package bounded

import (
	"context"
	"errors"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// stalledAfter is for how long a caller may stay away before its Reader gives up the records that it has not handed out.
	stalledAfter = 500 * time.Millisecond
	// refetchWait is how long the next poll then waits at least. With a shorter wait, a caller that polls rarely and briefly would
	// always come before or after the records.
	refetchWait = time.Second
)

// A Reader polls a client for a caller that may then wait for a peer for any time, such as a sink whose target is down. It keeps such
// a caller from holding the memory that other consumers need:
//
//   - A poll may keep only a portion of the pool alive, and the portion shrinks as the pool fills. One record keeps its whole batch alive,
//     so a poll from larger responses returns copies, and fewer records.
//   - If the caller stays away while the pool is crowded, the Reader yields: it pauses the client and discards the buffered records.
//     The next poll resumes the client, which fetches those records again.
//
// For example, 100 sinks with a dead target each read a batch of 3 MB, in a process of 256 MiB. The first few keep their batches, and
// the others soon hold 128 KiB each. That is about 45 MB in all instead of 300 MB, and a healthy sink still finds room for its batches.
//
// One goroutine at a time calls the methods. All polls of the client, and AllowRebalance, must go through the Reader. The client must not
// commit automatically or pause whole topics.
type Reader struct {
	consumer *consumer

	mu sync.Mutex // It is held for a poll, and guards what follows. The consumer's mutex is taken under it.
	// lastPoll is when the last poll ended.
	lastPoll time.Time
	// paused has the topics that yield has paused, and discarded is set if it has also discarded records.
	paused    []string
	discarded bool
	// failures has the errors that yield has received, for the next poll.
	failures kgo.Fetches
	// blocksRebalance is set from a poll until AllowRebalance.
	blocksRebalance bool
}

// NewReader takes a client of NewClient that has not been polled.
func NewReader(cl *kgo.Client) *Reader {
	r := &Reader{consumer: consumerOf(cl), lastPoll: time.Now()}
	r.consumer.reader.Store(r)
	return r
}

// Poll is the function Poll, but may return fewer records than are buffered. A limit of 0 is no limit.
// The caller is done with the records when it calls Poll or Done.
func (r *Reader) Poll(ctx context.Context, limit int) kgo.Fetches {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.consumer
	c.settle(0, false)

	fetches := r.failures
	r.failures = nil
	if len(fetches) == 0 {
		fetches = r.take(ctx, limit)
	}

	cost, held := costOf(fetches), c.bytes()
	// A copy is of no use if the records are most of what the consumer holds.
	needsCopy := cost > 0 && cost < held/2 && held > c.pool.level().portion()
	if needsCopy {
		fetches = copyOf(fetches)
	}
	c.settle(cost, cost > 0 && !needsCopy)

	r.lastPoll, r.blocksRebalance = time.Now(), true
	if needsCopy && c.pool.level().overfull() {
		r.yield()
	}
	return fetches
}

// Done releases the records of the last poll before the next poll does.
func (r *Reader) Done() { r.consumer.settle(0, false) }

// AllowRebalance is kgo.Client.AllowRebalance.
func (r *Reader) AllowRebalance() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.blocksRebalance = false
	r.consumer.client.AllowRebalance()
}

// take returns up to one portion of records.
func (r *Reader) take(ctx context.Context, limit int) kgo.Fetches {
	cl := r.consumer.client
	if limit <= 0 {
		limit = math.MaxInt
	}
	if len(r.paused) > 0 {
		cl.ResumeFetchTopics(r.paused...)
		r.paused = nil
	}

	// The size of the records is unknown until they have arrived, so this waits for only one.
	r.consumer.holding.Store(cl.BufferedFetchRecords() > 0)
	first := r.awaitRecord(ctx)
	r.consumer.holding.Store(true)
	if limit == 1 || first.Err() != nil {
		return first
	}
	more := min(limit-1, r.recordsInPortion())
	if more == 0 {
		return first
	}
	return join(first, takeBuffered(cl, more))
}

func (r *Reader) awaitRecord(ctx context.Context) kgo.Fetches {
	cl, refetches := r.consumer.client, r.discarded
	began := time.Now()
	r.discarded = false
	fetches := Poll(ctx, cl, 1)
	timedOut := errors.Is(fetches.Err0(), context.DeadlineExceeded) && len(fetches) == 1
	if !refetches || !timedOut {
		return fetches
	}

	longer, cancel := context.WithDeadline(context.WithoutCancel(ctx), began.Add(refetchWait))
	defer cancel()
	return Poll(longer, cl, 1)
}

// recordsInPortion returns how many of the buffered records a poll may take.
func (r *Reader) recordsInPortion() int {
	c := r.consumer
	records, portion := c.client.BufferedFetchRecords(), c.pool.level().portion()
	if records <= 0 || c.bytes() <= portion {
		return int(max(records, 0))
	}
	return int(portion / (max(c.client.BufferedFetchBytes(), 0)/records + recordOverhead))
}

// takeBuffered is a poll that does not wait.
func takeBuffered(cl *kgo.Client, limit int) kgo.Fetches {
	return Poll(nil, cl, limit) //nolint:staticcheck // franz-go documents a nil context for this.
}

// yieldIfStalled is called by the consumer's timer.
func (r *Reader) yieldIfStalled() {
	if !r.mu.TryLock() {
		return // The caller is polling.
	}
	defer r.mu.Unlock()

	c := r.consumer
	wantsMemory := c.client.BufferedFetchRecords() > 0 || !c.waitingSince().IsZero()
	if wantsMemory && time.Since(r.lastPoll) >= stalledAfter && c.pool.level().crowded() {
		r.yield()
	}
}

// yield pauses the client and discards its buffered records; mu is held. A poll drops the records of paused topics without moving
// the client's position, so the client fetches them again when it is resumed.
func (r *Reader) yield() {
	c, cl := r.consumer, r.consumer.client
	r.paused = cl.PauseFetchTopics(cl.GetConsumeTopics()...)
	r.discarded = true

	fetches := takeBuffered(cl, 0)
	// There are records only if a topic was added and fetched within the last two statements.
	cl.SetOffsets(firstOffsets(fetches))
	for _, e := range fetches.Errors() {
		r.failures = append(r.failures, kgo.Fetch{Topics: []kgo.FetchTopic{{
			Topic: e.Topic, Partitions: []kgo.FetchPartition{{Partition: e.Partition, Err: e.Err}},
		}}})
	}
	if len(fetches) > 0 && !r.blocksRebalance {
		cl.AllowRebalance()
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.retireAll()
	c.wait.end()
}
