// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/objstore"
	"gregor/internal/broker/backup/plan"
	"gregor/internal/broker/meta"
	"gregor/internal/protocol/backupapi"
)

// source is a store from which points are listed, verified and restored. A request can only choose among the stores in the
// broker's settings, so it never carries an address or credentials.
type source struct {
	objstore.Store
	name string
	// isTier tells whether this cluster's tiered topics are in the same store.
	isTier bool
}

// sources returns the broker's stores in the order in which they are searched.
func (s *Service) sources() (all []source) {
	if s.cfg.RestoreStore != nil {
		all = append(all, source{Store: s.cfg.RestoreStore, name: backupapi.RestoreStore})
	}
	if s.cfg.Tier != nil {
		all = append(all, source{Store: s.pointStore(), name: backupapi.BackupStore, isTier: s.cfg.OwnStore == nil})
	}
	return all
}

func (s *Service) namedSource(name string) (source, error) {
	if !slices.Contains([]string{backupapi.RestoreStore, backupapi.BackupStore, backupapi.TierStore}, name) {
		return source{}, fmt.Errorf("--store is restore, backup or tier, and not %.80q. Another store belongs in gregor.restore.url", name)
	}
	if name == backupapi.TierStore && s.cfg.Tier != nil {
		return source{Store: s.cfg.Tier.Store(), name: name, isTier: true}, nil
	}

	for _, from := range s.sources() {
		if from.name == name {
			return from, nil
		}
	}
	return source{}, fmt.Errorf("broker %d has no gregor.%s.url", s.cfg.Broker().NodeID, name)
}

func (s *Service) sourceOf(r meta.Restore) (source, error) {
	return s.namedSource(cmp.Or(r.Store, backupapi.BackupStore))
}

// findSource returns the store that a request names, or else the first with something of the cluster. A store that fails is
// not passed over, because the next one may have older points.
func (s *Service) findSource(ctx context.Context, cluster string, req *backupapi.Request) (source, error) {
	if req.Store != "" {
		return s.namedSource(req.Store)
	}
	all := s.sources()
	if len(all) == 1 || req.Cluster == "" {
		return all[len(all)-1], nil
	}

	found, err := hasCluster(ctx, all[0], cluster, req.Selection.WithoutPoint)
	switch {
	case err != nil:
		return source{}, fmt.Errorf("the store of gregor.restore.url cannot be read: %w", err)
	case found:
		return all[0], nil
	}
	return all[1], nil
}

func hasCluster(ctx context.Context, store objstore.Store, cluster string, withoutPoint bool) (bool, error) {
	if withoutPoint {
		topics, err := storedTopics(ctx, store, cluster)
		return len(topics) > 0, err
	}
	points, err := store.List(ctx, plan.PointsPrefix(cluster), "", 1)
	return len(points) > 0, err
}

// isOwn tells whether the metadata lists the points that a store has of a cluster.
func (s *Service) isOwn(from source, cluster string) bool {
	return cluster == s.cfg.Image().ClusterID() && from.name != backupapi.RestoreStore
}

// storedCluster is a folder of a store.
type storedCluster struct {
	from source
	id   string
}

// otherClusters returns the clusters with points, or with topics, in any store. This cluster's own folder is not among them.
func (s *Service) otherClusters(ctx context.Context, withoutPoint bool) (others []storedCluster, _ error) {
	for _, from := range s.sources() {
		for o, err := range objstore.All(ctx, from, "", "") {
			if err != nil {
				return nil, err
			}
			id, isDir := strings.CutSuffix(o.Name, "/")
			if !isDir || plan.CheckCluster(id) != nil || s.isOwn(from, id) {
				continue
			}

			found, err := hasCluster(ctx, from, id, withoutPoint)
			if err != nil {
				return nil, err
			}
			if found {
				others = append(others, storedCluster{from, id})
			}
		}
	}
	return others, nil
}

// whatElse completes an error with the clusters that the stores have, whose ids the operator may have lost with them.
func (s *Service) whatElse(ctx context.Context, problem, subject string) error {
	withPoints, err := s.otherClusters(ctx, false)
	if err != nil {
		return err
	}
	withTopics, err := s.otherClusters(ctx, true)
	if err != nil {
		return err
	}

	sentences := []string{problem}
	ids := idsOf(withPoints, nil)
	if len(ids) > 0 {
		sentences = append(sentences, fmt.Sprintf("%s has points of: %s", subject, strings.Join(ids, ", ")))
	}
	if rest := idsOf(withTopics, ids); len(rest) > 0 {
		sentences = append(sentences, "--without-point recovers the topics of: "+strings.Join(rest, ", "))
	}

	advice := "Name one with --cluster"
	if len(sentences) == 1 {
		advice = subject + " has no points of another cluster. Check gregor.tier.url, gregor.restore.url and gregor.backup.enable"
	}
	return errors.New(strings.Join(append(sentences, advice), ". "))
}

func idsOf(clusters []storedCluster, except []string) (ids []string) {
	for _, c := range clusters {
		if !slices.Contains(ids, c.id) && !slices.Contains(except, c.id) {
			ids = append(ids, c.id)
		}
	}
	return ids
}

// checkOwnID refuses a cluster that has never begun a point, although its store has some under its id.
func (s *Service) checkOwnID(ctx context.Context) error {
	img := s.cfg.Image()
	if s.cfg.Tier == nil || img.LastPoint() > 0 {
		return nil
	}

	found, err := hasCluster(ctx, s.pointStore(), img.ClusterID(), false)
	if found {
		return sameIDError(img.ClusterID())
	}
	return err
}

// candidates returns the numbers of a cluster's finished points, oldest first. That there are none is an error.
func (s *Service) candidates(ctx context.Context, from source, cluster string) (numbers []int64, err error) {
	if s.isOwn(from, cluster) {
		for _, p := range s.Status(0).Points {
			numbers = append(numbers, p.Number)
		}
		err = s.checkOwnID(ctx)
	} else {
		numbers, err = pointNumbers(ctx, from, cluster)
	}
	if err != nil || len(numbers) > 0 {
		return numbers, err
	}

	subject := "It"
	if len(s.sources()) > 1 {
		subject = "It or the broker's other store"
	}
	return nil, s.whatElse(ctx, fmt.Sprintf("%s has no points of cluster %s", from.URL(""), cluster), subject)
}

// errNoSuchPoint is wrapped by the error for a number that a cluster does not have.
var errNoSuchPoint = errors.New("has no point")

// choose loads a point; number 0 is the newest complete one.
func (s *Service) choose(ctx context.Context, from source, cluster string, number int64) (*plan.Point, error) {
	numbers, err := s.candidates(ctx, from, cluster)
	switch {
	case err != nil:
		return nil, err
	case number != 0 && !slices.Contains(numbers, number):
		return nil, fmt.Errorf("cluster %s %w %d (see gregor backup list)", cluster, errNoSuchPoint, number)
	case number != 0:
		return s.loadOrAdvise(ctx, from, cluster, number)
	}

	for _, number := range slices.Backward(numbers) {
		// A damaged point is not passed over, because the operator would get older records without noticing.
		point, err := s.loadOrAdvise(ctx, from, cluster, number)
		if err != nil || point.Summary.State == meta.PointComplete {
			return point, err
		}
	}
	return nil, fmt.Errorf("cluster %s has only partial points. Choose one with --point (see gregor backup list)", cluster)
}

func (s *Service) loadOrAdvise(ctx context.Context, from source, cluster string, number int64) (*plan.Point, error) {
	point, err := loadPoint(ctx, from, cluster, number)
	if errors.Is(err, errUnusable) {
		return nil, fmt.Errorf("%w. Choose another point with --point (see gregor backup list), or restore --without-point", err)
	}
	if err != nil {
		return nil, err
	}

	// The object of a point is never written again, so only the metadata has damage that was found or repaired later.
	if current, ok := s.cfg.Image().Point(number); ok && s.isOwn(from, cluster) {
		point.Summary.Problem = current.Problem
	}
	return point, nil
}
