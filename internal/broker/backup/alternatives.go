// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/broker/backup/plan"
	"gregor/internal/broker/meta"
	tierplan "gregor/internal/broker/tier/plan"
	"gregor/internal/protocol/backupapi"
)

// searchTime bounds each of the searches below, so that all of them fit into a request.
const searchTime = 2500 * time.Millisecond

// search looks for what the stores have beside a point that is about to be restored.
type search struct {
	*Service
	from      source
	point     *plan.Point
	selection backupapi.Selection
}

// alternatives says what the operator may have meant instead of a point. A search that fails says so, and stops no restore.
func (s *Service) alternatives(ctx context.Context, from source, point *plan.Point, selection backupapi.Selection) (notes []string) {
	x := search{Service: s, from: from, point: point, selection: selection}
	for _, part := range []struct {
		what string
		find func(context.Context) ([]string, error)
	}{
		{"newer points", x.newerPoint}, {"later records", x.laterRecords}, {"other topics", x.otherTopics}, {"other clusters", x.elsewhere},
	} {
		ctx, cancel := context.WithTimeout(ctx, searchTime)
		found, err := part.find(ctx)
		cancel()

		notes = append(notes, found...)
		if err != nil {
			notes = append(notes, fmt.Sprintf("The search for %s is incomplete: %v.", part.what, err))
		}
	}
	return notes
}

// withNotes tells where a topic is that the point lacks.
func withNotes(err error, notes []string) error {
	if len(notes) == 0 || !errors.Is(err, plan.ErrNoTopic) {
		return err
	}
	return fmt.Errorf("%w. %s", err, strings.Join(notes, " "))
}

func (x search) selects(name string) bool {
	return name == x.selection.Topic || (x.selection.All && !slices.Contains(x.selection.Except, name))
}

func (x search) newerPoint(ctx context.Context) ([]string, error) {
	numbers, err := x.candidates(ctx, x.from, x.point.Cluster)
	if err != nil || numbers[len(numbers)-1] <= x.point.Summary.Number {
		return nil, err
	}

	newest := numbers[len(numbers)-1:]
	if own, ok := x.cfg.Image().Point(newest[0]); ok && x.isOwn(x.from, x.point.Cluster) {
		return []string{plan.NewerPoint(plan.Header{Summary: own}.Describe())}, nil
	}
	points, err := describeStored(ctx, x.from, x.point.Cluster, newest)
	if err != nil {
		return nil, err
	}
	return []string{plan.NewerPoint(points[0])}, nil
}

// laterRecords leaves out topics that still exist here, of which the operator knows that they have grown.
func (x search) laterRecords(ctx context.Context) (notes []string, err error) {
	var later []string
	for _, t := range x.point.Topics {
		if err != nil || !x.selects(t.Name) || x.cfg.Image().TopicByID(t.ID) != nil {
			continue
		}

		found := make([]bool, len(t.Partitions))
		err = wait.InParallel(len(found), parallelRequests, func(i int) error {
			m, err := newestManifest(ctx, x.from, tierplan.Dir{Cluster: x.point.Cluster, Topic: t.ID, Partition: int32(i)})
			found[i] = err == nil && plan.PartitionOfManifest(m).End > t.Partitions[i].End
			return err
		})
		if slices.Contains(found, true) {
			later = append(later, t.Name)
		}
	}

	if len(later) > 0 {
		notes = append(notes, plan.LaterRecords(later))
	}
	return notes, err
}

// otherTopics finds the topics that were deleted before the point, created after it, or only tiered.
func (x search) otherTopics(ctx context.Context) ([]string, error) {
	stored, err := storedTopics(ctx, x.from, x.point.Cluster)
	if err != nil {
		return nil, err
	}
	stored = slices.DeleteFunc(stored, func(id meta.UUID) bool { return x.cfg.Image().TopicByID(id) != nil })

	others := plan.NewOthers(x.point, x.selection, stored)
	if !others.Complete() {
		err = x.name(ctx, others)
	}
	return others.Notes(), err
}

func (x search) name(ctx context.Context, others *plan.Others) error {
	catalogs, err := loadCatalogs(ctx, x.from, x.point.Cluster)
	if err != nil {
		return err
	}
	// Points come first, because they restore more.
	defer others.Add(catalogs...)

	numbers, err := x.candidates(ctx, x.from, x.point.Cluster)
	if err != nil {
		return err
	}
	for i := len(numbers) - 1; i >= 0 && !others.Complete(); i-- {
		point, err := loadPoint(ctx, x.from, x.point.Cluster, numbers[i])
		if errors.Is(err, errUnusable) {
			continue
		}
		if err != nil {
			return err
		}
		others.Add(point)
	}
	return nil
}

// elsewhere finds other clusters with a selected topic's name, and newer points of this one in another store.
func (x search) elsewhere(ctx context.Context) (notes []string, _ error) {
	others, err := x.otherClusters(ctx, false)
	if err != nil {
		return nil, err
	}
	names := map[string]bool{x.selection.Topic: true}
	for _, t := range x.point.Topics {
		names[t.Name] = x.selects(t.Name)
	}

	for _, other := range others {
		if other.id == x.point.Cluster && other.from.name == x.from.name {
			continue
		}
		newest, err := newestReadable(ctx, other.from, other.id)
		if err != nil {
			return notes, err
		}
		if newest == nil || (other.id == x.point.Cluster && newest.Summary.Number <= x.point.Summary.Number) {
			continue
		}

		if i := slices.IndexFunc(newest.Topics, func(t plan.Topic) bool { return names[t.Name] }); i >= 0 {
			notes = append(notes, fmt.Sprintf("A topic %s is also in point %d of %s, with --cluster=%s --store=%s.",
				newest.Topics[i].Name, newest.Summary.Number, newest.Describe().Time.Format(time.RFC3339), other.id, other.from.name))
		}
	}
	return notes, nil
}
