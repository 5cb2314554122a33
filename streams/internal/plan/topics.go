// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"strconv"

	"gregor/streams/internal/store"
)

// changelogMargin is Java's windowstore.changelog.additional.retention.ms.
const changelogMargin = 24 * 60 * 60 * 1000

// TopicDefaults is what the program has chosen for all internal topics.
type TopicDefaults struct {
	Settings map[string]string
	Replicas int16 // 0 leaves the number to the brokers
}

// RepartitionConfigs returns the settings of a repartition topic (Java's RepartitionTopicConfig).
func (p *Plan) RepartitionConfigs() map[string]string {
	c := map[string]string{
		"message.timestamp.type": "CreateTime", "cleanup.policy": "delete", "retention.ms": "-1", "segment.bytes": "52428800",
	}
	maps.Copy(c, p.Defaults.Settings)
	return c
}

// ChangelogConfigs returns the settings of a store's changelog.
func (p *Plan) ChangelogConfigs(s *Store) map[string]string {
	c := map[string]string{"message.timestamp.type": "CreateTime", "cleanup.policy": "compact"}
	maps.Copy(c, p.Defaults.Settings)
	keep := strconv.FormatInt(s.ChangelogRetention(), 10)
	switch {
	case s.Layout.Segmented():
		c["cleanup.policy"], c["retention.ms"] = "compact,delete", keep
	case s.Layout.Kind == store.Versioned:
		c["min.compaction.lag.ms"] = keep
	}
	maps.Copy(c, s.Settings)
	return c
}

// Tasks returns the number of tasks, given the result of Partitions.
func (s *Subtopology) Tasks(partitions map[string]int32) (n int32) {
	for _, t := range s.Sources {
		n = max(n, partitions[t.Name])
	}
	return n
}

// Partitions returns the partition counts of all sources, repartition topics
// and changelogs, given those of the topics that exist. It reports every
// missing source and every count that does not fit.
func (p *Plan) Partitions(existing map[string]int32) (map[string]int32, error) {
	counts := map[string]int32{}
	var errs []error
	require := func(topic, site string) {
		counts[topic] = existing[topic]
		if counts[topic] == 0 {
			errs = append(errs, fmt.Errorf("%s: topic %q does not exist: create it or correct the name", site, topic))
		}
	}
	for _, g := range p.Globals {
		require(g.Changelog, g.Site)
	}
	for _, sub := range p.Subtopologies {
		for _, t := range sub.Sources {
			if t.Repartition {
				counts[t.Name] = t.Partitions
			} else {
				require(t.Name, t.Site)
			}
		}
	}
	if errs != nil {
		return nil, errors.Join(errs...)
	}
	possible := map[int32]bool{}
	for _, sub := range p.Subtopologies {
		for _, t := range sub.Sources {
			possible[counts[t.Name]] = counts[t.Name] > 0
		}
	}
	p.deriveRepartitions(counts)
	p.keepExisting(counts, existing, possible)
	compare := func(topic, site string) {
		if n := existing[topic]; n != 0 && n != counts[topic] {
			errs = append(errs, fmt.Errorf("%s: internal topic %q has %d partitions and needs %d, because its sources or their partitions have changed: give the store or repartition a new name, or reset the application", site, topic, n, counts[topic]))
		}
	}
	for _, sub := range p.Subtopologies {
		for _, group := range sub.Copartition {
			errs = append(errs, equalize(group, counts, existing))
		}
		for _, t := range sub.Sources {
			compare(t.Name, t.Site)
		}
		for _, s := range sub.Logged() {
			counts[s.Changelog] = sub.Tasks(counts)
			compare(s.Changelog, s.Site)
		}
	}
	return counts, errors.Join(errs...)
}

// deriveRepartitions gives each open count the greatest that is known among the sources of the topic's writer,
// in the order of the subtopologies, as Kafka's coordinator does.
func (p *Plan) deriveRepartitions(counts map[string]int32) {
	for progress := true; progress; {
		progress = false
		for _, sub := range p.Subtopologies {
			for _, t := range sub.Sinks {
				if n := sub.Tasks(counts); t.Repartition && counts[t.Name] == 0 && n > 0 {
					counts[t.Name], progress = n, true
				}
			}
		}
	}
}

// keepExisting lets a repartition topic keep its count if that is the count of any source. Java's library and
// the coordinators take subtopologies in different orders, and a change of the topology renumbers them.
func (p *Plan) keepExisting(counts, existing map[string]int32, possible map[int32]bool) {
	for _, sub := range p.Subtopologies {
		for _, t := range sub.Sources {
			if t.Repartition && t.Partitions == 0 && possible[existing[t.Name]] {
				counts[t.Name] = existing[t.Name]
			}
		}
	}
}

// equalize gives joined topics the count that one of them fixes, or else that of those that exist, or else the greatest.
func equalize(group []*Topic, counts, existing map[string]int32) error {
	var fixed *Topic
	var derived, found int32
	for _, t := range group {
		derived = max(derived, counts[t.Name])
		found = max(found, existing[t.Name])
		if t.Repartition && t.Partitions == 0 {
			continue
		}
		if fixed != nil && counts[fixed.Name] != counts[t.Name] {
			return fmt.Errorf("%s: topic %q has %d partitions, but is joined with %q (%s), which has %d: pass one of them through Repartition",
				t.Site, t.Name, counts[t.Name], fixed.Name, fixed.Site, counts[fixed.Name])
		}
		fixed = t
	}
	n := cmp.Or(found, derived)
	if fixed != nil {
		n = counts[fixed.Name]
	}
	for _, t := range group {
		counts[t.Name] = n
	}
	return nil
}
