// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"context"
	"fmt"
	"math"
	"slices"

	"gregor/internal/base/wait"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/tier/plan"
	"gregor/internal/diagnose/activity"
	"gregor/internal/protocol/batch"
)

// One request verifies this many objects, or reads objects up to this many bytes and at least one.
const (
	verifyObjects = 200
	verifyBytes   = 256 << 20
	verifyWidth   = 4
)

// verify checks the next objects of a partition.
func (s *Service) verify(ctx context.Context, l *ledPartition, req activity.TierRequest) (result activity.TierVerified, err error) {
	err = untilNoConflict(func() error {
		result, err = s.verifySome(ctx, l, req)
		return err
	})
	return result, err
}

func (s *Service) verifySome(ctx context.Context, l *ledPartition, req activity.TierRequest) (result activity.TierVerified, _ error) {
	v, err := s.view(l)
	if err != nil {
		return result, err
	}

	u := replica.Uploaded{PartitionID: l.id, Pointer: v.pointer}
	m, err := LoadManifest(ctx, s.store, l.dir, v.pointer.Manifest) // A cache would hide damage.
	s.noteVerified(storedObject{PartitionID: l.id, name: v.pointer.Manifest}, err)
	if err != nil {
		err = s.noteFault(ctx, u, nil, v.pointer.Start, err, &result)
		return result, err
	}

	if req.From == 0 {
		later, err := s.laterManifests(ctx, l, v.pointer)
		if err != nil {
			return result, err
		}
		if now, _ := s.cfg.Image().Pointer(l.id.Topic, l.id.Index); now.Manifest != v.pointer.Manifest {
			return result, errPointerChanged
		}
		if err := plan.CheckGap(v.pointer, v.local.Start); err != nil {
			result.Faults = append(result.Faults, adviseOnGap(l, v, adviseOnMismatch(l, err)).Error())
		} else if err := plan.CheckLater(v.pointer, later); err != nil {
			result.Faults = append(result.Faults, adviseOnMismatch(l, err).Error())
		}
	}

	entries, pieces := m.Covering(v.pointer, math.MaxInt64)
	objects := plan.Above(slices.Concat(entries, pieces), req.From)
	for _, e := range objects {
		result.More = result.Objects == verifyObjects || (req.Read && result.Bytes >= verifyBytes)
		if result.More {
			break
		}
		result.Objects++
		result.Bytes += e.DataBytes
		result.Next = e.Next
	}

	errs := make([]error, result.Objects)
	_ = wait.InParallel(len(errs), verifyWidth, func(i int) error { // The errors are in errs.
		errs[i] = s.verifyObject(ctx, l.dir, objects[i], req.Read)
		return nil
	})
	for i, err := range errs {
		s.noteVerified(dataObject(l.id, objects[i]), err)
		if err := s.noteFault(ctx, u, m, max(objects[i].First, v.pointer.Start), err, &result); err != nil {
			return result, err
		}
	}
	return result, nil
}

func (s *Service) verifyObject(ctx context.Context, dir plan.Dir, e plan.Entry, read bool) error {
	if !read {
		return CheckObject(ctx, s.store, dir, e)
	}
	return ReadObject(ctx, s.store, dir, e, e.First, func(v batch.View) error {
		if err := v.CheckCRC(); err != nil {
			return inObject(s.store, dir.Data(e.Name), fmt.Errorf("%w: offset %d: %w", plan.ErrDamaged, v.BaseOffset(), err))
		}
		return s.downloadRate.wait(ctx, int64(len(v)))
	})
}

// noteVerified leaves out errors that may be the request's own, such as its cancellation.
func (s *Service) noteVerified(o storedObject, err error) {
	if err == nil || isRefusal(err) {
		s.noteRead(o, err)
	}
}

// noteFault adds damage and refusals to a result, and returns any other error.
func (s *Service) noteFault(
	ctx context.Context, u replica.Uploaded, m *plan.Manifest, offset int64, err error, result *activity.TierVerified,
) error {
	if isRefusal(err) {
		result.Faults = append(result.Faults, fmt.Sprintf("from offset %d on: %v", offset, withAdvice(err)))
		return nil
	}
	if err != nil && !IsDamage(err) {
		return withAdvice(err)
	}
	if err != nil {
		if err = s.confirmDamage(ctx, u, err); !IsDamage(err) {
			return err
		}
		result.Faults = append(result.Faults, fmt.Sprintf("from offset %d on: %v", offset, err))
	}
	if u.Pointer.Mode == meta.ModeTiered && offset < u.Pointer.End {
		s.reader.noteDamage(u, offset, m, err)
	}
	return nil
}
