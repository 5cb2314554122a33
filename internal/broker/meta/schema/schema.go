// SPDX-License-Identifier: Apache-2.0

// Package schema gives meta/plan the definitions of settings in package config, so that
// neither of the two depends on the other.
//
// Concurrency: reads the settings in force through config.Live; safe anywhere.
package schema

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/config"
)

// Schema is a plan.Schema over the settings in force.
type Schema struct {
	Live *config.Live
	// Here: dynamic settings of brokers are checked together with this node's properties
	// file, as the broker that receives the request does. Otherwise they are checked alone,
	// as the controller does, which does not know the broker's file.
	Here bool
}

var _ plan.Schema = Schema{}

func table(t meta.ResourceType) *config.Table {
	switch t {
	case meta.TopicResource:
		return config.Topics
	case meta.BrokerResource:
		return config.Brokers
	case meta.GroupResource:
		return config.Groups
	default:
		return config.ClientMetrics
	}
}

// IsList tells whether a key can be appended to.
func (s Schema) IsList(t meta.ResourceType, key string) bool {
	p := table(t).Lookup(key)
	return p != nil && p.Type == config.List
}

// Default is the value that a resource without the key has.
func (s Schema) Default(t meta.ResourceType, key string) (string, bool) {
	settings := s.Live.Settings()
	if t == meta.TopicResource {
		return settings.Broker().TopicDefault(key)
	}
	p := table(t).Lookup(key)
	if p == nil || p.Null {
		return "", false
	}
	return p.Default, true
}

// Validate checks all settings that a resource would have.
func (s Schema) Validate(r meta.Resource, all, old map[string]string) error {
	settings := s.Live.Settings()
	if r.Type != meta.BrokerResource {
		all = table(r.Type).WithoutStale(all, old)
	}
	var err error
	switch r.Type {
	case meta.TopicResource:
		err = config.ValidateGroupRetentionOf(r.Name, all)
		if err == nil {
			err = settings.Broker().ValidateTopic(all)
		}
		if err == nil {
			err = config.ValidateTieringChange(r.Name, all, old)
		}
	case meta.GroupResource:
		err = settings.ValidateGroup(all)
	case meta.ClientMetricsResource:
		err = config.ValidateClientMetrics(all)
	case meta.BrokerResource:
		own := r.Name != ""
		if s.Here {
			err = settings.ValidateBrokerForClient(all, own)
		} else {
			err = config.ValidateDynamic(all, old, own)
		}
	}
	if err == nil {
		return nil
	}
	// Kafka answers INVALID_REQUEST for brokers (KAFKA-13609).
	kind := kerr.InvalidConfig
	var invalid *config.InvalidError
	if r.Type == meta.BrokerResource || (errors.As(err, &invalid) && invalid.Request) {
		kind = kerr.InvalidRequest
	}
	return &plan.Failure{Kind: kind, Message: err.Error()}
}

// Topic lists every setting of a topic that has only set, by name.
func (s Schema) Topic(_ *meta.Image, set map[string]string) []plan.TopicSetting {
	described := s.Live.Settings().DescribeTopic(set)
	out := make([]plan.TopicSetting, 0, len(described))
	for i := range described {
		d := &described[i]
		t := plan.TopicSetting{Name: d.Name, Source: d.Source, ReadOnly: d.ReadOnly, Sensitive: d.Sensitive}
		if !d.Null {
			t.Value = &d.Value
		}
		out = append(out, t)
	}
	return out
}
