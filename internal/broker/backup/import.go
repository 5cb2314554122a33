// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/broker/backup/plan"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/tier"
	tierplan "gregor/internal/broker/tier/plan"
	"gregor/internal/protocol/batch"
)

const (
	// importBytes is how much an import appends at once.
	importBytes = 2 << 20
	// entriesPerCommit bounds the copies of objects that a crash wastes.
	entriesPerCommit = 16
)

// partitionImport fills a partition from a point, at its leader. It continues at the log end, so it can be repeated
// after any failure.
type partitionImport struct {
	tier    *tier.Service
	to      *replica.Partition
	epoch   int32
	store   source
	from    tierplan.Dir
	want    plan.Partition
	reached func(offset int64)
	filler  replica.Filler

	buffer  []byte // the batches that are not appended yet
	next    int64  // the offset after them
	written int64  // the end of the append before the last
}

func (s *Service) importer(reached func(int64)) task {
	return func(ctx context.Context, call *plan.Call, t plan.Task, p *replica.Partition) (plan.Result, error) {
		if err := plan.CheckCluster(call.Cluster); err != nil {
			return plan.Result{}, err
		}
		restore := s.cfg.Image().Restore()
		if restore.ID != call.ID {
			return plan.Result{}, errors.New("its leader knows another restore")
		}
		from, err := s.sourceOf(restore)
		if err != nil {
			return plan.Result{Stuck: true}, err
		}

		x := &partitionImport{
			tier: s.cfg.Tier, to: p, epoch: t.Epoch, want: t.Partition, reached: reached, filler: p.SourceFiller,
			store: from, from: tierplan.Dir{Cluster: call.Cluster, Topic: t.Source, Partition: t.Index},
		}
		if restore.SkipDamaged {
			x.filler = batch.Filler // Any gap may stand for damaged records.
			err = s.salvage(ctx, restore, t.Key, x)
		} else {
			err = x.run(ctx)
		}
		stuck := tier.IsDamage(err) || errors.Is(err, errUnusable) || errors.Is(err, errTooLate)
		return plan.Result{Partition: plan.Partition{End: p.LogEnd()}, Stuck: stuck}, err
	}
}

func (x *partitionImport) run(ctx context.Context) error {
	m, err := manifestOf(ctx, x.store, x.from, x.want)
	if err != nil {
		return err
	}
	objects, entries := objectsOf(x.want, m)
	if err := checkCovered(x.want, objects); err != nil {
		return fmt.Errorf("%s: %w", x.store.URL(x.from.Manifest(x.want.Pointer.Manifest)), err)
	}
	if err := x.copyEntries(ctx, m, objects[:entries]); err != nil {
		return err
	}
	x.next = x.to.LogEnd()
	for _, o := range objects {
		if err := x.importObject(ctx, o); err != nil {
			return err
		}
	}
	return x.finish(ctx)
}

// checkCovered makes sure that no range of a partition is left out unnoticed.
func checkCovered(p plan.Partition, objects []tierplan.Entry) error {
	next := p.Start
	for _, o := range objects {
		if o.First > next {
			break
		}
		next = max(next, o.Next)
	}
	if next < p.End {
		return fmt.Errorf("%w: it has no object with offset %d", tierplan.ErrDamaged, next)
	}
	return nil
}

// copyEntries copies the segments of a tiered topic from store to store. Only those below the last stable offset qualify:
// the others have transactions that were open at the point, and that the import has to abort.
func (x *partitionImport) copyEntries(ctx context.Context, m *tierplan.Manifest, entries []tierplan.Entry) error {
	// A copy must continue the uploaded end, which records that were appended may have passed.
	if pointer := x.to.Tiered(); !x.to.Remote().Tiered || (pointer != nil && x.to.LogEnd() > max(pointer.End, x.want.Start)) {
		return nil
	}

	source := tier.Source{Store: x.store, SameStore: x.store.isTier, Dir: x.from, Manifest: m, Start: x.want.Start}
	entries = slices.DeleteFunc(slices.Clone(entries), func(e tierplan.Entry) bool {
		return e.Next > x.want.Stable || e.Next <= x.to.LogEnd()
	})
	for some := range slices.Chunk(entries, entriesPerCommit) {
		if err := x.tier.CopyEntries(ctx, x.to.ID(), x.to.Index(), x.epoch, source, some); err != nil {
			return err
		}
		x.reached(x.to.LogEnd())
	}
	return nil
}

var errEndReached = errors.New("the end of the point is reached")

func (x *partitionImport) importObject(ctx context.Context, o tierplan.Entry) error {
	from := max(x.next, x.want.Start)
	if o.Next <= from || from >= x.want.End {
		return nil
	}
	url := x.store.URL(x.from.Data(o.Name))
	err := tier.ReadObject(ctx, x.store, x.from, o, from, func(v batch.View) error {
		if v.BaseOffset() >= x.want.End {
			return errEndReached
		}
		if err := checkBatch(url, v); err != nil {
			return err
		}
		return x.add(ctx, v)
	})
	if errors.Is(err, errEndReached) {
		return nil
	}
	return err
}

// checkBatch checks a batch of the object at url.
func checkBatch(url string, v batch.View) error {
	if err := v.CheckCRC(); err != nil {
		return fmt.Errorf("%s: offset %d: %w: %w", url, v.BaseOffset(), tierplan.ErrDamaged, err)
	}
	return nil
}

func (x *partitionImport) add(ctx context.Context, v batch.View) error {
	if x.next < x.want.Start {
		if err := x.skipTo(ctx, min(v.BaseOffset(), x.want.Start)); err != nil {
			return err
		}
	}
	x.buffer = append(x.buffer, v...)
	x.next = v.NextOffset()
	if len(x.buffer) < importBytes {
		return nil
	}
	return x.flush(ctx)
}

// skipTo lets the log continue at an offset at or below the point's start.
func (x *partitionImport) skipTo(ctx context.Context, offset int64) error {
	if err := x.to.RaiseTieredStart(ctx, x.want.Start); err != nil {
		return err
	}
	if err := x.to.Wait(ctx, x.to.LogEnd(), x.epoch); err != nil {
		return err
	}
	result, err := x.to.ImportSkip(x.epoch, offset)
	result.Commit()
	return err
}

// flush appends the buffer. It waits for the append before, so that followers and the disk are at most two behind.
func (x *partitionImport) flush(ctx context.Context) error {
	var batches []batch.View
	for rest := x.buffer; len(rest) > 0; {
		v, after, err := batch.Next(rest)
		if err != nil {
			return err
		}
		batches, rest = append(batches, v), after
	}
	result, err := x.to.ImportWith(x.epoch, batches, x.filler)
	if err != nil {
		return err
	}
	result.Commit()
	x.buffer = x.buffer[:0]
	if err := x.to.Wait(ctx, x.written, x.epoch); err != nil {
		return err
	}
	x.written = result.LastOffset + 1
	x.reached(x.written)
	return nil
}

// finish brings the log's end and start to those of the point, and waits until all is committed.
func (x *partitionImport) finish(ctx context.Context) error {
	if x.next < x.want.Start {
		if err := x.skipTo(ctx, x.want.Start); err != nil {
			return err
		}
		x.next = x.want.Start
	}
	if x.next < x.want.End { // The last records were compacted away or lost, and groups may be at the end.
		x.buffer = append(x.buffer, x.filler(x.want.End-1, 1)...)
	}
	if err := x.flush(ctx); err != nil {
		return err
	}
	if err := x.to.Wait(ctx, x.written, x.epoch); err != nil {
		return err
	}
	if err := x.to.ImportStart(x.epoch, x.want.Start); err != nil {
		return err
	}
	if x.want.Start == 0 {
		return nil
	}
	_, err := x.to.AwaitLowWatermark(ctx, x.want.Start)
	return err
}
