// SPDX-License-Identifier: Apache-2.0

package configs

import (
	"strings"

	"gregor/internal/client/deadletters"
	"gregor/internal/client/retention"
	"gregor/internal/client/usage"
	"gregor/internal/config"
	"gregor/internal/service/console/area/topics"
	"gregor/internal/service/console/route"
)

// warnOfNamedGroups adds the risks of the groups in a new value of gregor.retention.groups.
func warnOfNamedGroups(c *route.Call, p *route.Plan, in ConfigChange) {
	if in.Kind != "topic" || in.Setting != config.TopicRetentionGroups || in.Unset {
		return
	}
	partitions := 0
	if _, t, err := c.Topic(in.Name); err == nil {
		partitions = len(t.Partitions)
	}
	warnings := usage.NamedGroupWarnings(c.Ctx, c.Client(), in.Name, partitions, config.RetentionGroups(in.Value))
	p.Warning = strings.TrimSpace(p.Warning + " " + strings.Join(warnings, " "))
}

func (in ConfigChange) change() retention.Change {
	if in.Unset {
		return retention.Change{in.Setting: nil}
	}
	return retention.Change{in.Setting: &in.Value}
}

// warnOfMissingCopies adds the groups whose failed jobs cannot be sent back after the change.
func warnOfMissingCopies(c *route.Call, p *route.Plan, in ConfigChange) {
	warnings := deadletters.CopyWarnings(c.Ctx, c.Client(), deadletters.ChangeOf(in.resourceType(), in.Name, in.change()))
	p.Warning = strings.TrimSpace(p.Warning + " " + strings.Join(warnings, " "))
}

// describeRetention completes the plan for a change by which records are deleted sooner. Where the loss cannot be estimated, the
// warning alone stays.
func describeRetention(c *route.Call, p *route.Plan, in ConfigChange) {
	change := in.change()
	warning := retention.Warning(c.Ctx, c.Client().Request, in.resourceType(), in.Name, change)
	if warning == "" {
		if in.Kind == "topic" && retention.IgnoresLimit(c.Ctx, c.Client(), in.Name, change) {
			p.Warning = retention.NoEffect
		}
		return
	}

	p.Warning = warning + " This cannot be undone."
	if in.Kind != "topic" {
		return
	}
	s, t, err := c.Topic(in.Name)
	if err != nil {
		// Changing settings does not need Describe.
		return
	}
	p.Warning = warning + " " + topics.LossWarning(c, s, t)

	// A limit goes on deleting, so the estimate may grow until the click. A promise that nothing is deleted must still hold then.
	estimate := retention.Estimate(c.Ctx, c.Client(), t.Name, topics.Extents(t), change)
	c.DependOn("no records are deleted now: %t", estimate.DeletesNothingNow)
	p.Summary = strings.TrimSpace(p.Summary + " " + route.AsShown(c, "estimate", estimate.Text))
}
