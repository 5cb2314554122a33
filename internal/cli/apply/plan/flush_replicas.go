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

// checkFlushReplicas returns a reason for which the brokers would refuse a topic's new settings, and warns of a
// min.insync.replicas that matters to its commits or elections. The brokers check the topic's state when it gets the setting.
func (p *planner) checkFlushReplicas(want manifest.Topic, have Topic, after map[string]string) error {
	isOn := config.IsAllButOne(after[config.TopicFlushReplicas])
	if !isOn && !have.EverAllButOne {
		return nil
	}

	const key = "min.insync.replicas"
	isKnown := have.Replicas > 0 && cmp.Or(after[key], have.InheritedMinISR) != ""
	if isOn && isKnown && !config.IsAllButOne(have.Own[config.TopicFlushReplicas]) {
		return config.ValidateNewAllButOne(want.Name, after, have.Replicas, have.InheritedMinISR)
	}
	if after[key] != have.Own[key] {
		minISR, _ := config.Integer(cmp.Or(after[key], have.InheritedMinISR))
		if warning := config.AllButOneWarning(want.Name, isOn, have.Replicas, int(minISR)); warning != "" {
			p.Warnings.Addf(want.Line, "%s", warning)
		}
	}
	return config.ValidateEverAllButOne(want.Name, after)
}
