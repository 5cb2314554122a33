// SPDX-License-Identifier: Apache-2.0

package membership

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta/plan"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/replica/partition"
)

var _ replica.Controller = (*Requests)(nil)

// decider is a controller that writes down what it is asked, and counts.
type decider struct {
	mu     sync.Mutex
	calls  []string
	answer map[int32]*kerr.Error // by partition
	err    error
}

func (d *decider) note(format string, args ...any) {
	d.calls = append(d.calls, fmt.Sprintf(format, args...))
}

func (d *decider) RaiseLeaderEpochs(_ context.Context, asked []plan.PartitionAtEpoch) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.note("raise %d", len(asked))
	return nil
}

func (d *decider) LeaveISR(_ context.Context, asked []plan.LeavingReplica) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, a := range asked {
		d.note("leave %d for %d", a.Partition, a.Reason)
	}
	return nil
}

func (d *decider) AlterPartition(_ context.Context, asked []plan.ISRProposal) (rs []plan.ISRResult, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	err, d.err = d.err, nil
	if err != nil {
		d.note("fail")
		return nil, err
	}
	for _, a := range asked {
		d.note("isr %d of %d", len(a.ISR), a.Partition)
		rs = append(rs, plan.ISRResult{Topic: a.Topic, Partition: a.Partition, Err: d.answer[a.Partition]})
		delete(d.answer, a.Partition)
	}
	return rs, nil
}

func (d *decider) ISRChanged(shrinks bool) { d.note("changed, shrinks %v", shrinks) }
func (d *decider) ISRChangeRefused()       { d.note("refused") }

func change(members int, shrinks bool) *partition.ISRChange {
	return &partition.ISRChange{ISR: make([]partition.Replica, members), Epochs: make([]int64, members), Shrinks: shrinks}
}

func TestRequestsAreCarried(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := &decider{answer: map[int32]*kerr.Error{1: kerr.NotController, 2: kerr.InvalidUpdateVersion}, err: kerr.RequestTimedOut}
		var full []plan.LeavingReplica
		ended := map[int32]int{}
		q := NewRequests(RequestsConfig{
			ReplicasToRemove: func() ([]plan.LeavingReplica, bool) {
				d.mu.Lock()
				defer d.mu.Unlock()
				return slices.Clone(full), len(full) > 0
			},
			Refused:   func(_ [16]byte, p int32, _ *partition.ISRChange) { ended[p]++ },
			TopicName: func([16]byte) string { return "t" }, Metrics: d, Logger: slog.New(slog.DiscardHandler),
		})
		fill := func(partitions ...int32) {
			d.mu.Lock()
			defer d.mu.Unlock()
			full = nil
			for _, p := range partitions {
				full = append(full, plan.LeavingReplica{PartitionAtEpoch: plan.PartitionAtEpoch{Partition: p}, Reason: plan.LeaveDiskFull})
			}
		}
		expect := func(what, want string) {
			t.Helper()
			synctest.Wait()
			d.mu.Lock()
			defer d.mu.Unlock()
			if got := strings.Join(d.calls, ", "); got != want {
				t.Errorf("%s:\n got %s\nwant %s", what, got, want)
			}
			d.calls = nil
		}
		q.ChangeISR([16]byte{1}, 0, change(3, false))
		q.ChangeISR([16]byte{1}, 0, change(2, true)) // replaces the other
		q.ChangeISR([16]byte{1}, 1, change(1, true))
		q.ChangeISR([16]byte{1}, 2, change(3, false))
		q.RaiseEpoch([16]byte{1}, 4, 7)
		q.RaiseEpoch([16]byte{1}, 4, 7)
		expect("before the start", "")
		if err := q.RaiseEpochs(t.Context(), d); err != nil {
			t.Error(err)
		}
		expect("epochs", "raise 1")
		q.Start(d)
		expect("no answer", "fail")
		time.Sleep(isrRetryMin)
		expect("again", "isr 2 of 0, isr 1 of 1, isr 3 of 2, changed, shrinks true, refused")
		time.Sleep(2 * isrRetryMin)
		expect("by another controller", "isr 1 of 1, changed, shrinks true")
		if len(ended) != 3 || ended[0] != 1 || ended[1] != 1 || ended[2] != 1 {
			t.Errorf("partitions that heard of the end of their proposals: %v", ended)
		}

		q.LeaveISR([16]byte{1}, 6, 1)
		expect("damaged", "leave 6 for 3")
		fill(8)
		q.DiskChanged()
		expect("a full disk", "leave 8 for 1")
		fill(8, 9)
		time.Sleep(DiskCheckInterval)
		expect("still full", "leave 8 for 1, leave 9 for 1")
		q.LeaveISR([16]byte{}, 9, 0)
		expect("damaged on a full disk", "leave 8 for 1, leave 9 for 3")
		fill()
		time.Sleep(10 * DiskCheckInterval)
		expect("room again", "")
		q.Close()
	})
}
