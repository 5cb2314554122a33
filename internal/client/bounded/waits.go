// SPDX-License-Identifier: Apache-2.0

package bounded

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/memory"
)

// waitExpiry ends a wait that no refusal renews, as when the partition was revoked. It is longer than franz-go's pause between attempts.
const waitExpiry = 12 * time.Second

type partition struct {
	topic string
	index int32
}

// A memoryWait lasts from the refusal of a response's first batch until that partition delivers records. It follows one partition, so
// that small batches of other partitions do not hide a large batch that never fits. The zero value is no wait.
type memoryWait struct {
	partition      partition
	since, renewed time.Time
	endInBudget    func()
}

func (w *memoryWait) refused(b *memory.Budget, p partition, now time.Time) {
	if w.since.IsZero() {
		*w = memoryWait{partition: p, since: now, endInBudget: b.BeginWait(memory.Decompression)}
	}
	if p == w.partition {
		w.renewed = now
	}
}

func (w *memoryWait) served(p partition) {
	if p == w.partition {
		w.end()
	}
}

func (w *memoryWait) expire(now time.Time) {
	if now.Sub(w.renewed) > waitExpiry {
		w.end()
	}
}

func (w *memoryWait) end() {
	if !w.since.IsZero() {
		w.endInBudget()
		*w = memoryWait{}
	}
}

func (c *consumer) waitingSince() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.wait.since
}

// Waits tells whether one of several clients waits for memory, such as the clients of one task. Give it to each NewClient with
// kgo.WithHooks. The zero value is ready, and is safe for concurrent use.
type Waits struct {
	consumers sync.Map // *kgo.Client → *consumer
}

// OnNewClient implements kgo.HookNewClient.
func (w *Waits) OnNewClient(cl *kgo.Client) {
	if c := consumerOf(cl); c != nil {
		w.consumers.Store(cl, c)
	}
}

// OnClientClosed implements kgo.HookClientClosed.
func (w *Waits) OnClientClosed(cl *kgo.Client) { w.consumers.Delete(cl) }

// Since returns when the longest present wait began, or the zero time if no client waits.
func (w *Waits) Since() (first time.Time) {
	for _, c := range w.consumers.Range {
		since := c.(*consumer).waitingSince()
		if !since.IsZero() && (first.IsZero() || since.Before(first)) {
			first = since
		}
	}
	return first
}
