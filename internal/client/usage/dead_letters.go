// SPDX-License-Identifier: Apache-2.0

package usage

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client/admin"
	"gregor/internal/config"
	"gregor/internal/config/dlq"
	"gregor/internal/diagnose"
)

// DeadLetterUse says which share groups write their dead letters to a topic. Such a topic is in use although no group reads it.
type DeadLetterUse struct {
	Groups []string
	// Unknown reports that the topic takes dead letters, and that the settings of some groups could not be read.
	Unknown bool
}

// ReadDeadLetterUse returns the use of each topic that has one. It asks for the settings of groups only if one of the topics takes dead
// letters, or has settings that cannot be read.
func ReadDeadLetterUse(ctx context.Context, cl *kgo.Client, topics ...string) map[string]DeadLetterUse {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()

	described, err := kadm.NewClient(cl).DescribeTopicConfigs(ctx, topics...)
	takesThem := map[string]bool{}
	for _, t := range described {
		if slices.ContainsFunc(t.Configs, func(c kadm.Config) bool { return c.Key == dlq.TopicEnable && config.IsTrue(c.MaybeValue()) }) {
			takesThem[t.Name] = true
		}
	}
	if err == nil && len(takesThem) == 0 {
		return nil
	}

	groups, unlisted := admin.GroupsWithSettings(ctx, cl)
	settings, unread := admin.GroupSettings(ctx, cl, groups...)
	uses := map[string]DeadLetterUse{}
	for topic := range takesThem {
		uses[topic] = DeadLetterUse{Unknown: unlisted != nil || unread != nil}
	}
	for _, group := range slices.Sorted(maps.Keys(settings)) {
		if topic := strings.TrimSpace(settings[group][dlq.GroupTopic]); slices.Contains(topics, topic) {
			uses[topic] = DeadLetterUse{Groups: append(uses[topic].Groups, group), Unknown: uses[topic].Unknown}
		}
	}
	return uses
}

// describe returns a sentence, or "" if the topic has no such use.
func (u DeadLetterUse) describe() string {
	switch {
	case len(u.Groups) > 0:
		return "The topic is in use as the dead-letter topic of " + diagnose.List(u.Groups) + ", and keeps the failed jobs for a redrive."
	case u.Unknown:
		return "The topic takes dead letters, and it is unknown which groups keep their failed jobs in it."
	}
	return ""
}
