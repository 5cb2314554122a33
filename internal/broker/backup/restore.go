// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"context"
	"errors"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/broker/backup/plan"
	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/protocol/backupapi"
	"gregor/internal/protocol/internaltopic"
	"gregor/internal/protocol/wire/peer"
)

// roundBackoff paces the rounds of a restore in which nothing gets further.
var roundBackoff = wait.Backoff{First: 5 * time.Millisecond, Longest: time.Second}

// driveRestore drives the running restore, until that has ended or another broker is the driver.
func (s *Service) driveRestore(ctx context.Context, peers *peer.Pool) {
	restore := s.cfg.Image().Restore()
	goesOn := func() bool {
		img := s.cfg.Image()
		return restore.State == meta.RestoreRunning && img.Restore() == restore && s.drives(img)
	}
	var restoring *plan.Restoring
	var last backupapi.RestoreStatus
	for idle := 0; goesOn(); idle++ {
		status := backupapi.RestoreStatus{ID: restore.ID}
		var err error
		if restoring == nil {
			restoring, err = s.beginDriving(ctx, restore)
		}
		if err == nil {
			err = s.round(ctx, peers, restore, restoring)
			status.Progress = restoring.Progress()
			status.Obstacle, status.Stuck = restoring.Obstacle()
		}
		if err != nil {
			status.Obstacle, status.Stuck = errorText(err), errors.Is(err, errUnusable)
		}
		if status.Stuck && status.Obstacle != last.Obstacle {
			s.cfg.Log.Error("a restore cannot go on", "cluster", restore.Cluster, "point", restore.Point, "error", status.Obstacle)
		}
		s.note(func(d *driverStatus) { d.restore = status })
		if status.Progress != last.Progress || status.Obstacle != last.Obstacle {
			last, idle = status, 0
		}
		if wait.Sleep(ctx, roundBackoff.Delay(idle)) != nil {
			return
		}
	}
}

func (s *Service) beginDriving(ctx context.Context, restore meta.Restore) (*plan.Restoring, error) {
	point, err := s.pointOf(ctx, restore)
	if err != nil {
		return nil, err
	}
	return plan.NewRestoring(restore, point), nil
}

func (s *Service) pointOf(ctx context.Context, restore meta.Restore) (*plan.Point, error) {
	if restore.WithoutPoint {
		return plan.Decode(s.cfg.Image().Recovered())
	}

	from, err := s.sourceOf(restore)
	if err != nil {
		return nil, err
	}
	return loadPoint(ctx, from, restore.Cluster, restore.Point)
}

func (s *Service) round(ctx context.Context, peers *peer.Pool, restore meta.Restore, restoring *plan.Restoring) error {
	round := restoring.Next(s.cfg.Image())
	switch {
	case round.CreateOffsetsTopic:
		s.cfg.CreateInternal(internaltopic.Offsets)
	case round.Seal != nil:
		return s.cfg.Change(ctx, metaplan.BackupChange{Seal: &metaplan.RestoreSeal{ID: restore.ID, Imported: round.Seal}})
	case round.End:
		end := &metaplan.RestoreEnd{ID: restore.ID, Access: plan.AppendRecords(nil, restoring.Access())}
		if err := s.cfg.Change(ctx, metaplan.BackupChange{End: end}); err != nil {
			return err
		}
		s.cfg.Log.Info("restore done", "cluster", restore.Cluster, "point", restore.Point)
		for _, m := range plan.Missing(s.cfg.Image()) {
			s.cfg.Log.Warn("a restored partition is incomplete",
				"topic", m.Topic, "partition", m.Partition, "first", m.First, "last", m.Last, "cause", m.Cause)
		}
		if b := s.cfg.Broker(); b.Tier.Backup && b.Backup.Interval > 0 {
			// No point has the restored topics yet.
			s.note(func(d *driverStatus) { d.requested = true })
		}
	default:
		s.send(ctx, peers, round.Calls, restoring.Record)
	}
	return nil
}
