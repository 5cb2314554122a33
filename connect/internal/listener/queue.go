// SPDX-License-Identifier: Apache-2.0

package listener

import (
	"context"
	"sync"

	"gregor/connect"
	"gregor/connect/internal/backlog"
)

const (
	messageOverhead = 96 // bytes of memory besides the text
	batchBytes      = 256 << 10
)

// queue holds messages up to a quarter of the task's memory budget, or fewer if the tasks of the process are short of memory.
type queue struct {
	task     connect.Task
	limit    int
	overflow sync.Once

	mu       sync.Mutex
	changed  sync.Cond
	messages []Message
	bytes    int
	account  backlog.Account
	closed   bool
}

func newQueue(task connect.Task) *queue {
	q := &queue{task: task, limit: task.Budget() / 4, account: backlog.NewAccount(task)}
	q.changed.L = &q.mu
	return q
}

// put waits for room, which slows a TCP sender down, or drops the message.
func (q *queue) put(m Message, wait bool) {
	if m.Text == "" {
		return
	}
	q.mu.Lock()
	for wait && q.isFull() && !q.closed {
		q.changed.Wait()
	}
	dropped := q.isFull() || q.closed
	if !dropped {
		q.messages = append(q.messages, m)
		q.bytes += len(m.Text) + messageOverhead
		q.account.Add(len(m.Text) + messageOverhead)
		q.changed.Broadcast()
	}
	q.mu.Unlock()
	if dropped {
		q.dropped(1)
	}
}

func (q *queue) isFull() bool { return q.bytes > q.limit || q.account.Exceeded() }

func (q *queue) dropped(n int) {
	q.task.Count("messages_dropped", int64(n))
	q.overflow.Do(func() {
		q.task.Log().Warn("dropping messages because the queue is full or the task stops; messages_dropped counts them")
	})
}

// Next waits for messages and returns a batch of them.
func (q *queue) Next(ctx context.Context) ([]Message, error) {
	defer context.AfterFunc(ctx, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.changed.Broadcast()
	})()
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.messages) == 0 {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		q.changed.Wait()
	}
	n, size := 0, 0
	for ; n < len(q.messages) && size < batchBytes; n++ {
		size += len(q.messages[n].Text) + messageOverhead
	}
	batch := q.messages[:n:n]
	q.messages, q.bytes = q.messages[n:], q.bytes-size
	q.account.Remove(size)
	q.changed.Broadcast()
	return batch, nil
}

func (q *queue) close() {
	q.mu.Lock()
	left := len(q.messages)
	q.account.Remove(q.bytes)
	q.messages, q.bytes, q.closed = nil, 0, true
	q.changed.Broadcast()
	q.mu.Unlock()
	if left > 0 {
		q.dropped(left)
	}
}
