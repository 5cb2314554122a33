// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"context"
	"errors"
	"fmt"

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
		case l.permitted.Load() > end: // A deposed controller has not known of the point, which is then cut again.
			return meta.Pointer{}, nil, fmt.Errorf("%s may have been compacted beyond offset %d", v.log.Name(), end)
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
