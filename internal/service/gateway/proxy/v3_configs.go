// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
)

// configOwner is the topic or the broker of the path, or else the defaults of all brokers.
type configOwner struct {
	kind       kmsg.ConfigResourceType
	name, path string
	field      string // which names the owner in a response
	value      any
}

func (c *call) configOwner() (configOwner, error) {
	topic, broker := c.path("topic"), c.path("broker")
	switch {
	case topic != "":
		path := pathOf("topics", topic, "configs")
		return configOwner{kind: kmsg.ConfigResourceTypeTopic, name: topic, path: path, field: "topic_name", value: topic}, nil
	case broker == "":
		return configOwner{kind: kmsg.ConfigResourceTypeBroker, path: "/broker-configs", field: "config_type", value: "BROKER"}, nil
	}
	brokers, err := loadBrokers(c)
	if err != nil {
		return configOwner{}, err
	}
	for _, b := range brokers {
		if b.path == pathOf("brokers", broker) {
			return configOwner{
				kind: kmsg.ConfigResourceTypeBroker, name: broker, path: b.path + "/configs",
				field: "broker_id", value: b.fields["broker_id"],
			}, nil
		}
	}
	return configOwner{}, errorf(http.StatusNotFound, "Broker %.20s cannot be found.", broker)
}

type describedConfig = kmsg.DescribeConfigsResponseResourceConfig

func (c *call) describeConfigs(owner configOwner) ([]describedConfig, error) {
	req := kmsg.DescribeConfigsRequest{
		IncludeSynonyms: true,
		Resources:       []kmsg.DescribeConfigsRequestResource{{ResourceType: owner.kind, ResourceName: owner.name}},
	}
	resp, err := req.RequestWith(c.ctx, c.kafka)
	if err != nil {
		return nil, err
	}
	if len(resp.Resources) == 0 {
		return nil, errEmptyResponse
	}
	r := resp.Resources[0]
	slices.SortFunc(r.Configs, func(a, b describedConfig) int { return cmp.Compare(a.Name, b.Name) })
	return r.Configs, client.CodeError(r.ErrorCode, r.ErrorMessage)
}

func loadConfigs(c *call) (list []resource, err error) {
	owner, err := c.configOwner()
	if err != nil {
		return nil, err
	}
	configs, err := c.describeConfigs(owner)
	for _, config := range configs {
		synonyms := []object{}
		for _, s := range config.ConfigSynonyms {
			synonyms = append(synonyms, object{"name": s.Name, "value": s.Value, "source": s.Source.String()})
		}
		list = append(list, resource{owner.path + pathOf(config.Name), object{
			owner.field: owner.value, "name": config.Name, "value": config.Value, "source": config.Source.String(), "synonyms": synonyms,
			"is_default": config.Source == kmsg.ConfigSourceDefaultConfig, "is_read_only": config.ReadOnly,
			"is_sensitive": config.IsSensitive,
		}})
	}
	return list, err
}

type configChange struct {
	configDetails
	Name, Operation string
	Value           any `body:"essential"` // people write numbers and booleans without quotes
}

func (c configChange) text() *string {
	if c.Value == nil {
		return nil
	}
	return new(fmt.Sprint(c.Value))
}

func alterConfigs(c *call) (any, error) {
	var sent struct {
		describedResource
		Data         []configChange
		ValidateOnly bool `json:"validate_only"`
	}
	if err := c.read(&sent); err != nil {
		return nil, err
	}
	if sent.Data == nil {
		return nil, errorf(http.StatusBadRequest, `Expected {"data":[{"name":…,"value":…}]}.`)
	}
	return nil, c.changeConfigs(sent.ValidateOnly, sent.Data...)
}

func setConfig(c *call) (any, error) {
	var sent configChange
	if err := c.read(&sent); err != nil {
		return nil, err
	}
	if sent.Value == nil || (sent.Name != "" && sent.Name != c.path("name")) || !strings.EqualFold(cmp.Or(sent.Operation, "SET"), "SET") {
		return nil, errorf(http.StatusBadRequest, `Expected {"value":…}.`)
	}
	return nil, c.changeConfigs(false, configChange{Name: c.path("name"), Value: sent.Value})
}

func resetConfig(c *call) (any, error) {
	return nil, c.changeConfigs(false, configChange{Name: c.path("name"), Operation: "DELETE"})
}

func (c *call) changeConfigs(validateOnly bool, changes ...configChange) error {
	owner, err := c.configOwner()
	if err != nil {
		return err
	}
	r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: owner.kind, ResourceName: owner.name}
	for _, change := range changes {
		op := slices.Index([]string{"SET", "DELETE"}, strings.ToUpper(cmp.Or(change.Operation, "SET"))) // Kafka's numbers
		if op < 0 {
			return errorf(http.StatusBadRequest, "operation must be SET or DELETE.")
		}
		r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{
			Name: change.Name, Op: kmsg.IncrementalAlterConfigOp(op), Value: change.text(),
		})
	}
	req := kmsg.IncrementalAlterConfigsRequest{ValidateOnly: validateOnly, Resources: []kmsg.IncrementalAlterConfigsRequestResource{r}}
	resp, err := req.RequestWith(c.ctx, c.kafka)
	if err != nil {
		return err
	}
	if len(resp.Resources) == 0 {
		return errEmptyResponse
	}
	return client.CodeError(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
}
