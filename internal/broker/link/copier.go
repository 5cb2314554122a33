// SPDX-License-Identifier: Apache-2.0

package link

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/broker/link/plan"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
	"gregor/internal/protocol/batch"
)

// copier is one partition of a mirror during one leader epoch of this broker. It is either idle, and then the fetcher
// looks for the source's leader, or with the worker of that leader. Only that worker writes to its log.
type copier struct {
	partition *replica.Partition
	epoch     int32
	source    meta.UUID   // the topic's id there
	ended     atomic.Bool // the leader epoch or the copying is over
	halted    atomic.Bool // the mirror is paused or has stopped

	// These belong to whoever has the copier.
	leader      plan.Leader
	sourceStart int64

	mu       sync.Mutex // guards the rest; a leaf
	cursor   plan.Cursor
	heard    *atomic.Int64 // of its worker; nil while it is idle
	problem  string
	since    time.Time // of the first of the failures
	failures int
	retryAt  time.Time
}

// problemDelay keeps the errors of an ordinary election from being reported.
const problemDelay = 2 * time.Second

var retryBackoff = wait.Backoff{First: 50 * time.Millisecond, Longest: 2 * time.Second}

func (c *copier) position(offset int64) plan.Position {
	return plan.Position{
		Topic: c.partition.Topic(), TopicID: c.source, Partition: c.partition.Index(), LeaderEpoch: c.leader.Epoch, Offset: offset,
	}
}

func (c *copier) own(img *meta.Image) plan.Own {
	p := c.partition
	own := plan.Own{
		Start: p.LogStart(), Committed: p.HighWatermark(), End: p.LogEnd(), LeaderEpoch: c.epoch,
		Stored: img.ImportedPartition(p.ID(), p.Index()), ByName: plan.IsNameID(c.source), Log: c,
	}
	beginsAgain := own.End == 0 && (len(own.Stored.Epochs) > 0 || p.LostItsFolder())
	own.Emptied = beginsAgain || p.HasOnlyLostOffsets()
	if x := img.Import(p.ID()); x != nil {
		own.Copied = x.Copied
	}
	if log := p.Log(); log != nil {
		own.HasOpenTransaction = log.StableBound() >= 0
		settings := log.Config()
		// The source may lack records and tombstones from when the topic was compacted, whatever its policy is now.
		own.Compacted, own.DeleteRetention = log.MayBeCompacted(log.Start()+1), settings.DeleteRetention.Milliseconds()
	}
	return own
}

// with calls f with the cursor, which knows the present high watermark.
func (c *copier) with(f func(*plan.Cursor)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var heard int64
	if c.heard != nil {
		heard = c.heard.Load()
	}
	c.cursor.Settle(c.partition.HighWatermark(), heard)
	f(&c.cursor)
}

// fail makes the copier wait before its next attempt; problem is "" if nothing is wrong.
func (c *copier) fail(problem string) {
	c.with(func(cursor *plan.Cursor) {
		cursor.Interrupt()
		c.heard = nil
		if problem == "" {
			return
		}
		if c.failures == 0 {
			c.since = time.Now()
		}
		c.failures++
		c.problem, c.retryAt = problem, time.Now().Add(retryBackoff.Delay(c.failures))
	})
}

func (c *copier) retryIn() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Until(c.retryAt)
}

func (c *copier) report(img *meta.Image, p *plan.Progress) {
	own := c.own(img)
	c.with(func(cursor *plan.Cursor) {
		cursor.Report(&own, p)
		if c.failures > 0 && time.Since(c.since) >= problemDelay {
			p.Problem = c.problem
		}
	})
}

var errOffline = errors.New("its log directory here is offline")

// lastBatch returns the header of the log's last batch, or nil if it has none.
func (c *copier) lastBatch(own *plan.Own) (batch.View, error) {
	log := c.partition.Log()
	if log == nil {
		return nil, errOffline
	}
	// Only a source without topic ids is worth a download from tiered storage: nothing else identifies its topic.
	if own.End <= own.Start || (own.End <= log.Start() && !own.ByName) {
		return nil, nil
	}
	return c.readBatch(own.End-1, false)
}

// BatchAt implements plan.BatchReader.
func (c *copier) BatchAt(offset int64) (batch.View, error) { return c.readBatch(offset, true) }

// readBatch returns the batch at an offset, or only its header; nil if there is none.
func (c *copier) readBatch(offset int64, whole bool) (batch.View, error) {
	read, err := c.partition.Read(replica.ReadRequest{
		From: offset, MinOne: true, Isolation: replica.ReadAll, CurrentLeaderEpoch: c.epoch, LastFetchedEpoch: replica.NoEpoch,
	})
	if err != nil {
		return nil, fmt.Errorf("read a batch of the mirror: %w", err)
	}
	if read.Slice.Release != nil {
		defer read.Slice.Release()
	}
	if read.Pending != nil {
		return nil, errors.New("a batch of the mirror is being read from tiered storage")
	}
	if read.Slice.N == 0 {
		return nil, nil
	}
	var reader replica.BatchReader
	reader.Reset(read.Slice)
	v, err := reader.Next()
	if err == nil && whole {
		v, err = reader.Whole()
	}
	return slices.Clone(v), err
}
