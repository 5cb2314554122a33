// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"context"
	"errors"
	"time"

	"gregor/internal/base/objstore"
	"gregor/internal/broker/backup/plan"
	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/txn"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/tier"
	tierplan "gregor/internal/broker/tier/plan"
)

// What the leaders of partitions do for a point.

func (s *Service) readStart(ctx context.Context, call *plan.Call, t plan.Task, p *replica.Partition) (plan.Result, error) {
	// Records that were acknowledged with acks=1 may be above the high watermark. They are awaited before commits are held.
	p.AwaitFlush(ctx)
	s.deletions.pause(t.Key, call.ID)
	return plan.Result{Partition: plan.Partition{Start: p.LogStart()}}, nil
}

func (s *Service) holdCommits(ctx context.Context, call *plan.Call, t plan.Task, _ *replica.Partition) (plan.Result, error) {
	reply, err := s.cfg.Txns.Write(ctx, t.Index, func(shard *txn.Shard, now time.Time, to coord.Ticket) coord.Result {
		return shard.Hold(now, to, call.ID)
	})
	if err == nil && !reply.(txn.Held).Marked {
		err = errors.New("a committed transaction still lacks markers")
	}
	return plan.Result{}, err
}

func (s *Service) releaseCommits(ctx context.Context, call *plan.Call, t plan.Task, _ *replica.Partition) (plan.Result, error) {
	_, err := s.cfg.Txns.Write(ctx, t.Index, func(shard *txn.Shard, _ time.Time, to coord.Ticket) coord.Result {
		return shard.Release(to, call.ID)
	})
	return plan.Result{}, err
}

// readEnd asks as ListOffsets does, so a new leader answers only when its high watermark has reached its epoch.
func readEnd(_ context.Context, _ *plan.Call, t plan.Task, p *replica.Partition) (plan.Result, error) {
	stable, err := p.OffsetAt(replica.Latest, replica.ReadCommitted, t.Epoch, true)
	if err != nil {
		return plan.Result{}, err
	}
	end, err := p.OffsetAt(replica.Latest, replica.ReadUncommitted, t.Epoch, true)
	if err != nil {
		return plan.Result{}, err
	}
	return plan.Result{Partition: plan.Partition{Stable: min(stable.Offset, end.Offset), End: end.Offset}}, nil
}

func (s *Service) upload(ctx context.Context, call *plan.Call, t plan.Task, p *replica.Partition) (plan.Result, error) {
	s.suspect(ctx, s.cfg.Tier.TakeDamaged()...)

	part := t.Partition
	pointer, manifest, err := s.cfg.Tier.UploadUpTo(ctx, t.Topic, t.Index, t.Epoch, part.End)
	start := min(max(p.LogStart(), pointer.Start, part.Start), part.End)
	intact := s.deletions.resume(t.Key, call.ID)
	if err != nil {
		return plan.Result{}, err
	}
	// Retention may have raised the start too, but no application counts on what that deletes.
	if start > part.Start && !intact {
		return plan.Result{}, errors.New("records were deleted before they were uploaded")
	}
	part.Start, part.Pointer = start, pointer
	return plan.Result{Partition: measured(part, manifest)}, nil
}

// objectsOf returns the objects that have the records of a partition in a point. The first entries are segments,
// and the rest pieces.
func objectsOf(p plan.Partition, m *tierplan.Manifest) (objects []tierplan.Entry, entries int) {
	segments, pieces := m.Covering(p.Pointer, p.End)
	for i, o := range append(segments[:len(segments):len(segments)], pieces...) {
		if o.Next <= p.Start || p.Start == p.End {
			continue
		}
		objects = append(objects, o)
		if i < len(segments) {
			entries++
		}
	}
	return objects, entries
}

// manifestOf reads the manifest of a partition in a point. One without records needs none, and the store may not keep it.
func manifestOf(ctx context.Context, store objstore.Store, dir tierplan.Dir, p plan.Partition) (*tierplan.Manifest, error) {
	if p.Start == p.End {
		return &tierplan.Manifest{}, nil
	}
	return tier.LoadManifest(ctx, store, dir, p.Pointer.Manifest)
}

// measured returns p with its size and age.
func measured(p plan.Partition, m *tierplan.Manifest) plan.Partition {
	p.Bytes, p.Oldest = 0, -1
	objects, _ := objectsOf(p, m)
	for _, o := range objects {
		p.Bytes += o.DataBytes
	}
	if len(objects) > 0 {
		p.Oldest = objects[0].MaxTimestamp
	}
	return p
}
