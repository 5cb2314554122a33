// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"gregor/internal/base/objstore"
	"gregor/internal/base/wait"
	"gregor/internal/broker/backup/plan"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/tier"
	tierplan "gregor/internal/broker/tier/plan"
	"gregor/internal/protocol/backupapi"
)

// maxRecoveredPartitions bounds a recovery, whose point is made within one request and kept in the metadata.
const maxRecoveredPartitions = 10_000

var errTooManyPartitions = fmt.Errorf("--without-point recovers at most %d partitions at a time; use --topic", maxRecoveredPartitions)

// recoverPoint makes a point from the newest manifests of the selected topics.
func (s *Service) recoverPoint(
	ctx context.Context, store objstore.Store, cluster string, selection backupapi.Selection,
) (_ *plan.Point, notes []string, err error) {
	r := plan.Recovery{Cluster: cluster, Tiering: s.cfg.Broker().Tier.Enabled}
	if r.Stored, err = storedTopics(ctx, store, cluster); err != nil {
		return nil, nil, err
	}
	if r.Known, err = descriptions(ctx, store, cluster); err != nil {
		return nil, nil, err
	}
	point, err := r.Point(selection, s.cfg.Now())
	if err != nil {
		return nil, nil, err
	}

	notes, err = fillPoint(ctx, store, point, selection)
	if errors.Is(err, context.DeadlineExceeded) && selection.All {
		return nil, nil, fmt.Errorf("%w. If the store works, it has too many partitions for one request; use --topic", err)
	}
	return point, append(r.Notes(point, selection), notes...), err
}

// fillPoint reads the partitions of the topics that are not excepted.
func fillPoint(ctx context.Context, store objstore.Store, point *plan.Point, selection backupapi.Selection) ([]string, error) {
	var topics []*plan.Topic
	for i, t := range point.Topics {
		if !slices.Contains(selection.Except, t.Name) {
			topics = append(topics, &point.Topics[i])
		}
	}
	add := func(i int) error { return addPartitions(ctx, store, point.Cluster, topics[i]) }
	if err := wait.InParallel(len(topics), parallelRequests, add); err != nil {
		return nil, err
	}

	for _, t := range topics {
		point.Summary.Topics++
		point.Summary.Partitions += int32(len(t.Partitions))
	}
	if point.Summary.Partitions > maxRecoveredPartitions {
		return nil, errTooManyPartitions
	}

	notes := make([][]string, len(topics))
	err := wait.InParallel(len(topics), parallelRequests, func(i int) (err error) {
		notes[i], err = recoverTopic(ctx, store, point.Cluster, topics[i], selection.SkipDamaged)
		return err
	})
	return slices.Concat(notes...), err
}

// storedTopics returns the ids of a cluster's topics that have objects.
func storedTopics(ctx context.Context, store objstore.Store, cluster string) (ids []meta.UUID, _ error) {
	names, err := namesIn(ctx, store, tierplan.ClusterDir(cluster))
	for _, name := range names {
		if id, err := meta.ParseUUID(name); err == nil {
			ids = append(ids, id)
		}
	}
	return ids, err
}

// descriptions returns the catalogs of a cluster, and then its newest point that can be read.
func descriptions(ctx context.Context, store objstore.Store, cluster string) ([]*plan.Point, error) {
	catalogs, err := loadCatalogs(ctx, store, cluster)
	if err != nil {
		return nil, err
	}
	point, err := newestReadable(ctx, store, cluster)
	if point == nil {
		return catalogs, err
	}
	return append(catalogs, point), nil
}

// newestReadable returns nil if no point of the cluster can be read.
func newestReadable(ctx context.Context, store objstore.Store, cluster string) (*plan.Point, error) {
	numbers, err := pointNumbers(ctx, store, cluster)
	if err != nil {
		return nil, err
	}

	for _, number := range slices.Backward(numbers) {
		point, err := loadPoint(ctx, store, cluster, number)
		if !errors.Is(err, errUnusable) {
			return point, err
		}
	}
	return nil, nil
}

// addPartitions extends a topic up to its highest partition with objects.
func addPartitions(ctx context.Context, store objstore.Store, cluster string, t *plan.Topic) error {
	names, err := namesIn(ctx, store, tierplan.TopicDir(cluster, t.ID))
	if err != nil {
		return err
	}

	count := max(len(t.Partitions), 1)
	for _, name := range names {
		if index, err := strconv.Atoi(name); err == nil {
			count = max(count, min(index, maxRecoveredPartitions)+1)
		}
	}
	t.Partitions = make([]plan.Partition, count)
	return nil
}

// recoverTopic fills the partitions of a topic, and says where the store has more than they get.
func recoverTopic(ctx context.Context, store objstore.Store, cluster string, t *plan.Topic, skipDamaged bool) ([]string, error) {
	notes := make([]string, len(t.Partitions))
	err := wait.InParallel(len(t.Partitions), parallelRequests, func(i int) error {
		dir := tierplan.Dir{Cluster: cluster, Topic: t.ID, Partition: int32(i)}
		p, err := recoverPartition(ctx, store, dir, skipDamaged)
		if err != nil {
			return fmt.Errorf("%s-%d: %w", t.Name, i, err)
		}
		t.Partitions[i] = p

		later, err := hasObjectsFrom(ctx, store, dir, p.End)
		if later {
			notes[i] = fmt.Sprintf("%s-%d has objects from offset %d on that no manifest lists. They are left out.", t.Name, i, p.End)
		}
		return err
	})
	return slices.DeleteFunc(notes, func(note string) bool { return note == "" }), err
}

func recoverPartition(ctx context.Context, store objstore.Store, dir tierplan.Dir, skipDamaged bool) (plan.Partition, error) {
	m, err := newestManifest(ctx, store, dir)
	switch {
	case err == nil:
		return measured(plan.PartitionOfManifest(m), m), nil
	case !tier.IsDamage(err):
		return plan.Partition{}, err
	case !skipDamaged:
		return plan.Partition{}, fmt.Errorf("%w. With --skip-damaged the objects are found without a manifest", err)
	}

	objects, err := tier.FindObjects(ctx, store, dir, math.MaxInt32)
	return plan.PartitionOfObjects(objects), err
}

// newestManifest returns an empty manifest for a partition without objects. It does not pass over a damaged one, because
// an older one has fewer records.
func newestManifest(ctx context.Context, store objstore.Store, dir tierplan.Dir) (*tierplan.Manifest, error) {
	listed, err := namesIn(ctx, store, dir.ManifestDir())
	if err != nil {
		return nil, err
	}
	names := tierplan.Later(meta.Pointer{}, listed)
	if len(names) == 0 {
		orphans, err := hasObjectsFrom(ctx, store, dir, 0)
		if orphans {
			return nil, fmt.Errorf("the manifest in %s: %w", store.URL(dir.ManifestDir()), objstore.ErrNotFound)
		}
		return &tierplan.Manifest{}, err
	}

	var candidates []*tierplan.Manifest
	for _, name := range names {
		if name.Number < names[len(names)-1].Number {
			continue
		}
		m, err := tier.LoadManifest(ctx, store, dir, name)
		if err != nil {
			return nil, err
		}
		candidates = append(candidates, m)
	}
	return tierplan.Newest(candidates), nil
}

// hasObjectsFrom tells whether a data object begins at or above an offset.
func hasObjectsFrom(ctx context.Context, store objstore.Store, dir tierplan.Dir, offset int64) (bool, error) {
	after := ""
	if offset > 0 {
		after = tierplan.After(offset - 1)
	}

	listed, err := store.List(ctx, dir.DataDir(), after, parallelRequests)
	return slices.ContainsFunc(listed, func(o objstore.Object) bool {
		_, whole, _ := tierplan.ParseName(o.Name)
		return whole
	}), err
}
