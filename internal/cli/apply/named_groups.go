// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"context"
	"fmt"

	"gregor/internal/cli/apply/manifest"
	"gregor/internal/cli/apply/plan"
	"gregor/internal/cli/command"
	"gregor/internal/client/deadletters"
	"gregor/internal/client/retention"
	"gregor/internal/client/usage"
	"gregor/internal/config"
)

// warnOfNamedGroups prints the risks of each value of gregor.retention.groups that the plan sets, such as a misspelt name.
func (a *applier) warnOfNamedGroups(ctx context.Context, p plan.Plan) {
	warn := func(t manifest.Topic, settings []manifest.Setting) {
		for _, s := range settings {
			if s.Name != config.TopicRetentionGroups {
				continue
			}
			// A topic has at least one partition, also if the file does not say how many.
			for _, warning := range usage.NamedGroupWarnings(ctx, a.client, t.Name, max(t.Partitions, 1), config.RetentionGroups(s.Value)) {
				fmt.Fprintln(a.Env.Err, "warning:", command.EscapeControls(warning))
			}
		}
	}
	for _, t := range p.Create {
		warn(t, t.Config)
	}
	for _, step := range p.Configure {
		warn(step.Topic, step.Set)
	}
}

// warnOfMissingCopies names the groups whose failed jobs cannot be sent back after the plan.
func (a *applier) warnOfMissingCopies(ctx context.Context, p plan.Plan) {
	changes := deadletters.Changes{Topics: map[string]retention.Change{}, Groups: map[string]retention.Change{}}
	for _, t := range p.Create {
		changes.Topics[t.Name] = changeOf(t.Config, nil)
	}
	for _, step := range p.Configure {
		changes.Topics[step.Topic.Name] = changeOf(step.Set, step.Remove)
	}
	for _, step := range p.Groups {
		changes.Groups[step.Group.Name] = changeOf(step.Set, step.Remove)
	}
	for _, warning := range deadletters.CopyWarnings(ctx, a.client, changes) {
		fmt.Fprintln(a.Env.Err, "warning:", command.EscapeControls(warning))
	}
}

func changeOf(set []manifest.Setting, remove []string) retention.Change {
	change := retention.Change{}
	for _, c := range settingChanges(set, remove) {
		change[c.Name] = c.Value
	}
	return change
}
