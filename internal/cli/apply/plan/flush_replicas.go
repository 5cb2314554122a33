// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"cmp"
	"maps"
	"slices"

	"gregor/internal/cli/apply/manifest"
	"gregor/internal/config"
)

// DeclaresAllButOne tells whether a file gives a topic gregor.flush.replicas=all-but-one.
func DeclaresAllButOne(t manifest.Topic) bool { return slices.ContainsFunc(t.Config, isAllButOne) }

func isAllButOne(s manifest.Setting) bool {
	return s.Name == config.TopicFlushReplicas && config.IsAllButOne(s.Value)
}

// withFittingFlush returns a declaration without gregor.flush.replicas=all-but-one for a topic that cannot get it here, so that one
// file serves production, a single node and the target of a link. Such a topic waits for all disks, which is at least as safe.
func (p *planner) withFittingFlush(want manifest.Topic, have Topic) manifest.Topic {
	if !DeclaresAllButOne(want) || config.IsAllButOne(have.Own[config.TopicFlushReplicas]) {
		return want
	}

	const unmet = "topic %s has gregor.flush.replicas: all instead of all-but-one, "
	switch replicas := cmp.Or(have.Replicas, want.Replicas, p.state.DefaultReplicas); {
	case have.Link != "":
		p.Unmet.Addf(want.Line, unmet+"because link %s has created it so", want.Name, have.Link)
	case replicas == 1 || replicas == 2:
		p.Unmet.Addf(want.Line, unmet+"which needs at least 3 replicas", want.Name)
	default:
		return want
	}
	want.Config = slices.DeleteFunc(slices.Clone(want.Config), isAllButOne)

	// The brokers' defaults must not make the topic less safe than the file says.
	pinned := map[string]string{}
	config.DropAllButOne(pinned)
	for _, key := range slices.Sorted(maps.Keys(pinned)) {
		if !slices.ContainsFunc(want.Config, func(s manifest.Setting) bool { return s.Name == key }) {
			want.Config = append(want.Config, manifest.Setting{Name: key, Value: pinned[key]})
		}
	}
	return want
}

// checkFlushReplicas returns the reason for which the brokers would refuse a topic's new settings, and warns of a
// min.insync.replicas with which the topic waits for all disks.
func (p *planner) checkFlushReplicas(want manifest.Topic, have Topic, after map[string]string) error {
	if err := config.ValidateFlushChange(have.Own[config.TopicFlushReplicas], after[config.TopicFlushReplicas]); err != nil {
		return err
	}

	const key = "min.insync.replicas"
	if config.IsAllButOne(after[config.TopicFlushReplicas]) && after[key] != have.Own[key] {
		minISR, _ := config.Integer(cmp.Or(after[key], have.InheritedMinISR))
		if warning := config.AllButOneWarning(want.Name, have.Replicas, int(minISR)); warning != "" {
			p.Warnings.Addf(want.Line, "%s", warning)
		}
	}
	return config.ValidateAllButOne(want.Name, after)
}
