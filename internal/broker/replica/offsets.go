// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
)

// The special timestamps of ListOffsets.
const (
	Latest                = -1
	Earliest              = -2
	MaxTimestamp          = -3
	EarliestLocal         = -4
	LatestTiered          = -5
	EarliestPendingUpload = -6
)

// OffsetAt answers a search by time; Offset is -1 when nothing was found.
type OffsetAt struct {
	Offset      int64
	Timestamp   int64
	LeaderEpoch int32
}

var nothingFound = OffsetAt{Offset: -1, Timestamp: batch.NoTimestamp, LeaderEpoch: NoEpoch}

// OffsetAt finds the first record at or after a timestamp, or what a special
// timestamp names. What lies at or above the isolation level's end is not
// found. iso ReadAll is for replicas; leaderOnly false lets a follower answer.
func (p *Partition) OffsetAt(timestamp int64, iso Isolation, currentEpoch int32, leaderOnly bool) (OffsetAt, error) {
	ctx := context.Background()
	if p.Searches(timestamp) {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, storeWait)
		defer cancel()
	}
	return p.OffsetWithin(ctx, timestamp, iso, currentEpoch, leaderOnly)
}

// storeWait is how long calls without a context wait for the store or the controller.
const storeWait = 30 * time.Second

// Searches tells whether OffsetAt may have to wait for the store.
func (p *Partition) Searches(timestamp int64) bool {
	return (timestamp >= 0 || timestamp == MaxTimestamp) && p.Tiered() != nil
}

// OffsetWithin is OffsetAt that waits for the store until ctx ends.
func (p *Partition) OffsetWithin(
	ctx context.Context, timestamp int64, iso Isolation, currentEpoch int32, leaderOnly bool,
) (OffsetAt, error) {
	for {
		log := p.log.Load()
		at, err := p.offsetAt(ctx, timestamp, iso, currentEpoch, leaderOnly)
		if !p.movedFrom(log, err) {
			return at, err
		}
	}
}

func (p *Partition) offsetAt(ctx context.Context, timestamp int64, iso Isolation, currentEpoch int32, leaderOnly bool) (OffsetAt, error) {
	log, role, err := p.readable(currentEpoch, leaderOnly)
	if err == nil {
		err = p.readRefusal(iso)
	}
	if err != nil {
		return nothingFound, err
	}

	// A new leader may know an older high watermark than its predecessor told clients (partition/inherited.go).
	var late error
	hw, bound := p.publishedEnds(iso)
	if iso != ReadAll && role.inherited > hw {
		late = &Error{kerr.OffsetNotAvailable, fmt.Errorf("high watermark %d is below %d, which an earlier leader may have committed", hw, role.inherited)}
	}

	var at storage.TimestampOffset
	var found bool
	switch timestamp {
	case Latest:
		if late != nil {
			return nothingFound, late
		}
		return OffsetAt{Offset: bound, Timestamp: batch.NoTimestamp, LeaderEpoch: role.epoch}, nil
	case Earliest, EarliestLocal:
		return p.tieredOffset(log, timestamp), nil
	case LatestTiered, EarliestPendingUpload:
		if !p.Remote().Tiered {
			return nothingFound, nil
		}
		if at := p.tieredOffset(log, timestamp); at.Offset < bound {
			return at, nil
		}
		return nothingFound, late
	default:
		at, found, err = p.search(ctx, log, timestamp)
	}

	switch {
	case err != nil:
		p.failed(err)
		return nothingFound, translateForClient(err)
	case !found || at.Offset >= bound:
		return nothingFound, late
	}
	return OffsetAt{Offset: at.Offset, Timestamp: at.Timestamp, LeaderEpoch: at.LeaderEpoch}, nil
}

// AwaitFlush waits, at most until ctx ends, until the high watermark has reached the present
// log end, if only a flush by this node is missing for that. So a client that asks for the
// latest offset immediately after its record was acknowledged gets the same answer as from
// Kafka.
func (p *Partition) AwaitFlush(ctx context.Context) {
	r, log := p.role.Load(), p.log.Load()
	if !r.leads || r.hasPeers || log == nil {
		return
	}
	if end := log.End(); p.hw.Load() < end {
		_ = p.Wait(ctx, end, r.epoch) // after a timeout the present high watermark is the answer
	}
}

// EpochEnd finds the largest leader epoch at or below epoch and where it ends. It waits for the store until ctx ends.
func (p *Partition) EpochEnd(ctx context.Context, epoch, currentEpoch int32) (EpochEnd, error) {
	log, _, err := p.readable(currentEpoch, true)
	if err != nil {
		return EpochEnd{-1, -1}, err
	}
	if pointer := p.Tiered(); pointer != nil && endsBelowLocal(log, pointer, epoch) {
		return p.uploadedEpochEnd(ctx, pointer, epoch)
	}
	e, end := log.EpochEnd(epoch)
	return EpochEnd{Epoch: e, End: end}, nil
}

// HighWatermarkOffset, as the offset of DeleteRecords, stands for the high
// watermark.
const HighWatermarkOffset = -1

// DeleteRecords moves the log's start up to offset and returns the low
// watermark: the smallest start among the live replicas, -1 if one has not reported its
// start yet. It does not wait for the followers; AwaitLowWatermark does.
func (p *Partition) DeleteRecords(offset int64) (low int64, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), storeWait)
	defer cancel()
	return p.DeleteRecordsWithin(ctx, offset)
}

// DeleteRecordsWithin is DeleteRecords that waits until ctx ends for the controller, which has the start of a tiered partition.
func (p *Partition) DeleteRecordsWithin(ctx context.Context, offset int64) (low int64, err error) {
	if offset, err = p.checkDeletion(offset); err != nil {
		return -1, err
	}
	if err := p.RaiseTieredStart(ctx, offset); err != nil {
		return -1, err
	}
	if low, err = p.raiseLocalStart(offset); err != nil {
		return -1, err
	}
	return low, p.RaiseTieredStart(ctx, offset) // Tiering may have been turned on in between.
}

// checkDeletion returns the offset below which DeleteRecords deletes.
func (p *Partition) checkDeletion(offset int64) (int64, error) {
	if r := p.role.Load(); !r.leads {
		return -1, r.refusal
	}
	c := p.config.Load()
	if c.Import.Active() {
		return -1, &Error{kerr.PolicyViolation, fmt.Errorf("%s is a mirror or is being restored, and follows its source", p.topic)}
	}
	if c.Protected {
		return -1, &Error{kerr.PolicyViolation, fmt.Errorf("topic %s is protected", p.topic)}
	}
	if c.Log.Compact && !c.Log.Delete {
		return -1, &Error{kerr.PolicyViolation, fmt.Errorf("records of %s-%d are compacted, not deleted", p.topic, p.index)}
	}
	hw := p.hw.Load()
	if offset == HighWatermarkOffset {
		offset = hw
	}
	if offset < 0 || offset > hw {
		return -1, &Error{kerr.OffsetOutOfRange, storage.ErrOffsetOutOfRange{Offset: offset, Start: p.LogStart(), End: hw}}
	}
	return offset, nil
}

func (p *Partition) raiseLocalStart(offset int64) (low int64, err error) {
	p.roleMu.RLock()
	defer p.roleMu.RUnlock()
	return p.raiseStartAsLeader(offset)
}

// raiseStartAsLeader returns the low watermark. roleMu is read-held.
func (p *Partition) raiseStartAsLeader(offset int64) (low int64, err error) {
	// A high watermark below the offset means that this node has followed another leader since the check.
	if !p.role.Load().leads || offset > p.hw.Load() {
		return -1, kerr.NotLeaderForPartition
	}
	if err := p.log.Load().IncrementStart(offset); err != nil {
		p.failed(err)
		return -1, translate(err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.leader == nil {
		return -1, kerr.NotLeaderForPartition
	}
	p.waiters.wakeReaders(ReadAll, 0) // The followers are told of the new start.
	return p.lowWatermarkLocked(), nil
}

// Producers are the producers with state in this replica, which may be a follower.
func (p *Partition) Producers() ([]storage.ProducerState, error) {
	for {
		log, _, err := p.readable(NoEpoch, false)
		if err != nil {
			return nil, err
		}
		ps, err := log.Producers()
		if !p.movedFrom(log, err) {
			return ps, translate(err)
		}
	}
}

// publishedEnds returns the high watermark and the bound of the same moment. The last stable offset is stored after the high
// watermark, so without the lock it could lie below an acknowledged record, or below what an earlier leader has answered.
func (p *Partition) publishedEnds(iso Isolation) (hw, bound int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.hw.Load(), p.bound(iso)
}
