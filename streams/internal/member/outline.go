// SPDX-License-Identifier: Apache-2.0

package member

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/streams/internal/plan"
)

// Outline lists the topics of a topology, by which two versions of a program are compared.
type Outline struct{ Sources, Repartitions, Changelogs []string }

func (o *Outline) add(sources []string, repartitions, changelogs []kmsg.TopicInfo) {
	o.Sources = append(o.Sources, sources...)
	for _, t := range repartitions {
		o.Repartitions = append(o.Repartitions, t.Topic)
	}
	for _, t := range changelogs {
		o.Changelogs = append(o.Changelogs, t.Topic)
	}
}

// OutlineOf returns the outline of a plan.
func OutlineOf(p *plan.Plan) (o Outline) {
	for _, s := range Topology(p).Subtopologies {
		o.add(s.SourceTopics, s.RepartitionSourceTopics, s.StateChangelogTopics)
	}
	return o
}

// Without returns the topics of o that another outline lacks.
func (o Outline) Without(other Outline) Outline {
	without := func(names, others []string) []string {
		return slices.DeleteFunc(slices.Sorted(slices.Values(names)), func(name string) bool { return slices.Contains(others, name) })
	}
	return Outline{without(o.Sources, other.Sources), without(o.Repartitions, other.Repartitions), without(o.Changelogs, other.Changelogs)}
}

// Changes describes how o differs from an earlier outline.
func (o Outline) Changes(earlier Outline) []string {
	return append(o.Without(earlier).describe("adds"), earlier.Without(o).describe("removes")...)
}

func (o Outline) describe(verb string) (phrases []string) {
	add := func(kind string, names []string) {
		for _, name := range names {
			phrases = append(phrases, fmt.Sprint(verb, " the ", kind, " ", name))
		}
	}
	add("source", o.Sources)
	add("repartition topic", o.Repartitions)
	add("changelog", o.Changelogs)
	return phrases
}

// Roster is what a coordinator tells about a group.
type Roster struct {
	Outline   *Outline // nil if it is unknown
	Processes []string // of the members, except static ones that have left
	Mixed     bool     // as in View
}

// RosterOf reads the description of a streams group.
func RosterOf(g *kmsg.StreamsGroupDescribeResponseGroup) (r Roster) {
	isMergeTag := func(t kmsg.StreamsGroupDescribeResponseGroupMemberClientTag) bool { return t.Key == mergeTag }
	for _, m := range g.Members {
		r.Mixed = r.Mixed || !slices.ContainsFunc(m.ClientTags, isMergeTag)
		if m.MemberEpoch != StaticLeaveEpoch {
			r.Processes = append(r.Processes, m.ProcessID)
		}
	}
	if g.Topology == nil || len(g.Topology.Subtopologies) == 0 {
		return r
	}
	r.Outline = new(Outline)
	for _, s := range g.Topology.Subtopologies {
		r.Outline.add(s.SourceTopics, s.RepartitionSourceTopics, s.StateChangelogTopics)
	}
	return r
}
