// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/command"
	"gregor/internal/client/retention"
	"gregor/internal/config"
)

type settingsKind int

const (
	topicSettings settingsKind = iota
	groupSettings
	brokerSettings
)

// configTarget is what gregor config shows or changes.
type configTarget struct {
	kind   settingsKind
	name   string  // of a topic or a group
	broker []int32 // one id, or none for the default of all brokers
}

// parseConfigTarget is not ambiguous, because the name of a topic has no colon.
func parseConfigTarget(text string) (configTarget, error) {
	switch kind, name, hasKind := strings.Cut(text, ":"); {
	case text == "brokers":
		return configTarget{kind: brokerSettings}, nil
	case !hasKind:
		return configTarget{kind: topicSettings, name: text}, nil
	case kind == "topic" && name != "":
		return configTarget{kind: topicSettings, name: name}, nil
	case kind == "group" && name != "":
		return configTarget{kind: groupSettings, name: name}, nil
	case kind == "broker":
		id, err := strconv.ParseInt(name, 10, 32)
		if err != nil {
			return configTarget{}, command.Usagef("%s: expected broker:ID", text)
		}
		return configTarget{kind: brokerSettings, broker: []int32{int32(id)}}, nil
	}
	return configTarget{}, command.Usagef("%s: expected TOPIC, group:GROUP, broker:ID or brokers", text)
}

// configName returns the argument of gregor config that stands for a topic.
func configName(topic string) string {
	if topic == "brokers" {
		return "topic:" + topic
	}
	return topic
}

func (t configTarget) table() *config.Table {
	tables := [...]*config.Table{topicSettings: config.Topics, groupSettings: config.Groups, brokerSettings: config.Brokers}
	return tables[t.kind]
}

func (t configTarget) resourceType() kmsg.ConfigResourceType {
	types := [...]kmsg.ConfigResourceType{
		topicSettings: kmsg.ConfigResourceTypeTopic, groupSettings: kmsg.ConfigResourceTypeGroupConfig,
		brokerSettings: kmsg.ConfigResourceTypeBroker,
	}
	return types[t.kind]
}

// checkNames notices a group that was named like a topic. The brokers check everything else.
func (t configTarget) checkNames(changes []kadm.AlterConfig) error {
	for _, change := range changes {
		if t.kind == topicSettings && config.Topics.Lookup(change.Name) == nil && config.Groups.Lookup(change.Name) != nil {
			return command.Usagef("%s is a setting of groups; name the group as group:%s", change.Name, t.name)
		}
	}
	return nil
}

func (t configTarget) describe(ctx context.Context, cl *kgo.Client) (kadm.ResourceConfigs, error) {
	if t.kind == topicSettings {
		return kadm.NewClient(cl).DescribeTopicConfigs(ctx, t.name)
	}
	if t.kind == brokerSettings {
		return kadm.NewClient(cl).DescribeBrokerConfigs(ctx, t.broker...)
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: t.name}}
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return nil, err
	}
	var described kadm.ResourceConfigs
	for _, r := range resp.Resources {
		group := kadm.ResourceConfig{Name: r.ResourceName, Err: kerr.ErrorForCode(r.ErrorCode), ErrMessage: command.Deref(r.ErrorMessage)}
		for _, c := range r.Configs {
			group.Configs = append(group.Configs, kadm.Config{Key: c.Name, Value: c.Value, Source: c.Source})
		}
		described = append(described, group)
	}
	return described, nil
}

// retentionWarning must be called before the changes are made.
func (t configTarget) retentionWarning(ctx context.Context, cl *kgo.Client, change retention.Change) string {
	switch {
	case t.kind == topicSettings:
		return retention.Warning(ctx, cl.Request, kmsg.ConfigResourceTypeTopic, t.name, change)
	case t.kind == groupSettings:
		return ""
	case len(t.broker) == 0:
		return retention.Warning(ctx, cl.Request, kmsg.ConfigResourceTypeBroker, "", change)
	}
	return retention.Warning(ctx, cl.Request, kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(t.broker[0])), change)
}

// alter only has the brokers check the changes if dryRun is set.
func (t configTarget) alter(
	ctx context.Context, cl *kgo.Client, changes []kadm.AlterConfig, dryRun bool,
) (kadm.AlterConfigsResponses, error) {
	switch a := kadm.NewClient(cl); {
	case t.kind == topicSettings && dryRun:
		return a.ValidateAlterTopicConfigs(ctx, changes, t.name)
	case t.kind == topicSettings:
		return a.AlterTopicConfigs(ctx, changes, t.name)
	case t.kind == brokerSettings && dryRun:
		return a.ValidateAlterBrokerConfigs(ctx, changes, t.broker...)
	case t.kind == brokerSettings:
		return a.AlterBrokerConfigs(ctx, changes, t.broker...)
	}
	group := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: t.name}
	for _, change := range changes {
		c := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: change.Name, Value: change.Value, Op: kmsg.IncrementalAlterConfigOpSet}
		if change.Op == kadm.DeleteConfig {
			c.Op = kmsg.IncrementalAlterConfigOpDelete
		}
		group.Configs = append(group.Configs, c)
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources, req.ValidateOnly = append(req.Resources, group), dryRun
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return nil, err
	}
	var results kadm.AlterConfigsResponses
	for _, r := range resp.Resources {
		results = append(results, kadm.AlterConfigsResponse{Err: kerr.ErrorForCode(r.ErrorCode), ErrMessage: command.Deref(r.ErrorMessage)})
	}
	return results, nil
}

func completeConfigTargets(c *command.Connection) cobra.CompletionFunc {
	return func(cmd *cobra.Command, have []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if len(have) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		targets, _ := c.CompleteTopics(cmd, nil, prefix)
		if strings.HasPrefix(prefix, "g") {
			groups, _ := c.CompleteGroups(cmd, nil, "")
			for _, group := range groups {
				targets = append(targets, "group:"+group)
			}
		}
		return command.Candidates(append(targets, "brokers"), nil, prefix)
	}
}

// completeConfigChange completes the target, and then its settings.
func completeConfigChange(c *command.Connection) cobra.CompletionFunc {
	return func(cmd *cobra.Command, have []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if len(have) == 0 {
			return completeConfigTargets(c)(cmd, have, prefix)
		}
		return command.CompleteAssignments(tableOfArguments(have))(cmd, have, prefix)
	}
}

func completeSettingNames(_ *cobra.Command, have []string, prefix string) ([]string, cobra.ShellCompDirective) {
	return command.Candidates(tableOfArguments(have).Names(), nil, prefix)
}

// tableOfArguments returns the settings of the target on a command line, and those of topics while there is none.
func tableOfArguments(have []string) *config.Table {
	var target configTarget
	if len(have) > 0 {
		target, _ = parseConfigTarget(have[0])
	}
	return target.table()
}
