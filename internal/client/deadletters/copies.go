// SPDX-License-Identifier: Apache-2.0

package deadletters

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/retention"
	"gregor/internal/config"
	"gregor/internal/config/dlq"
	"gregor/internal/diagnose"
)

// Changes has changes of settings by name. They need not be made yet.
type Changes struct{ Topics, Groups map[string]retention.Change }

// ChangeOf returns the Changes for one resource of any type.
func ChangeOf(kind kmsg.ConfigResourceType, name string, change retention.Change) (c Changes) {
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		c.Topics = map[string]retention.Change{name: change}
	case kmsg.ConfigResourceTypeGroupConfig:
		c.Groups = map[string]retention.Change{name: change}
	}
	return c
}

// CopyWarnings names the groups whose failed jobs cannot be sent back after the changes, if the changes concern that.
func CopyWarnings(ctx context.Context, cl *kgo.Client, c Changes) (warnings []string) {
	ctx, cancel := context.WithTimeout(ctx, warningTimeout)
	defer cancel()

	groups, err := c.concernedGroups(ctx, cl)
	var found []diagnose.Cause
	if err == nil {
		found, err = FindUncopied(ctx, cl, groups, c)
	}
	for _, cause := range found {
		risk, remedy := cause.Advice()
		warnings = append(warnings, cause.Title+". "+risk+" Remedy: "+remedy)
	}
	if err != nil {
		warnings = append(warnings, fmt.Sprintf("It is unknown whether %s deletes failed jobs whose dead letters have no copies: %s",
			config.TopicRetentionFinishedMs, client.ErrorText(err)))
	}
	return warnings
}

func (c Changes) concernedGroups(ctx context.Context, cl *kgo.Client) ([]string, error) {
	groups, topics := touching(c.Groups, dlq.GroupTopic, dlq.GroupCopies), touching(c.Topics, retention.GroupKeys...)
	if len(topics) == 0 {
		return groups, nil
	}
	before, err := retention.ReadGroupSettings(ctx, cl.Request, topics...)
	for _, topic := range topics {
		if after := config.GroupRetentionOf(c.Topics[topic].ApplyTo(before[topic])); after.DeletesFinished() {
			groups = append(groups, after.Groups...)
		}
	}
	return groups, err
}

func touching(changes map[string]retention.Change, keys ...string) []string {
	return slices.DeleteFunc(slices.Collect(maps.Keys(changes)), func(name string) bool { return !changes[name].Touches(keys...) })
}

// FindUncopied examines the groups as they are after the changes. After an error, it also returns what it could find.
func FindUncopied(ctx context.Context, cl *kgo.Client, groups []string, c Changes) (found []diagnose.Cause, _ error) {
	before, refusal := admin.GroupSettings(ctx, cl, groups...)
	groups = slices.DeleteFunc(admin.SortedSet(groups), func(group string) bool {
		own := c.Groups[group].ApplyTo(before[group])
		return strings.TrimSpace(own[dlq.GroupTopic]) == "" || config.IsTrue(own[dlq.GroupCopies])
	})
	if len(groups) == 0 {
		return nil, refusal
	}

	topics, err := retention.ReadGroupSettings(ctx, cl.Request)
	for topic, change := range c.Topics {
		topics[topic] = change.ApplyTo(topics[topic])
	}
	maps.DeleteFunc(topics, func(_ string, own map[string]string) bool { return !config.GroupRetentionOf(own).DeletesFinished() })
	for _, group := range groups {
		if naming := topics.Naming(group); len(naming) > 0 {
			found = append(found, diagnose.UncopiedCause(group, naming))
		}
	}
	if refusal != nil {
		return found, refusal
	}
	return found, err
}
