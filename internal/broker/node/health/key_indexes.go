// SPDX-License-Identifier: Apache-2.0

package health

import (
	"slices"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/config"
)

// indexPatience is how long the index of a leader may be incomplete before another replica takes over. Each index is incomplete
// for a moment after a start, and a small one is rebuilt faster than clients find a new leader.
const indexPatience = 5 * time.Second

// indexWatch turns the states of a broker's key indexes into vitals. Only the monitor's goroutine uses it.
type indexWatch struct {
	// replicas are those with gregor.keys in img, so that other topics cost nothing at a tick.
	replicas []watchedIndex
	img      *meta.Image
	// incomplete has for how long each index has been so.
	incomplete map[plan.IndexedReplica]time.Duration
}

type watchedIndex struct {
	plan.IndexedReplica
	name string
	// judges tells that the replica leads a conditional topic, and awaited that a reassignment may wait for its confirmation.
	judges, awaited bool
}

// check is called once for each tick.
func (w *indexWatch) check(img *meta.Image, self int32, isComplete func(topic string, partition int32) bool) (v plan.KeyIndexes) {
	if img != w.img {
		w.replicas, w.img = indexedReplicas(img, self), img
	}

	before := w.incomplete
	w.incomplete = map[plan.IndexedReplica]time.Duration{}
	for _, r := range w.replicas {
		if isComplete(r.name, r.Partition) {
			if r.awaited {
				v.Confirmed = appendBounded(v.Confirmed, r)
			}
			continue
		}

		w.incomplete[r.IndexedReplica] = before[r.IndexedReplica] + tick
		v.Incomplete = appendBounded(v.Incomplete, r)
		if r.judges && before[r.IndexedReplica] >= indexPatience {
			v.Stalling = appendBounded(v.Stalling, r)
		}
	}
	return v
}

func appendBounded(list []plan.IndexedReplica, r watchedIndex) []plan.IndexedReplica {
	if len(list) == plan.MaxIncomplete {
		return list
	}
	return append(list, r.IndexedReplica)
}

// indexedReplicas has the same order on all brokers, so that full lists of confirmations have partitions in common.
func indexedReplicas(img *meta.Image, self int32) (all []watchedIndex) {
	for name, settings := range img.ConfigsOf(meta.TopicResource) {
		value, _ := settings.Get(config.TopicKeys)
		mode := config.ParseKeyMode(value)
		if !mode.Indexed() || img.Topic(name) == nil {
			continue
		}

		t := img.Topic(name)
		for i, p := range t.Partitions() {
			if p.HasReplica(self) {
				all = append(all, watchedIndex{
					IndexedReplica: plan.IndexedReplica{Topic: t.ID, Partition: i}, name: name,
					judges:  mode.Conditional() && p.Leader == self && !img.Importing(name),
					awaited: len(p.Removing) > 0 && p.InSync(self) && !slices.Contains(p.Removing, self),
				})
			}
		}
	}
	return all
}
