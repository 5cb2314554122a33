// SPDX-License-Identifier: Apache-2.0

package plan

import "gregor/internal/broker/meta"

// Policies may refuse what is valid; nil refuses nothing. Their errors are Kafka's.
// Source: ReplicationControlManager.createTopic, ConfigurationControlManager.validateAlterConfig.
type Policies struct {
	Topic func(name string, partitions []*meta.Partition, configs map[string]string) error
	// Configs gets the settings of a resource that change, also those of a new topic.
	//
	// Differs from Kafka: it also gets those that AlterConfigs removes by leaving them out, so that
	// the older request is no way around the policy.
	Configs func(r meta.Resource, set map[string]string, deleted []string) error
}

func (p Policies) checkTopic(name string, partitions []*meta.Partition, set map[string]string, configs []meta.Record) error {
	if _, err := p.checkConfigs(configs, nil); err != nil || p.Topic == nil {
		return err
	}
	return p.Topic(name, partitions, set)
}

// checkConfigs passes on the decision about the settings of one resource, unless the policy refuses it.
func (p Policies) checkConfigs(records []meta.Record, err error) ([]meta.Record, error) {
	if err != nil || p.Configs == nil || len(records) == 0 {
		return records, err
	}
	set := map[string]string{}
	var deleted []string
	for _, r := range records {
		switch c := r.(meta.ConfigRecord); {
		case c.IsLogout(c.Key):
		case c.Value == nil:
			deleted = append(deleted, c.Key)
		default:
			set[c.Key] = *c.Value
		}
	}
	if len(set)+len(deleted) == 0 {
		return records, nil
	}
	if err := p.Configs(records[0].(meta.ConfigRecord).Resource, set, deleted); err != nil {
		return nil, err
	}
	return records, nil
}
