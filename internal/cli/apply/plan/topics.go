// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/cli/apply/manifest"
	"gregor/internal/client/retention"
	"gregor/internal/client/units"
	"gregor/internal/config"
)

// Settings changes the settings of a topic.
type Settings struct {
	Topic  manifest.Topic
	Set    []manifest.Setting
	Remove []string
}

// isImplied tells the settings that the controller gives to a conditional topic. A file need not list them.
func (t Topic) isImplied(name string) bool {
	return config.IsConditional(t.Own[config.TopicKeys]) && config.IsRetentionLimit(name) && t.Own[name] == config.NoLimit
}

func (p *planner) topics(topics []manifest.Topic) {
	created := map[string]string{}
	for _, want := range topics {
		have, exists := p.state.Topics[want.Name]
		change := Change{Kind: "topic", Name: want.Name}
		switch {
		case want.Absent && exists:
			p.delete(want, have, &change)
		case want.Absent:
		case exists:
			want = p.withFittingFlush(p.withoutCopied(want, have), have)
			p.resize(want, have, &change)
			p.configure(want, have, &change)
		default:
			p.checkCollision(want, created)
			p.create(p.withFittingFlush(want, have), &change)
		}
		p.record(want.Entry, exists, change)
	}
}

func (p *planner) delete(want manifest.Topic, have Topic, change *Change) {
	if have.isOn(protected) {
		p.problems.Addf(want.Line, "topic %s is protected, so it cannot be deleted. %s", want.Name, config.HowToEndProtection(want.Name))
	}
	if have.Link != "" {
		p.Warnings.Addf(want.Line, "topic %s is a mirror, which link %s copies anew unless it is paused or excludes it", want.Name, have.Link)
	}

	p.Delete = append(p.Delete, want)
	p.DeletedIDs = append(p.DeletedIDs, have.ID)
	change.Details = []string{"- all its records"}
	change.LosesData = true
	change.cannotBeUndone(recordsAreDeleted)
}

const recordsAreDeleted = "records are deleted"

// checkCollision finds what brokers would refuse only after they have created the first of two topics.
func (p *planner) checkCollision(t manifest.Topic, created map[string]string) {
	folded := strings.ReplaceAll(t.Name, ".", "_")
	if other, ok := created[folded]; ok {
		p.problems.Addf(t.Line, "topic %s collides with %s, because brokers do not tell '.' from '_'", t.Name, other)
	}
	created[folded] = t.Name
}

func (p *planner) create(t manifest.Topic, change *Change) {
	p.Create = append(p.Create, t)
	change.Details = []string{"+ partitions: " + countOr(t.Partitions, "default") + ", replicas: " + countOr(t.Replicas, "default")}
	for _, s := range t.Config {
		p.checkSetting(config.Topics, s)
		change.Details = append(change.Details, "+ "+settingText(s.Name, s.Value))
	}
}

func countOr(n int, ifZero string) string {
	if n == 0 {
		return ifZero
	}
	return strconv.Itoa(n)
}

func settingText(name, value string) string { return name + ": " + units.Format(name, value) }

// checkSetting leaves unknown names to the brokers, which may be of another make or version.
func (p *planner) checkSetting(table *config.Table, s manifest.Setting) {
	property := table.Lookup(s.Name)
	if property == nil {
		return
	}
	if _, err := property.Parse(s.Value); err != nil {
		p.problems.Addf(s.Line, "%w", err)
	}
}

func (p *planner) resize(want manifest.Topic, have Topic, change *Change) {
	if want.Replicas != 0 && want.Replicas != have.Replicas {
		p.problems.Addf(want.ReplicasLine, "the replication factor of topic %s is %s, not %d, and apply does not move replicas; "+
			"change it with gregor cluster balance --topic %[1]s --replicas %[3]d --execute", want.Name, countOr(have.Replicas, "mixed"), want.Replicas)
	}

	switch {
	case want.Partitions > have.Partitions && config.IsConditional(have.Own[config.TopicKeys]):
		p.problems.Addf(want.PartitionsLine, "topic %s has gregor.keys: conditional, which fixes its number of partitions; write partitions: %d",
			want.Name, have.Partitions)
	case want.Partitions > have.Partitions:
		p.Grow = append(p.Grow, want)
		detail := fmt.Sprintf("~ partitions: %d -> %d (keys may go to other partitions than before)", have.Partitions, want.Partitions)
		change.Details = append(change.Details, detail)
		change.cannotBeUndone("a topic cannot get fewer partitions")
	case want.Partitions != 0 && want.Partitions < have.Partitions:
		p.problems.Addf(want.PartitionsLine, "topic %[1]s has %[2]d partitions, and cannot get fewer; write partitions: %[2]d, "+
			"or first delete it and its records with gregor topic delete %[1]s", want.Name, have.Partitions)
	}
}

func (p *planner) configure(want manifest.Topic, have Topic, change *Change) {
	step, after := p.settingsStep(want, have)
	if err := config.ValidateKeysChange(have.Own[config.TopicKeys], after[config.TopicKeys]); err != nil {
		p.problems.Addf(want.Line, "topic %s: %w", want.Name, err)
		return
	}
	if err := p.checkFlushReplicas(want, have, after); err != nil {
		p.problems.Addf(want.Line, "topic %s: %w", want.Name, err)
		return
	}

	losses := p.losses(have, after)
	harm := retention.Topic{Own: have.Own}.HarmOf(slices.Collect(maps.Values(losses)))
	for _, s := range step.Set {
		detail := "+ " + settingText(s.Name, s.Value)
		if loss, loses := losses[s.Name]; loses {
			detail = change.noteLoss(loss)
		} else if old, isSet := have.Own[s.Name]; isSet {
			detail = "~ " + settingText(s.Name, old) + " -> " + units.Format(s.Name, s.Value)
		}
		if reason := lastingEffect(s, have); reason != "" {
			change.cannotBeUndone(reason)
		}
		change.Details = append(change.Details, detail)
		delete(losses, s.Name)
	}

	for _, name := range step.Remove {
		if _, loses := losses[name]; loses {
			p.problems.Addf(want.Line, "topic %s has %s, which the file leaves out, and the default may delete records; "+
				"add the value that you want to its config", want.Name, settingText(name, have.Own[name]))
		}
		change.Details = append(change.Details, "- "+settingText(name, have.Own[name]))
		delete(losses, name)
	}
	for _, name := range slices.Sorted(maps.Keys(losses)) {
		change.Details = append(change.Details, change.noteLoss(losses[name]))
	}
	if harm != "" {
		change.Details = append(change.Details, harm)
	}

	if len(step.Set)+len(step.Remove) > 0 {
		p.Configure = append(p.Configure, step)
		p.warnOfUnknownMirror(step)
	}
}

// settingsStep returns what differs, and the topic's own settings afterwards.
func (p *planner) settingsStep(want manifest.Topic, have Topic) (step Settings, after map[string]string) {
	step, after = Settings{Topic: want}, map[string]string{}
	for _, s := range want.Config {
		after[s.Name] = s.Value
		if old, isSet := have.Own[s.Name]; !isSet || old != s.Value {
			p.checkSetting(config.Topics, s)
			step.Set = append(step.Set, s)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(have.Own)) {
		switch _, declared := after[name]; {
		case declared:
		case have.isImplied(name) || p.keepsUndeclared(want, have, name):
			after[name] = have.Own[name]
		default:
			step.Remove = append(step.Remove, name)
		}
	}
	return step, after
}
