// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"maps"
	"slices"

	"gregor/internal/cli/apply/manifest"
	"gregor/internal/client/units"
	"gregor/internal/config"
	"gregor/internal/config/dlq"
)

// GroupSettings changes the settings of a group.
type GroupSettings struct {
	Group  manifest.Group
	Set    []manifest.Setting
	Remove []string
}

func (p *planner) group(want manifest.Group) {
	if want.Absent {
		want.Config = nil
	}

	have := p.state.Groups[want.Name]
	step, change := GroupSettings{Group: want}, Change{Kind: "group settings", Name: want.Name}
	undeclared := maps.Clone(have)
	for _, s := range want.Config {
		delete(undeclared, s.Name)
		old, isSet := have[s.Name]
		switch {
		case !isSet:
			change.Details = append(change.Details, "+ "+settingText(s.Name, s.Value))
		case old != s.Value:
			change.Details = append(change.Details, "~ "+settingText(s.Name, old)+" -> "+units.Format(s.Name, s.Value))
		default:
			continue
		}
		p.checkSetting(config.Groups, s)
		step.Set = append(step.Set, s)
	}

	step.Remove = slices.Sorted(maps.Keys(undeclared))
	for _, name := range step.Remove {
		change.Details = append(change.Details, "- "+settingText(name, have[name]))
	}
	keepsLetters := slices.ContainsFunc(want.Config, func(s manifest.Setting) bool { return s.Name == dlq.GroupTopic && s.Value != "" })
	if have[dlq.GroupTopic] != "" && !keepsLetters {
		change.cannotBeUndone("records that the group gives up on are skipped without a dead letter")
	}

	if len(change.Details) > 0 {
		p.Groups = append(p.Groups, step)
	}
	p.record(want.Entry, len(have) > 0, change)
}

// groups returns the sorted declarations of the groups that have settings.
func (s State) groups() (list []manifest.Group) {
	for _, name := range slices.Sorted(maps.Keys(s.Groups)) {
		g := manifest.Group{Name: name}
		for _, setting := range slices.Sorted(maps.Keys(s.Groups[name])) {
			g.Config = append(g.Config, manifest.Setting{Name: setting, Value: s.Groups[name][setting]})
		}
		if len(g.Config) > 0 {
			list = append(list, g)
		}
	}
	return list
}

func (p *pruner) groups() {
	for _, have := range p.state.groups() {
		isDeclared := slices.ContainsFunc(p.file.Groups, func(g manifest.Group) bool { return g.Name == have.Name })
		if !isDeclared && p.prefixes.Match(have.Name) {
			p.deletesIn["groups"] = true
			p.file.Groups = append(p.file.Groups, manifest.Group{Entry: pruned, Name: have.Name})
		}
	}
}
