// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"context"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/tier/plan"
)

// Prune deletes files that no backup point needs, unless the partition needs them. Only its leader can tell, because an object
// exists before a manifest names it.
func (s *Service) Prune(ctx context.Context, id meta.PartitionID, epoch int32, unneeded plan.Unneeded) error {
	l, err := s.leadingIn(id, epoch)
	if err != nil {
		return err
	}
	ctx, release, err := l.takeTurn(ctx)
	if err != nil {
		return err
	}
	defer release()

	v, err := s.settledView(ctx, l)
	if err != nil {
		return err
	}
	if err := s.compare(ctx, l, v); err != nil {
		return err
	}
	pending, err := s.pendingObjects(ctx, l, v.pointer)
	if err != nil {
		return err
	}

	img, err := s.CurrentImage(ctx)
	if err != nil {
		return err
	}
	if now, _ := img.Pointer(id.Topic, id.Index); now.Manifest != v.pointer.Manifest {
		return errPointerChanged
	}

	manifests, data := plan.Prunable(unneeded, l.dir, v.manifest, l.epoch, pending)
	if err := s.deleteAll(ctx, l.partition.Topic(), manifests); err != nil {
		return err
	}
	return s.deleteAll(ctx, l.partition.Topic(), data)
}

// pendingObjects returns those whose commit is to be repeated, or may still arrive at the controller. The caller has the turn.
func (s *Service) pendingObjects(ctx context.Context, l *ledPartition, p meta.Pointer) (names []meta.ObjectName, _ error) {
	later, err := s.laterManifests(ctx, l, p)
	if err != nil {
		return nil, err
	}
	if err := plan.CheckLater(p, later); err != nil {
		return nil, err
	}

	for _, name := range later {
		m, err := LoadManifest(ctx, s.store, l.dir, name)
		if err != nil {
			return nil, err
		}
		names = append(names, m.Names()...)
	}
	for _, e := range l.uploaded.Entries {
		names = append(names, e.Name)
	}
	return names, nil
}

// CurrentImage returns metadata that has all that was committed before the call.
func (s *Service) CurrentImage(ctx context.Context) (*meta.Image, error) {
	if err := s.cfg.Controller.CatchUp(ctx); err != nil {
		return nil, err
	}
	return s.cfg.Image(), nil
}
