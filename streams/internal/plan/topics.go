// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"errors"
	"fmt"
	"strconv"

	"gregor/streams/internal/store"
)

// changelogMargin is Java's windowstore.changelog.additional.retention.ms.
const changelogMargin = 24 * 60 * 60 * 1000

// Configs returns the settings of a repartition topic (Java's RepartitionTopicConfig).
func (*Topic) Configs() map[string]string {
	return map[string]string{
		"message.timestamp.type": "CreateTime", "cleanup.policy": "delete", "retention.ms": "-1", "segment.bytes": "52428800",
	}
}

// Configs returns the settings of the store's changelog.
func (s *Store) Configs() map[string]string {
	c := map[string]string{"message.timestamp.type": "CreateTime", "cleanup.policy": "compact"}
	keep := strconv.FormatInt(s.Layout.Retention+changelogMargin, 10)
	switch {
	case s.Layout.Segmented():
		c["cleanup.policy"], c["retention.ms"] = "compact,delete", keep
	case s.Layout.Kind == store.Versioned:
		c["min.compaction.lag.ms"] = keep
	}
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
	p.deriveRepartitions(counts)
	compare := func(topic, site string) {
		if n := existing[topic]; n != 0 && n != counts[topic] {
			errs = append(errs, fmt.Errorf("%s: internal topic %q has %d partitions and needs %d: reset the application or give it a new name", site, topic, n, counts[topic]))
		}
	}
	for _, sub := range p.Subtopologies {
		for _, group := range sub.Copartition {
			errs = append(errs, equalize(group, counts))
		}
		for _, t := range sub.Sources {
			compare(t.Name, t.Site)
		}
		for _, s := range sub.Stores {
			counts[s.Changelog] = sub.Tasks(counts)
			compare(s.Changelog, s.Site)
		}
	}
	return counts, errors.Join(errs...)
}

// deriveRepartitions gives each open count the number of tasks that write the topic.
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

// equalize gives joined topics the count that one of them fixes, or else the greatest.
func equalize(group []*Topic, counts map[string]int32) error {
	var fixed *Topic
	var n int32
	for _, t := range group {
		n = max(n, counts[t.Name])
		if t.Repartition && t.Partitions == 0 {
			continue
		}
		if fixed != nil && counts[fixed.Name] != counts[t.Name] {
			return fmt.Errorf("%s: topic %q has %d partitions, but is joined with %q (%s), which has %d: pass one of them through Repartition",
				t.Site, t.Name, counts[t.Name], fixed.Name, fixed.Site, counts[fixed.Name])
		}
		fixed = t
	}
	if fixed != nil {
		n = counts[fixed.Name]
	}
	for _, t := range group {
		counts[t.Name] = n
	}
	return nil
}
