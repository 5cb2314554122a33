// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/config"
	"gregor/internal/protocol/backupapi"
)

// What a restore says about its choices, so that success never hides that the user got less than expected.

// listed joins the first few names.
func listed(names []string) string {
	const shown = 10
	list := strings.Join(names[:min(len(names), shown)], ", ")
	if len(names) > shown {
		list += fmt.Sprintf(" and %d more", len(names)-shown)
	}
	return list
}

// keepDefaults gives topics the defaults of the point's cluster as their own settings, where this cluster has others.
// The defaults of this cluster stay, because it may have other topics.
func keepDefaults(p *Point, topics []metaplan.RestoredTopic, target Target) (notes []string) {
	if len(p.Defaults) == 0 {
		return unknownDefaults(topics, target)
	}

	for _, old := range p.Defaults {
		here, known := target.Defaults[old.Key]
		if !known || here == old.Value {
			continue
		}
		var names []string
		for _, t := range topics {
			inherits := config.ImpliedValue(old.Key, t.Settings) == ""
			if _, own := t.Settings[old.Key]; !own && inherits {
				t.Settings[old.Key] = old.Value
				names = append(names, t.Name)
			}
		}
		if len(names) > 0 {
			notes = append(notes, fmt.Sprintf("%s=%s was the cluster's default, and is set on %s. The default here is %s.",
				old.Key, old.Value, listed(names), here))
		}
	}
	return notes
}

// safetySettings decide whether records are kept.
var safetySettings = []string{"cleanup.policy", "retention.ms", "retention.bytes", "min.insync.replicas", "unclean.leader.election.enable"}

func unknownDefaults(topics []metaplan.RestoredTopic, target Target) []string {
	var inherited []string
	for _, key := range safetySettings {
		inherits := func(t metaplan.RestoredTopic) bool {
			_, own := t.Settings[key]
			return !own && config.ImpliedValue(key, t.Settings) == ""
		}
		if here, known := target.Defaults[key]; known && slices.ContainsFunc(topics, inherits) {
			inherited = append(inherited, key+"="+here)
		}
	}

	if len(inherited) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("The former cluster's defaults are not recorded. Topics without settings of their own get those of "+
		"this cluster: %s. Use --config to choose others.", strings.Join(inherited, ", "))}
}

// groupsIn returns the groups that have offsets in the topics.
func groupsIn(p *Point, topics map[meta.UUID]bool) (ids []string) {
	for _, g := range p.Groups {
		if slices.ContainsFunc(g.Offsets, func(o Offset) bool { return topics[o.Topic] }) {
			ids = append(ids, g.ID)
		}
	}
	return ids
}

// Others collects what a store has beside the point that is restored. Add points from the newest to the oldest.
type Others struct {
	point     *Point
	selection backupapi.Selection
	// unnamed are the topics with objects in the store that no point has had so far.
	unnamed map[meta.UUID]bool
	topics  []string
}

// NewOthers begins with the ids of the topics that have objects in the folder of the point's cluster.
func NewOthers(p *Point, s backupapi.Selection, stored []meta.UUID) *Others {
	o := &Others{point: p, selection: s, unnamed: map[meta.UUID]bool{}}
	for _, id := range stored {
		o.unnamed[id] = true
	}
	for _, t := range p.Topics {
		delete(o.unnamed, t.ID)
	}
	return o
}

// Complete tells whether further points can add nothing.
func (o *Others) Complete() bool { return len(o.unnamed) == 0 }

// Add names topics by other points of the cluster, or by its catalogs.
func (o *Others) Add(points ...*Point) {
	for _, p := range points {
		o.add(p)
	}
}

func (o *Others) add(other *Point) {
	flag := fmt.Sprintf("--point %d", other.Summary.Number)
	if other.Summary.Number == 0 {
		flag = "--without-point"
	}

	for _, t := range other.Topics {
		if o.unnamed[t.ID] && (o.selection.All || t.Name == o.selection.Topic) {
			o.topics = append(o.topics, fmt.Sprintf("%s (id %s, %s)", t.Name, meta.FormatUUID(t.ID), flag))
		}
		delete(o.unnamed, t.ID)
	}
}

// Notes returns the result.
func (o *Others) Notes() (notes []string) {
	if len(o.topics) > 0 {
		notes = append(notes, fmt.Sprintf("The store also has topics that are not those of point %d: %s.",
			o.point.Summary.Number, listed(o.topics)))
	}

	var ids []string
	for id := range o.unnamed {
		ids = append(ids, meta.FormatUUID(id))
	}
	if len(ids) > 0 {
		slices.Sort(ids)
		notes = append(notes, fmt.Sprintf("The store also has objects of topics whose names were not found: %s. "+
			"--without-point recovers them by these ids.", listed(ids)))
	}
	return notes
}

// NewerPoint says that a restore does not use the newest point.
func NewerPoint(newest backupapi.Point) string {
	if newest.State == backupapi.Unreadable {
		return fmt.Sprintf("Point %d is newer, but cannot be read.", newest.Number)
	}
	return fmt.Sprintf("Point %d of %s is newer, and is %s. --point %[1]d restores it.",
		newest.Number, newest.Time.Format(time.RFC3339), newest.State)
}

// LaterRecords says which topics have records in the store that the point lacks.
func LaterRecords(topics []string) string {
	return fmt.Sprintf("The store has records after this point for %s. --without-point recovers them too.", listed(topics))
}
