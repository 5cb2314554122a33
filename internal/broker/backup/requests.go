// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"cmp"
	"context"
	"errors"
	"time"

	"gregor/internal/broker/backup/plan"
	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/protocol/backupapi"
)

// Serve answers the request of a command or the console, whose rights the caller has checked. s is nil on a broker
// without a store. The error is that of the response, for the audit log.
func (s *Service) Serve(ctx context.Context, req *backupapi.Request) (backupapi.Response, error) {
	if s == nil && req.Op == backupapi.List && req.Cluster == "" {
		return backupapi.Response{Driver: -1, Status: &backupapi.Status{Points: []backupapi.Point{}}}, nil
	}
	if s == nil || (s.cfg.Tier == nil && !servedByRestoreStore(req.Op)) {
		err := errors.New("the broker has no store. Set gregor.tier.url on all brokers, or gregor.restore.url only to restore")
		return backupapi.Response{Driver: -1, Error: err.Error()}, err
	}
	resp := backupapi.Response{Driver: plan.Driver(s.cfg.Image())}
	err := s.serve(ctx, req, &resp)
	if err != nil {
		resp.Error = errorText(err)
		resp.Retry = s.passes(req, err)
	}
	if errors.Is(err, errObjectsStay) {
		return resp, nil // The operator is told, but the deletion has happened.
	}
	return resp, err
}

func (s *Service) serve(ctx context.Context, req *backupapi.Request, resp *backupapi.Response) (err error) {
	cluster := cmp.Or(req.Cluster, s.cfg.Image().ClusterID())
	if err := plan.CheckCluster(cluster); err != nil {
		return err
	}
	switch req.Op {
	case backupapi.List:
		resp.Status, err = s.list(ctx, cluster, req)
	case backupapi.Verify:
		resp.Verified, err = s.verifyChosen(ctx, cluster, req)
	case backupapi.Take:
		resp.Status, err = s.requestPoint()
	case backupapi.Delete:
		err = s.deletePoints(ctx, cluster, req)
	case backupapi.ReplaceStore, backupapi.PreviewReplacement:
		resp.Replaced, err = s.replaceLostStore(ctx, req.Op == backupapi.PreviewReplacement)
	case backupapi.Preview, backupapi.Restore:
		resp.Plan, err = s.startRestore(ctx, cluster, req)
	case backupapi.SkipDamaged:
		err = s.cfg.Change(ctx, metaplan.BackupChange{Skip: &metaplan.RestoreSkip{ID: req.ID}})
	case backupapi.Cancel:
		err = s.cfg.Change(ctx, metaplan.BackupChange{End: &metaplan.RestoreEnd{ID: req.ID, Cancel: true}})
	}
	return err
}

func describeRestore(r meta.Restore, driven backupapi.RestoreStatus) *backupapi.RestoreStatus {
	status := &backupapi.RestoreStatus{ID: r.ID, Cluster: r.Cluster, Point: r.Point, Began: time.UnixMilli(r.Began).UTC()}
	switch r.State {
	case meta.RestoreDone:
		status.State = backupapi.Done
	case meta.RestoreCancelled:
		status.State = backupapi.Cancelled
	default:
		status.State = backupapi.Running
		if driven.ID == r.ID {
			status.Progress, status.Obstacle, status.Stuck = driven.Progress, driven.Obstacle, driven.Stuck
		}
	}
	return status
}
