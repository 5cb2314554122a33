// SPDX-License-Identifier: Apache-2.0

package membership

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/wait"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/broker/replica/partition"
)

// PartitionController sends the requests of partitions to the active controller;
// *controllerapi.Client implements it.
type PartitionController interface {
	RaiseLeaderEpochs(ctx context.Context, asked []plan.PartitionAtEpoch) error
	AlterPartition(ctx context.Context, asked []plan.ISRProposal) ([]plan.ISRResult, error)
	LeaveISR(ctx context.Context, asked []plan.LeavingReplica) error
}

// RequestsConfig is what Requests needs of its node.
type RequestsConfig struct {
	// ReplicasToRemove lists replicas here that are to leave the ISR because their disk is
	// full or offline. again says to call it again after DiskCheckInterval.
	ReplicasToRemove func() (replicas []plan.LeavingReplica, again bool)
	// Refused tells a partition that its proposal is not pending any more. It has no effect
	// if the partition has already applied the change.
	Refused func(topic [16]byte, partition int32, c *partition.ISRChange)
	// TopicName returns "" for a deleted topic.
	TopicName func(topic [16]byte) string
	Metrics   Metrics
	Logger    *slog.Logger
}

// Metrics counts changes of in-sync sets.
type Metrics interface {
	ISRChanged(shrinks bool)
	ISRChangeRefused()
}

// DiskCheckInterval is how often a disk that is full or offline is checked.
const DiskCheckInterval = time.Second

// Requests sends the requests of partitions to the controller: those of one kind that
// arrive during a request are combined in the next. It implements replica.Controller,
// whose methods may be called with locks held.
//
// Concurrency: a goroutine for new leader epochs and one for in-sync sets, from
// Start to Close; mu is a leaf, taken under partitions' mutexes.
type Requests struct {
	cfg RequestsConfig

	mu      sync.Mutex
	epochs  map[plan.PartitionAtEpoch]bool
	changes map[partitionID]*partition.ISRChange
	leaving map[plan.PartitionAtEpoch]bool

	wakeEpochs, wakeISR chan struct{} // capacity 1

	removed []plan.LeavingReplica // by the last LeaveISR, to log them once; owned by changeISRs

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

type partitionID struct {
	topic [16]byte
	index int32
}

// NewRequests makes Requests that collects requests, and sends them after Start.
func NewRequests(cfg RequestsConfig) *Requests {
	ctx, cancel := context.WithCancel(context.Background())
	return &Requests{
		cfg:        cfg,
		epochs:     map[plan.PartitionAtEpoch]bool{},
		changes:    map[partitionID]*partition.ISRChange{},
		leaving:    map[plan.PartitionAtEpoch]bool{},
		wakeEpochs: make(chan struct{}, 1),
		wakeISR:    make(chan struct{}, 1),
		ctx:        ctx,
		cancel:     cancel,
	}
}

// RaiseEpoch implements replica.Controller.
func (q *Requests) RaiseEpoch(topic [16]byte, index, epoch int32) {
	q.mu.Lock()
	q.epochs[plan.PartitionAtEpoch{Topic: topic, Partition: index, Epoch: epoch}] = true
	q.mu.Unlock()
	wait.Wake(q.wakeEpochs)
}

// LeaveISR implements replica.Controller, which calls it for a log that is damaged or missing. The request is sent once: the
// partition table repeats it as long as it is needed.
func (q *Requests) LeaveISR(topic [16]byte, index, epoch int32) {
	q.mu.Lock()
	q.leaving[plan.PartitionAtEpoch{Topic: topic, Partition: index, Epoch: epoch}] = true
	q.mu.Unlock()
	wait.Wake(q.wakeISR)
}

// ChangeISR implements replica.Controller. A newer proposal of a partition replaces an
// older one.
func (q *Requests) ChangeISR(topic [16]byte, index int32, c *partition.ISRChange) {
	q.mu.Lock()
	q.changes[partitionID{topic, index}] = c
	q.mu.Unlock()
	wait.Wake(q.wakeISR)
}

// DiskChanged has ReplicasToRemove called soon. It may be called from events of storage.
func (q *Requests) DiskChanged() { wait.Wake(q.wakeISR) }

// Start starts to send requests to c. The broker must be registered.
func (q *Requests) Start(c PartitionController) {
	q.wg.Go(func() {
		for {
			select {
			case <-q.wakeEpochs:
			case <-q.ctx.Done():
				return
			}
			// After an error the next tick of the partition table repeats the request.
			_ = q.RaiseEpochs(q.ctx, c)
		}
	})
	q.wg.Go(func() { q.changeISRs(c) })
}

// RaiseEpochs requests all collected leader epochs and returns when they are published.
func (q *Requests) RaiseEpochs(ctx context.Context, c PartitionController) error {
	q.mu.Lock()
	asked := slices.Collect(maps.Keys(q.epochs))
	clear(q.epochs)
	q.mu.Unlock()
	if len(asked) == 0 {
		return nil
	}
	return c.RaiseLeaderEpochs(ctx, asked)
}

// Close cancels the requests in progress and waits for them.
func (q *Requests) Close() {
	q.cancel()
	q.wg.Wait()
}

const (
	isrRetryMin = 50 * time.Millisecond
	isrRetryMax = time.Second
)

func (q *Requests) changeISRs(c PartitionController) {
	failures := 0
	var again <-chan time.Time
	for {
		select {
		case <-q.wakeISR:
		case <-again:
		case <-q.ctx.Done():
			return
		}
		again = nil
		if q.leaveISRs(c) {
			again = time.After(DiskCheckInterval)
		}
		if q.proposeISRs(c) {
			failures = 0
			continue
		}

		failures++
		if wait.Sleep(q.ctx, wait.Backoff{First: isrRetryMin, Longest: isrRetryMax}.Delay(failures)) != nil {
			return
		}
		wait.Wake(q.wakeISR)
	}
}

// leaveISRs has replicas removed from in-sync sets. It returns true if it is to be
// called again after DiskCheckInterval.
func (q *Requests) leaveISRs(c PartitionController) (again bool) {
	replicas, again := q.takeLeaving()
	if len(replicas) > 0 {
		if !slices.Equal(replicas, q.removed) {
			q.cfg.Logger.Warn("replicas leave in-sync sets: their logs are damaged, or their disk is full or offline", "partitions", len(replicas))
		}
		if err := c.LeaveISR(q.ctx, replicas); err != nil && q.ctx.Err() == nil {
			q.cfg.Logger.Warn("the controller did not take replicas out of in-sync sets; it is asked again", "error", err)
		}
	}
	q.removed = replicas
	return again
}

// takeLeaving returns each replica that is to leave once, with its highest reason if the controller can read reasons.
func (q *Requests) takeLeaving() (replicas []plan.LeavingReplica, again bool) {
	replicas, again = q.cfg.ReplicasToRemove()
	q.mu.Lock()
	for at := range q.leaving {
		replicas = append(replicas, plan.LeavingReplica{PartitionAtEpoch: at, Reason: plan.LeaveLogDamaged})
	}
	clear(q.leaving)
	q.mu.Unlock()

	slices.SortFunc(replicas, func(a, b plan.LeavingReplica) int {
		return cmp.Or(slices.Compare(a.Topic[:], b.Topic[:]), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Epoch, b.Epoch),
			cmp.Compare(b.Reason, a.Reason))
	})
	replicas = slices.CompactFunc(replicas, func(a, b plan.LeavingReplica) bool { return a.PartitionAtEpoch == b.PartitionAtEpoch })
	return replicas, again
}

// proposeISRs sends all collected proposals; false if some have to be sent again.
func (q *Requests) proposeISRs(c PartitionController) bool {
	q.mu.Lock()
	changes := q.changes
	q.changes = map[partitionID]*partition.ISRChange{}
	q.mu.Unlock()
	if len(changes) == 0 {
		return true
	}
	results, err := c.AlterPartition(q.ctx, proposals(changes))
	if err != nil {
		q.retry(changes)
		return false
	}
	done := true
	for _, r := range results {
		at := partitionID{r.Topic, r.Partition}
		ch := changes[at]
		switch {
		case r.Err == nil:
			q.accepted(at, ch)
		case errors.Is(r.Err, kerr.NotController), errors.Is(r.Err, kerr.RequestTimedOut):
			q.retry(map[partitionID]*partition.ISRChange{at: ch})
			done = false
			continue
		default:
			q.cfg.Metrics.ISRChangeRefused()
			q.cfg.Logger.Debug("an in-sync set was refused", "partition", r.Partition, "isr", ch.ISR, "error", r.Err)
		}
		q.cfg.Refused(at.topic, at.index, ch)
	}
	return done
}

func proposals(changes map[partitionID]*partition.ISRChange) []plan.ISRProposal {
	asked := make([]plan.ISRProposal, 0, len(changes))
	for at, ch := range changes {
		p := plan.ISRProposal{Topic: at.topic, Partition: at.index, LeaderEpoch: ch.LeaderEpoch, PartitionEpoch: ch.PartitionEpoch}
		for i, r := range ch.ISR {
			p.ISR = append(p.ISR, plan.ISRMember{Broker: int32(r), Epoch: ch.Epochs[i]})
		}
		asked = append(asked, p)
	}
	slices.SortFunc(asked, func(a, b plan.ISRProposal) int {
		return cmp.Or(slices.Compare(a.Topic[:], b.Topic[:]), cmp.Compare(a.Partition, b.Partition))
	})
	return asked
}

// retry keeps proposals for the next request, unless there is a newer one.
func (q *Requests) retry(changes map[partitionID]*partition.ISRChange) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for at, ch := range changes {
		if q.changes[at] == nil {
			q.changes[at] = ch
		}
	}
}

// accepted counts and logs an accepted in-sync set.
func (q *Requests) accepted(at partitionID, ch *partition.ISRChange) {
	q.cfg.Metrics.ISRChanged(ch.Shrinks)
	topic := q.cfg.TopicName(at.topic)
	if ch.Shrinks {
		q.cfg.Logger.Warn("replicas fell out of sync", "topic", topic, "partition", at.index, "isr", ch.ISR)
		return
	}
	q.cfg.Logger.Info("replicas are in sync again", "topic", topic, "partition", at.index, "isr", ch.ISR)
}
