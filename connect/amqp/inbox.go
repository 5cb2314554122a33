// SPDX-License-Identifier: Apache-2.0

package amqp

import (
	"cmp"
	"context"
	"sync"

	"gregor/connect"
	"gregor/connect/internal/backlog"
)

// inbox holds received messages until Read takes them. Brokers limit their prefetch by count only, and the
// libraries buffer all that arrives, so a full inbox stops the reading of the sockets instead of blocking put.
//
// Records leave in the order of put, which acknowledgements rely on. After close the inbox stays empty.
type inbox struct {
	limit int // in bytes

	mu      sync.Mutex
	changed sync.Cond
	records []connect.Record
	spare   []connect.Record // what the last take returned
	size    int
	account backlog.Account
	err     error
}

func newInbox(limit int, budget backlog.Budget) *inbox {
	in := &inbox{limit: limit, account: backlog.NewAccount(budget)}
	in.changed.L = &in.mu
	return in
}

// update changes the inbox under its lock and wakes all who wait.
func (in *inbox) update(change func()) {
	in.mu.Lock()
	defer in.mu.Unlock()
	change()
	in.changed.Broadcast()
}

func (in *inbox) put(r connect.Record, size int) {
	in.update(func() {
		if in.err == nil {
			in.records = append(in.records, r)
			in.size += size
			in.account.Add(size)
		}
	})
}

// close discards the messages: they can no longer be acknowledged, so the broker delivers them again.
func (in *inbox) close(cause error) {
	in.update(func() {
		in.err = cmp.Or(in.err, cause)
		in.records = nil
		in.account.Remove(in.size)
		in.size = 0
	})
}

func (in *inbox) awaitRoom() {
	in.mu.Lock()
	defer in.mu.Unlock()
	for in.size > in.limit || in.account.Exceeded() {
		in.changed.Wait()
	}
}

func (in *inbox) take(ctx context.Context) (records []connect.Record, err error) {
	defer context.AfterFunc(ctx, func() { in.update(func() {}) })()
	in.update(func() {
		clear(in.spare)
		for len(in.records) == 0 && in.err == nil && ctx.Err() == nil {
			in.changed.Wait()
		}
		if err = cmp.Or(in.err, ctx.Err()); err == nil {
			records = in.records
			in.records = in.spare[:0]
			in.spare = records
			in.account.Remove(in.size)
			in.size = 0
		}
	})
	return records, err
}
