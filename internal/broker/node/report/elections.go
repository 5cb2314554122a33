// SPDX-License-Identifier: Apache-2.0

package report

import (
	"slices"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/config"
	"gregor/internal/diagnose/activity"
)

// waitingElections returns the partitions that wait for a second candidate, in the topics that are visible.
func waitingElections(img *meta.Image, isVisible func(topic string) bool) (all []activity.Election) {
	for name, settings := range img.ConfigsOf(meta.TopicResource) {
		value, _ := settings.Get(config.TopicFlushReplicas)
		if t := img.Topic(name); t != nil && config.IsAllButOne(value) && isVisible(name) {
			all = append(all, electionsOf(img, t)...)
		}
	}
	return all[:min(len(all), maxReported)]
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
