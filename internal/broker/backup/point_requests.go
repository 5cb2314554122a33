// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/wait"
	"gregor/internal/broker/backup/plan"
	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	tierplan "gregor/internal/broker/tier/plan"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/backupapi"
)

var errObjectsStay = errors.New("the points are removed, but their objects stay until the store works again")

// Status describes this cluster, with its points after a number. It sends no request.
func (s *Service) Status(after int64) *backupapi.Status {
	// The driver notes the end of a point after the metadata have it, so this order never misses both.
	driver := s.driverStatus()
	img, b := s.cfg.Image(), s.cfg.Broker()
	status := &backupapi.Status{
		Cluster: img.ClusterID(), Enabled: b.Tier.Backup, IntervalMs: b.Backup.Interval.Milliseconds(),
		RetentionMs: b.Backup.Retention.Milliseconds(), Points: []backupapi.Point{}, Begun: img.LastPoint(),
		Requested: driver.requested, Taking: driver.taking, Failures: driver.failures, Failure: driver.failure, Upkeep: driver.upkeep,
	}
	status.Upkeep.Failure = cmp.Or(driver.upkeep.Failure, driver.readFailure)

	for p := range img.Points() {
		if p.Number > after && p.State.Finished() {
			status.Points = append(status.Points, plan.Header{Cluster: img.ClusterID(), Summary: p}.Describe())
		}
	}
	if s.cfg.OwnStore == nil && s.cfg.Tier != nil && s.cfg.Tier.HasWrongStore() {
		for i := range status.Points {
			status.Points[i].State, status.Points[i].Problem = backupapi.Unreadable, "its store is lost, or not the one that this broker has"
		}
	}

	if r := img.Restore(); r.State != meta.NoRestore {
		status.Restore = describeRestore(r, driver.restore)
	}
	return status
}

func (s *Service) requestPoint() (*backupapi.Status, error) {
	if !s.cfg.Broker().Tier.Backup {
		return nil, errors.New("backups are off. Set gregor.backup.enable=true on all brokers")
	}
	if !s.drives(s.cfg.Image()) {
		return nil, apierror.New(kerr.NotController, "Another broker takes the points.")
	}
	before := s.Status(s.cfg.Image().LastPoint())
	s.note(func(d *driverStatus) { d.requested = true })
	wait.Wake(s.pointWanted)
	return before, nil
}

func (s *Service) deletePoints(ctx context.Context, cluster string, req *backupapi.Request) error {
	img := s.cfg.Image()
	if cluster != img.ClusterID() {
		return errors.New("a cluster deletes only its own points")
	}
	for _, number := range req.Points {
		if number < 1 || number > img.LastPoint() {
			return fmt.Errorf("there is no point %d (see gregor backup list)", number)
		}
	}

	removal := &metaplan.PointRemoval{Numbers: req.Points, KeepIntact: req.KeepComplete}
	if err := s.cfg.Change(ctx, metaplan.BackupChange{Remove: removal}); err != nil {
		return err
	}
	err := s.sweep(ctx)
	if err != nil && !errors.Is(err, errObjectsStay) {
		return fmt.Errorf("%w: %w", errObjectsStay, err)
	}
	return err
}

// replaceLostStore lets uploads and points begin anew in the store that this broker has.
func (s *Service) replaceLostStore(ctx context.Context, dryRun bool) (*backupapi.Replaced, error) {
	img := s.cfg.Image()
	result := &backupapi.Replaced{Store: s.cfg.Tier.Store().URL(""), Adopted: !dryRun}
	err := s.cfg.Tier.CheckStore(ctx)
	if err == nil { // Nothing is lost, or the request is a repetition.
		result.KeptPoints = len(s.Status(0).Points)
		return result, nil
	}
	if !s.cfg.Tier.HasWrongStore() {
		return nil, err
	}
	if err := s.checkReplaceable(ctx, img); err != nil {
		return nil, err
	}

	lost := &metaplan.LostStore{Old: img.StoreID()}
	if lost.Surviving, err = pointNumbers(ctx, s.backupStore(), img.ClusterID()); err != nil {
		return nil, err
	}
	for p := range img.Points() {
		if slices.Contains(lost.Surviving, p.Number) {
			result.KeptPoints++
		} else if p.State.Finished() {
			result.LostPoints++
		}
	}
	if dryRun {
		return result, nil
	}

	if lost.New, err = s.cfg.Tier.MarkStore(ctx); err != nil {
		return nil, err
	}
	if err := s.cfg.Change(ctx, metaplan.BackupChange{LostStore: lost}); err != nil {
		return nil, err
	}
	s.cfg.Log.Warn("a lost store is replaced", "store", result.Store, "lost_points", result.LostPoints)
	return result, s.cfg.Tier.CheckStore(ctx)
}

// checkReplaceable refuses a store that has lost its id but not its points, whose objects would be deleted as abandoned.
func (s *Service) checkReplaceable(ctx context.Context, img *meta.Image) error {
	store := s.cfg.Tier.Store()
	stored, err := pointNumbers(ctx, store, img.ClusterID())
	if err != nil {
		return err
	}
	if len(stored) > 0 {
		return fmt.Errorf("the store is not empty: it has points of this cluster. If it is the cluster's store or a whole copy, "+
			"create the object %s with any content. Otherwise name an empty store in gregor.tier.url",
			store.URL(tierplan.StoreKey(img.ClusterID(), img.StoreID())))
	}
	return metaplan.CheckStoreDispensable(img)
}
