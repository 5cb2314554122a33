// SPDX-License-Identifier: Apache-2.0

// Package configs shows and changes the settings of topics, groups and brokers.
package configs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/client/deadletters"
	"gregor/internal/client/usage"
	"gregor/internal/config"
	"gregor/internal/config/dlq"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/route"
)

// Area returns the routes of settings.
func Area() route.Area {
	return route.Area{Name: "configs", Routes: []route.Route{
		route.Read("configs", "DescribeConfigs on the topic, group or cluster", readConfigs).Every(route.ServicePeriod),
		route.Change("configs/set", "AlterConfigs on the topic, group or cluster", Set),
	}}
}

// ConfigOwner is a topic, a group or a broker.
type ConfigOwner struct{ Kind, Name string }

type configRow struct {
	Name, Value, Source, Documentation string
	Own                                bool // set on this topic, group or broker
	ReadOnly, Secret                   bool
}

const (
	hiddenValue   = "[hidden]"
	defaultSource = "Default"
)

func (o ConfigOwner) resourceType() kmsg.ConfigResourceType {
	switch o.Kind {
	case "topic":
		return kmsg.ConfigResourceTypeTopic
	case "broker":
		return kmsg.ConfigResourceTypeBroker
	case "group":
		return kmsg.ConfigResourceTypeGroupConfig
	}
	return kmsg.ConfigResourceTypeUnknown
}

func (o ConfigOwner) table() *config.Table {
	switch o.Kind {
	case "broker":
		return config.Brokers
	case "group":
		return config.Groups
	}
	return config.Topics
}

func needOnConfigs(c *route.Call, of ConfigOwner, op acl.Operation) error {
	switch {
	case of.resourceType() == 0 || of.Name == "":
		return route.Invalid("Name a topic, a group or a broker.")
	case of.Kind == "topic":
		return c.Need(acl.Topic, op, of.Name)
	case of.Kind == "group":
		return c.Need(acl.Group, op, of.Name)
	}
	return c.Need(acl.Cluster, op, acl.ClusterName)
}

func configSource(s kmsg.ConfigSource) string {
	switch s {
	case kmsg.ConfigSourceDynamicTopicConfig:
		return "Topic"
	case kmsg.ConfigSourceGroupConfig:
		return "Group"
	case kmsg.ConfigSourceDynamicBrokerConfig:
		return "Broker"
	case kmsg.ConfigSourceDynamicDefaultBrokerConfig:
		return "All brokers"
	case kmsg.ConfigSourceStaticBrokerConfig:
		return "Broker's start"
	}
	return defaultSource
}

func readConfigs(c *route.Call, of ConfigOwner) (rows []configRow, err error) {
	if err := needOnConfigs(c, of, acl.DescribeConfigs); err != nil {
		return nil, err
	}
	req := kmsg.DescribeConfigsRequest{
		IncludeDocumentation: true,
		Resources:            []kmsg.DescribeConfigsRequestResource{{ResourceType: of.resourceType(), ResourceName: of.Name}},
	}
	resp, err := req.RequestWith(c.Ctx, c.Client())
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Resources {
		if err := client.CodeError(r.ErrorCode, r.ErrorMessage); err != nil {
			return nil, err
		}
		for _, described := range r.Configs {
			rows = append(rows, configRowOf(of, described))
		}
	}
	if of.Kind == "topic" {
		rows = append(rows, unsetConsoleRows(c, rows)...)
	}
	slices.SortFunc(rows, func(a, b configRow) int { return cmp.Compare(a.Name, b.Name) })
	return rows, nil
}

// unsetConsoleRows returns the console's own topic settings, which the brokers list only once they are set. Apache Kafka has none.
func unsetConsoleRows(c *route.Call, listed []configRow) (rows []configRow) {
	if s, err := c.Snapshot(); err != nil || !s.HasReports() {
		return nil
	}
	for _, name := range []string{config.TopicDoc, config.TopicMask, config.TopicMaskPreview} {
		if !slices.ContainsFunc(listed, func(r configRow) bool { return r.Name == name }) {
			p := config.Topics.Lookup(name)
			rows = append(rows, configRow{Name: name, Value: p.Default, Source: defaultSource, Documentation: p.Doc})
		}
	}
	return rows
}

func configRowOf(of ConfigOwner, d kmsg.DescribeConfigsResponseResourceConfig) configRow {
	row := configRow{Name: d.Name, Source: configSource(d.Source), ReadOnly: d.ReadOnly, Secret: d.IsSensitive}
	row.Own = strings.EqualFold(row.Source, of.Kind)
	if d.Documentation != nil {
		row.Documentation = *d.Documentation
	}
	if row.Secret {
		row.Value = hiddenValue
	} else if d.Value != nil {
		row.Value = *d.Value
	}
	return row
}

// ConfigChange sets one setting, or returns it to its default.
type ConfigChange struct {
	ConfigOwner
	Setting, Value string
	Unset          bool
}

func currentConfig(c *route.Call, of ConfigOwner, name string) (configRow, error) {
	rows, err := readConfigs(c, of)
	if err != nil {
		return configRow{}, err
	}
	i := slices.IndexFunc(rows, func(r configRow) bool { return r.Name == name })
	if i < 0 {
		return configRow{}, route.Invalid("A %s of this cluster has no setting %.100s.", of.Kind, name)
	}
	return rows[i], nil
}

// Set returns the plan for a change.
func Set(c *route.Call, in ConfigChange) (*route.Plan, error) {
	if err := needOnConfigs(c, in.ConfigOwner, acl.AlterConfigs); err != nil {
		return nil, err
	}
	old, err := currentConfig(c, in.ConfigOwner, in.Setting)
	if err != nil {
		return nil, err
	}
	if !in.Unset && !old.Secret {
		if in.Value, err = route.ParseSetting(in.table(), in.Setting, in.Value); err != nil {
			return nil, err
		}
	}
	switch {
	case in.Unset && !old.Own:
		return &route.Plan{Summary: fmt.Sprintf("The %s has no value of its own for %s.", in.Kind, in.Setting)}, nil
	case !in.Unset && old.Own && !old.Secret && old.Value == in.Value:
		return &route.Plan{Summary: in.Setting + " has this value already."}, nil
	}
	if err := in.send(c.Ctx, c.Validator()); err != nil {
		return nil, err
	}
	if in.Kind == "topic" {
		c.DependOnTopics(in.Name)
	}

	p := &route.Plan{
		Summary: fmt.Sprintf("Changes %s of %s %s.", in.Setting, in.Kind, in.Name),
		Columns: []string{"Old value", "New value"},
		Command: in.command(old.Secret),
		Done:    fmt.Sprintf("Changed %s of %s %s.", in.Setting, in.Kind, in.Name),
		Apply:   func() error { return Alter(c, in) },
	}
	switch {
	case in.Unset:
		p.AddRow(old.Value, "the default")
	case old.Secret:
		p.AddRow(hiddenValue, hiddenValue)
	default:
		p.AddRow(old.Value, in.Value)
	}
	describeRetention(c, p, in)
	warnOfNamedGroups(c, p, in)
	if in.Kind == "topic" && in.Setting == "min.insync.replicas" && !in.Unset {
		p.Warning = usage.AllButOneWarning(c.Ctx, kadm.NewClient(c.Client()), in.Name, 0, in.Value)
	}
	if in.Kind == "topic" && in.Setting == "min.insync.replicas" && in.Unset {
		p.Warning = usage.InheritedMinISRWarning(c.Ctx, kadm.NewClient(c.Client()), in.Name)
	}
	if in.Kind == "topic" && in.Setting == config.TopicFlushReplicas && !in.Unset {
		p.Warning = usage.TurningOnWarning(c.Ctx, kadm.NewClient(c.Client()), in.Name, in.Value)
	}
	if in.Setting == dlq.GroupTopic && !in.Unset {
		p.Warning = deadletters.Warning(c.Ctx, c.Client(), in.Name, in.Value)
	}
	warnOfMissingCopies(c, p, in)
	return p, nil
}

// command returns "" for a group, which gregor config cannot name, and for a value that must not be shown.
func (in ConfigChange) command(secret bool) string {
	target := in.Name
	if in.Kind == "broker" {
		target = "broker:" + in.Name
	}
	switch {
	case in.Kind == "group":
		return ""
	case in.Unset:
		return diagnose.Command("config set {} --unset {}", target, in.Setting)
	case secret:
		return ""
	}
	return diagnose.Command("config set", target, in.Setting+"="+in.Value)
}

// Alter makes a change. It works only while a plan is applied.
func Alter(c *route.Call, in ConfigChange) error { return in.send(c.Ctx, c.Client()) }

func (in ConfigChange) send(ctx context.Context, to kmsg.Requestor) error {
	change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: in.Setting, Value: &in.Value}
	if in.Unset {
		change.Op, change.Value = kmsg.IncrementalAlterConfigOpDelete, nil
	}
	req := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{
		{ResourceType: in.resourceType(), ResourceName: in.Name, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{change}},
	}}
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return err
	}
	for _, r := range resp.Resources {
		if err := client.CodeError(r.ErrorCode, r.ErrorMessage); err != nil {
			return err
		}
	}
	return nil
}
