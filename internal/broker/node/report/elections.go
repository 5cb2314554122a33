// SPDX-License-Identifier: Apache-2.0

package report

import (
	"slices"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/diagnose/activity"
)

// electionSample has the waiting elections of all topics at one version of the metadata.
type electionSample struct {
	version int64
	all     []activity.Election
}

// waitingElections returns the partitions that wait for a second candidate, in the topics that are visible. A broker's image has no
// index of such partitions, so the topics are visited once for each version of the metadata, and not for each report.
func (r *Reporter) waitingElections(img *meta.Image, isVisible func(topic string) bool) []activity.Election {
	sample := r.elections.Load()
	if sample == nil || sample.version != img.Version() {
		sample = sampleElections(img)
		r.elections.Store(sample)
	}

	visible := slices.DeleteFunc(slices.Clone(sample.all), func(e activity.Election) bool { return !isVisible(e.Topic) })
	return visible[:min(len(visible), maxReported)]
}

func sampleElections(img *meta.Image) *electionSample {
	sample := &electionSample{version: img.Version()}
	for t := range img.Topics() {
		if img.EverAllButOne(t.Name) {
			sample.all = append(sample.all, electionsOf(img, t)...)
		}
	}
	return sample
}

func electionsOf(img *meta.Image, t *meta.Topic) (all []activity.Election) {
	for index, p := range t.Partitions() {
		if len(p.Candidates) == 0 {
			continue
		}
		candidate, awaited := plan.LoneCandidate(img, p)
		isSame := func(e activity.Election) bool { return e.Candidate == candidate && slices.Equal(e.Awaited, awaited) }
		if i := slices.IndexFunc(all, isSame); i >= 0 {
			all[i].Partitions++
		} else if candidate != meta.NoLeader {
			all = append(all, activity.Election{Topic: t.Name, Partitions: 1, First: index, Candidate: candidate, Awaited: awaited})
		}
	}
	return all
}
