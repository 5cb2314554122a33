// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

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
	if s == nil {
		err := errors.New("the broker has no store. Set gregor.tier.url on all brokers")
		return backupapi.Response{Driver: -1, Error: err.Error()}, err
	}
	resp := backupapi.Response{Driver: plan.Driver(s.cfg.Image())}
	err := s.serve(ctx, req, &resp)
	if err != nil {
		resp.Error = errorText(err)
		resp.Retry = errors.Is(err, kerr.NotController) || errors.Is(err, kerr.RequestTimedOut) || errors.Is(err, kerr.StaleBrokerEpoch)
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
		resp.Status, err = s.list(ctx, cluster, req.After)
	case backupapi.Verify:
		var point *plan.Point
		if point, err = s.choose(ctx, cluster, req.Point); err == nil {
			resp.Verified, err = s.verify(ctx, s.pointStore(), point, req)
		}
	case backupapi.Take:
		resp.Status, err = s.requestPoint()
	case backupapi.Delete:
		err = s.deletePoints(ctx, cluster, req)
	case backupapi.ReplaceStore, backupapi.PreviewReplacement:
		resp.Replaced, err = s.replaceLostStore(ctx, req.Op == backupapi.PreviewReplacement)
	case backupapi.Preview, backupapi.Restore:
		resp.Plan, err = s.startRestore(ctx, cluster, req)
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

func (s *Service) list(ctx context.Context, cluster string, after int64) (*backupapi.Status, error) {
	if cluster == s.cfg.Image().ClusterID() {
		return s.Status(after), nil
	}
	numbers, err := pointNumbers(ctx, s.pointStore(), cluster)
	if err != nil {
		return nil, err
	}
	if len(numbers) == 0 {
		return nil, s.noPoints(ctx, cluster)
	}
	points, err := describeStored(ctx, s.pointStore(), cluster, numbers)
	return &backupapi.Status{Cluster: cluster, Points: points}, err
}

// noPoints explains that a cluster has no points, with the clusters that have some.
func (s *Service) noPoints(ctx context.Context, cluster string) error {
	others, err := clustersIn(ctx, s.pointStore())
	if err != nil {
		return err
	}
	if img := s.cfg.Image(); cluster == img.ClusterID() && img.LastPoint() == 0 && slices.Contains(others, cluster) {
		return sameIDError(cluster)
	}
	others = slices.DeleteFunc(others, func(id string) bool { return id == cluster })
	store := s.pointStore().URL("")
	if len(others) == 0 {
		return fmt.Errorf("%s has no points of cluster %s or of another one. Check gregor.tier.url and gregor.backup.enable", store, cluster)
	}
	return fmt.Errorf("%s has no points of cluster %s. It has points of: %s. Name one with --cluster", store, cluster, strings.Join(others, ", "))
}

// choose loads a point; number 0 is the newest complete one.
func (s *Service) choose(ctx context.Context, cluster string, number int64) (*plan.Point, error) {
	numbers, err := s.candidates(ctx, cluster)
	switch {
	case err != nil:
		return nil, err
	case len(numbers) == 0:
		return nil, s.noPoints(ctx, cluster)
	case number != 0 && !slices.Contains(numbers, number):
		return nil, fmt.Errorf("cluster %s has no point %d (see gregor backup list)", cluster, number)
	case number != 0:
		return s.loadOrAdvise(ctx, cluster, number)
	}
	for _, number := range slices.Backward(numbers) {
		// A damaged point is not passed over, because the operator would get older records without noticing.
		point, err := s.loadOrAdvise(ctx, cluster, number)
		if err != nil || point.Summary.State == meta.PointComplete {
			return point, err
		}
	}
	return nil, fmt.Errorf("cluster %s has only partial points. Choose one with --point (see gregor backup list)", cluster)
}

// candidates returns the numbers of a cluster's finished points, oldest first.
func (s *Service) candidates(ctx context.Context, cluster string) (numbers []int64, err error) {
	if cluster != s.cfg.Image().ClusterID() {
		return pointNumbers(ctx, s.pointStore(), cluster)
	}
	for _, p := range s.Status(0).Points {
		numbers = append(numbers, p.Number)
	}
	return numbers, nil
}

func (s *Service) loadOrAdvise(ctx context.Context, cluster string, number int64) (*plan.Point, error) {
	point, err := loadPoint(ctx, s.pointStore(), cluster, number)
	if errors.Is(err, errUnusable) {
		return nil, fmt.Errorf("%w. Choose another point with --point (see gregor backup list)", err)
	}
	return point, err
}

func (s *Service) startRestore(ctx context.Context, cluster string, req *backupapi.Request) (*backupapi.Plan, error) {
	img, b := s.cfg.Image(), s.cfg.Broker()
	if last := img.Restore(); req.Op == backupapi.Restore && last.State != meta.NoRestore && last.ID == req.ID {
		return nil, nil // The request is a repetition.
	}
	if req.Selection.All && req.Cluster == "" {
		return nil, s.whichCluster(ctx)
	}
	point, err := s.choose(ctx, cluster, req.Point)
	if err != nil {
		return nil, err
	}
	planned, topics, err := plan.Restore(point, req.Selection, plan.Target{
		Image: img, Now: s.cfg.Now(), AuditTopic: s.cfg.AuditTopic,
		Retention: func(topic string, settings map[string]string) int64 {
			if t := b.Topic(topic, settings); t.Delete {
				return t.RetentionMs
			}
			return -1
		},
	})
	if err != nil {
		return nil, err
	}
	start := &metaplan.RestoreStart{
		Restore: meta.Restore{
			ID: req.ID, Cluster: cluster, Point: point.Summary.Number, Began: s.cfg.Now().UnixMilli(),
			Groups: req.Selection.All || req.Selection.Groups, Access: req.Selection.All,
		},
		Topics: topics, NextProducerID: point.NextProducerID, HasACLs: planned.ACLs > 0, ValidateOnly: req.Op == backupapi.Preview,
	}
	return planned, s.cfg.Change(ctx, metaplan.BackupChange{Start: start})
}

// whichCluster asks for the id of the cluster to restore, which the operator may have lost with it.
func (s *Service) whichCluster(ctx context.Context) error {
	ids, err := clustersIn(ctx, s.pointStore())
	if err != nil {
		return err
	}
	img := s.cfg.Image()
	if img.LastPoint() == 0 && slices.Contains(ids, img.ClusterID()) {
		return sameIDError(img.ClusterID())
	}
	ids = slices.DeleteFunc(ids, func(id string) bool { return id == img.ClusterID() })
	if len(ids) == 0 {
		return fmt.Errorf("%s has no points of another cluster. Check gregor.tier.url", s.pointStore().URL(""))
	}
	return fmt.Errorf("--all needs --cluster. The store has points of: %s", strings.Join(ids, ", "))
}
