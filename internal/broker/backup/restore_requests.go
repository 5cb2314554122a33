// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/objstore"
	"gregor/internal/broker/backup/plan"
	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	tierplan "gregor/internal/broker/tier/plan"
	"gregor/internal/config/servicetopic"
	"gregor/internal/protocol/backupapi"
)

// servedByRestoreStore tells whether a broker that has only gregor.restore.url serves an operation.
func servedByRestoreStore(op backupapi.Op) bool {
	return slices.Contains([]backupapi.Op{
		backupapi.List, backupapi.Verify, backupapi.Preview, backupapi.Restore, backupapi.SkipDamaged, backupapi.Cancel,
	}, op)
}

var (
	// clusterChanges are the errors of a broker that stops, and of a controller that changes.
	clusterChanges = []error{kerr.NotController, kerr.RequestTimedOut, kerr.StaleBrokerEpoch, context.Canceled}
	// lastingErrors do not end without the operator.
	lastingErrors = []error{
		errUnusable, errNoSuchPoint, tierplan.ErrNewerFormat,
		objstore.ErrDenied, objstore.ErrNoBucket, objstore.ErrArchived, objstore.ErrEncryptionKey, objstore.ErrUnsupported,
	}
)

// passes tells whether the client should repeat its request. A verification that is under way also outlasts a failure of the store.
func (s *Service) passes(req *backupapi.Request, err error) bool {
	is := func(target error) bool { return errors.Is(err, target) }
	underWay := req.Op == backupapi.Verify && req.From != backupapi.Cursor{}
	return s.ctx.Err() != nil || slices.ContainsFunc(clusterChanges, is) || (underWay && !slices.ContainsFunc(lastingErrors, is))
}

func (s *Service) list(ctx context.Context, cluster string, req *backupapi.Request) (*backupapi.Status, error) {
	from, err := s.findSource(ctx, cluster, req)
	if err != nil {
		return nil, err
	}
	if (req.Cluster == "" && req.Store == "") || s.isOwn(from, cluster) {
		return s.statusWithMissing(req)
	}

	numbers, err := s.candidates(ctx, from, cluster)
	if err != nil {
		return nil, err
	}
	points, err := describeStored(ctx, from, cluster, numbers)
	return &backupapi.Status{Cluster: cluster, Points: points}, err
}

func (s *Service) statusWithMissing(req *backupapi.Request) (*backupapi.Status, error) {
	status := s.Status(req.After)
	if r := status.Restore; r == nil || r.ID != req.ID || r.State != backupapi.Done {
		return status, nil
	}

	img := s.cfg.Image()
	if img.Restore().ID != req.ID {
		return nil, errors.New("another restore has begun")
	}
	status.Restore.Missing = plan.Missing(img)
	return status, nil
}

func (s *Service) verifyChosen(ctx context.Context, cluster string, req *backupapi.Request) (*backupapi.Verified, error) {
	from, err := s.findSource(ctx, cluster, req)
	if err != nil {
		return nil, err
	}
	point, err := s.choose(ctx, from, cluster, req.Point)
	if err != nil {
		return nil, err
	}
	return s.verify(ctx, from.Store, point, req)
}

func (s *Service) startRestore(ctx context.Context, cluster string, req *backupapi.Request) (*backupapi.Plan, error) {
	if last := s.cfg.Image().Restore(); req.Op == backupapi.Restore && last.State != meta.NoRestore && last.ID == req.ID {
		return nil, nil // The request is a repetition.
	}
	if req.Cluster == "" && (req.Selection.All || req.Selection.WithoutPoint) {
		return nil, s.whichCluster(ctx, req.Selection)
	}
	from, err := s.findSource(ctx, cluster, req)
	if err != nil {
		return nil, err
	}
	restore := s.newRestore(from, cluster, req)

	point, notes, err := s.pointToRestore(ctx, from, cluster, req)
	if err != nil {
		return nil, err
	}
	planned, topics, err := plan.Restore(point, req.Selection, s.target())
	if err != nil {
		return nil, withNotes(err, notes)
	}
	planned.Store = from.name
	planned.Notes = slices.Concat([]string{"The restore reads " + from.URL(tierplan.ClusterDir(cluster))}, planned.Notes, notes)

	restore.Point = point.Summary.Number
	start := &metaplan.RestoreStart{
		Restore: restore, Topics: topics, NextProducerID: point.NextProducerID, HasACLs: planned.ACLs > 0,
		ValidateOnly: req.Op == backupapi.Preview,
	}
	if restore.WithoutPoint {
		start.Recovered = point.Encode()
	}
	return planned, s.cfg.Change(ctx, metaplan.BackupChange{Start: start})
}

// newRestore returns the record of a restore without its point.
func (s *Service) newRestore(from source, cluster string, req *backupapi.Request) meta.Restore {
	selection := req.Selection
	restore := meta.Restore{
		ID: req.ID, Cluster: cluster, Began: s.cfg.Now().UnixMilli(), Groups: selection.All || selection.Groups, Access: selection.All,
		SkipDamaged: selection.SkipDamaged, WithoutPoint: selection.WithoutPoint,
	}
	if from.name != backupapi.BackupStore {
		restore.Store = from.name
	}
	return restore
}

func (s *Service) pointToRestore(ctx context.Context, from source, cluster string, req *backupapi.Request) (*plan.Point, []string, error) {
	if req.Selection.WithoutPoint {
		return s.recoverPoint(ctx, from, cluster, req.Selection)
	}

	point, err := s.choose(ctx, from, cluster, req.Point)
	if err != nil || req.Op != backupapi.Preview {
		return point, nil, err
	}
	return point, s.alternatives(ctx, from, point, req.Selection), nil
}

func (s *Service) target() plan.Target {
	b := s.cfg.Broker()
	return plan.Target{
		Image: s.cfg.Image(), Now: s.cfg.Now(), AuditTopic: s.cfg.AuditTopic, Defaults: b.AllTopicDefaults(),
		Services: servicetopic.Of(b, s.cfg.AuditTopic),
		Retention: func(topic string, settings map[string]string) int64 {
			if t := b.Topic(topic, settings); t.Delete {
				return t.RetentionMs
			}
			return -1
		},
	}
}

// whichCluster asks for the id of the cluster to restore.
func (s *Service) whichCluster(ctx context.Context, selection backupapi.Selection) error {
	if err := s.checkOwnID(ctx); err != nil {
		return err
	}
	if selection.WithoutPoint {
		return s.whatElse(ctx, "--without-point needs --cluster", "The store")
	}
	return s.whatElse(ctx, "--all needs --cluster", "The store")
}
