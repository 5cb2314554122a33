// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
)

func init() {
	areas = append(areas, area{name: "configs", routes: func() []route {
		return []route{
			read("configs", "DescribeConfigs on the topic, group or cluster", readConfigs).every(servicePeriod),
			change("configs/set", "AlterConfigs on the topic, group or cluster", setConfig),
		}
	}})
}

// configOwner is a topic, a group or a broker.
type configOwner struct{ Kind, Name string }

type configRow struct {
	Name, Value, Source, Documentation string
	Own                                bool // set on this topic, group or broker
	ReadOnly, Secret                   bool
}

const hiddenValue = "[hidden]"

func (o configOwner) resourceType() kmsg.ConfigResourceType {
	return map[string]kmsg.ConfigResourceType{"topic": kmsg.ConfigResourceTypeTopic, "broker": kmsg.ConfigResourceTypeBroker, "group": kmsg.ConfigResourceTypeGroupConfig}[o.Kind]
}

func (c *call) needOnConfigs(of configOwner, op acl.Operation) error {
	switch {
	case of.resourceType() == 0 || of.Name == "":
		return invalid("Name a topic, a group or a broker.")
	case of.Kind == "topic":
		return c.need(acl.Topic, op, of.Name)
	case of.Kind == "group":
		return c.need(acl.Group, op, of.Name)
	}
	return c.need(acl.Cluster, op, acl.ClusterName)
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
	return "Default"
}

func readConfigs(c *call, of configOwner) (rows []configRow, err error) {
	if err := c.needOnConfigs(of, acl.DescribeConfigs); err != nil {
		return nil, err
	}
	req := kmsg.DescribeConfigsRequest{IncludeDocumentation: true, Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: of.resourceType(), ResourceName: of.Name}}}
	resp, err := req.RequestWith(c.ctx, c.client())
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Resources {
		err = client.CodeError(r.ErrorCode, r.ErrorMessage)
		for _, x := range r.Configs {
			from := configSource(x.Source)
			row := configRow{x.Name, *cmp.Or(x.Value, new(string)), from, *cmp.Or(x.Documentation, new(string)), strings.EqualFold(from, of.Kind), x.ReadOnly, x.IsSensitive}
			if row.Secret {
				row.Value = hiddenValue
			}
			rows = append(rows, row)
		}
	}
	slices.SortFunc(rows, func(a, b configRow) int { return cmp.Compare(a.Name, b.Name) })
	return rows, err
}

type configChange struct {
	configOwner
	Setting, Value string
	Unset          bool
}

func (c *call) currentConfig(of configOwner, name string) (configRow, error) {
	rows, err := readConfigs(c, of)
	i := slices.IndexFunc(rows, func(r configRow) bool { return r.Name == name })
	if i < 0 {
		return configRow{}, cmp.Or(err, invalid("A %s of this cluster has no setting %.100s.", of.Kind, name))
	}
	return rows[i], nil
}

func setConfig(c *call, in configChange) (*plan, error) {
	if err := c.needOnConfigs(in.configOwner, acl.AlterConfigs); err != nil {
		return nil, err
	}
	old, err := c.currentConfig(in.configOwner, in.Setting)
	if err != nil {
		return nil, err
	}
	p := &plan{Summary: fmt.Sprintf("Changes %s of %s %s.", in.Setting, in.Kind, in.Name), Columns: []string{"Old value", "New value"}, Done: "Changed " + in.Setting + "."}
	switch {
	case in.Unset:
		p.addRow(old.Value, "the default")
	case old.Secret:
		p.addRow(hiddenValue, hiddenValue)
	default:
		p.addRow(old.Value, in.Value)
	}
	if target := map[string]string{"topic": in.Name, "broker": "broker:" + in.Name}[in.Kind]; target != "" && in.Unset {
		p.Command = diagnose.Command("config set {} --unset {}", target, in.Setting)
	} else if target != "" && !old.Secret {
		p.Command = diagnose.Command("config set", target, in.Setting+"="+in.Value)
	}
	if name := strings.TrimPrefix(in.Setting, "log."); strings.HasPrefix(name, "retention.") || name == "cleanup.policy" {
		c.describeRetention(p, in, old.Value)
	}
	p.apply = func() error { return c.alterConfig(in) }
	return p, nil
}

func (c *call) alterConfig(in configChange) error {
	x := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: in.Setting, Value: &in.Value}
	if in.Unset {
		x.Op, x.Value = kmsg.IncrementalAlterConfigOpDelete, nil
	}
	req := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{
		{ResourceType: in.resourceType(), ResourceName: in.Name, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{x}},
	}}
	resp, err := req.RequestWith(c.ctx, c.client())
	if err != nil {
		return err
	}
	for _, r := range resp.Resources {
		err = client.CodeError(r.ErrorCode, r.ErrorMessage)
	}
	return err
}
