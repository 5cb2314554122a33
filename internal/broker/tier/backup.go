// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/wait"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/tier/plan"
)

// UploadUpTo uploads what the store lacks of a partition below end, for a backup point. end is a batch boundary at or below the
// high watermark. It returns a committed pointer with its manifest, which cover the offsets from the pointer's start up to end.
func (s *Service) UploadUpTo(ctx context.Context, topic meta.UUID, index, epoch int32, end int64) (meta.Pointer, *plan.Manifest, error) {
	l, err := s.leadingIn(meta.PartitionID{Topic: topic, Index: index}, epoch)
	if err != nil {
		return meta.Pointer{}, nil, err
	}
	ctx, release, err := l.takeTurn(ctx)
	if err != nil {
		return meta.Pointer{}, nil, err
	}
	defer release()
	for {
		v, err := s.settledView(ctx, l)
		if err != nil {
			return meta.Pointer{}, nil, err
		}
		missing := plan.Pieces(v.policy, v.pointer, v.manifest, v.local, end)
		switch {
		case !v.policy.Backup || end > v.local.End:
			return meta.Pointer{}, nil, fmt.Errorf("%s is not backed up by this broker, or ends below offset %d", v.log.Name(), end)
		case len(missing) == 0 && !plan.PiecesWrong(v.policy, v.manifest, v.local):
			return v.pointer, v.manifest, nil
		}
		uploaded, err := s.uploadDue(ctx, l, v)
		if err == nil && !uploaded {
			err = s.uploadPieces(ctx, l, v, plan.MergePieces(v.policy, v.pointer, v.manifest, v.local, missing))
		}
		// Retention may have deleted what was to be uploaded, which the next view shows.
		if _, outside := errors.AsType[storage.ErrOffsetOutOfRange](err); err != nil && !outside && !errors.Is(err, plan.ErrGap) {
			return meta.Pointer{}, nil, err
		}
		if err := ctx.Err(); err != nil {
			return meta.Pointer{}, nil, err
		}
	}
}

func (s *Service) uploadPieces(ctx context.Context, l *ledPartition, v *view, ranges []plan.Range) error {
	if err := s.compare(ctx, l, v); err != nil {
		return err
	}
	pieces, err := s.uploadRanges(ctx, l, v.log, ranges)
	if err != nil {
		s.discard(ctx, l, pieces...)
		return err
	}
	return s.commitManifest(ctx, l, plan.Change{Pieces: pieces, Epochs: v.local.Epochs})
}

// CopyEntries restores entries of a tiered partition, whose log start offset was start, by copies within the store. It skips
// those that the partition has. It returns when the leader's log continues after them.
func (s *Service) CopyEntries(
	ctx context.Context, topic meta.UUID, index, epoch int32, from plan.Dir, source *plan.Manifest, start int64, entries []plan.Entry,
) error {
	l, err := s.leadingIn(meta.PartitionID{Topic: topic, Index: index}, epoch)
	if err != nil {
		return err
	}
	ctx, release, err := l.takeTurn(ctx)
	if err != nil {
		return err
	}
	defer release()
	if err := s.RaiseStart(ctx, l.partition, start); err != nil {
		return err
	}
	if err := s.awaitLeading(ctx, l); err != nil {
		return err
	}
	v, err := s.settledView(ctx, l)
	if err != nil {
		return err
	}
	if v.pointer.Mode != meta.ModeTiered {
		return fmt.Errorf("topic %s is not tiered", l.partition.Topic())
	}
	copies := slices.Clone(plan.Above(entries, v.pointer.End))
	if len(copies) == 0 {
		return nil
	}
	if err := s.compare(ctx, l, v); err != nil {
		return err
	}
	err = inParallel(len(copies), s.settings().Uploads, func(i int) error {
		e, original := &copies[i], from.Data(copies[i].Name)
		e.Name = meta.ObjectName{Number: e.First, Epoch: l.epoch, Nonce: newNonce()}
		if err := s.uploads.do(ctx, func() error { return s.store.Copy(ctx, original, l.dir.Data(e.Name)) }); err != nil {
			return err
		}
		return CheckObject(ctx, s.store, l.dir, *e)
	})
	if err != nil {
		return err
	}
	if err := s.commitManifest(ctx, l, plan.Change{Entries: copies, Epochs: source.Epochs}); err != nil {
		return err
	}
	return s.awaitLeading(ctx, l)
}

// awaitLeading waits while the leader's log is emptied to continue at the uploaded end.
func (s *Service) awaitLeading(ctx context.Context, l *ledPartition) error {
	for !l.leads() {
		if epoch, _ := l.partition.LeaderEpoch(); epoch != l.epoch {
			return kerr.NotLeaderForPartition
		}
		if err := wait.Sleep(ctx, 2*time.Millisecond); err != nil {
			return err
		}
	}
	return s.ctx.Err()
}
