// SPDX-License-Identifier: Apache-2.0

package registry

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"gregor/internal/service"
	"gregor/internal/service/httpd"
	"gregor/internal/service/registry/store"
	"gregor/internal/service/registry/subjects"
)

const topicSetting = "kafkastore.topic"

// settingNames are those of Confluent's registry, including older ones.
var settingNames = []string{
	topicSetting, "kafkastore.topic.replication.factor", "schema.registry.group.id", "leader.eligibility", "master.eligibility",
	"schema.compatibility.level", "avro.compatibility.level", "mode.mutability", "kafkagroup.session.timeout.ms", "kafkagroup.heartbeat.interval.ms",
	"debug", // in every sample file; without effect
}

type settings struct {
	store      store.Config
	membership store.Membership
	fixedMode  bool
}

func readSettings(env *service.Env) (settings, error) {
	env.WarnUnknown(settingNames, func(name string) bool {
		return httpd.IsSetting(name) || env.Node == nil && (isClientProperty(name) || strings.HasPrefix(name, "config.providers"))
	})
	var errs []error
	number := func(name string, byDefault int) int {
		n, err := env.Settings.Int(name, byDefault, 1)
		errs = append(errs, err)
		return n
	}
	enabled := func(name string) bool {
		value, err := env.Settings.Choice(name, "true", "false")
		errs = append(errs, err)
		return value == "true"
	}
	text := env.Settings.Text
	s := settings{
		store: store.Config{
			Topic: cmp.Or(text(topicSetting), store.DefaultTopic), Replicas: min(number("kafkastore.topic.replication.factor", 0), math.MaxInt16), Log: env.Log,
			DefaultLevel: strings.ToUpper(cmp.Or(text("schema.compatibility.level"), text("avro.compatibility.level"), subjects.Levels[0])),
		},
		membership: store.Membership{
			Group: cmp.Or(text("schema.registry.group.id"), "schema-registry"), Eligible: enabled("leader.eligibility") && enabled("master.eligibility"),
			SessionTimeout:    time.Duration(number("kafkagroup.session.timeout.ms", 10_000)) * time.Millisecond,
			HeartbeatInterval: time.Duration(number("kafkagroup.heartbeat.interval.ms", 1000)) * time.Millisecond,
		},
		fixedMode: !enabled("mode.mutability"),
	}
	if !slices.Contains(subjects.Levels, s.store.DefaultLevel) {
		errs = append(errs, fmt.Errorf("schema.compatibility.level=%s: expected one of %s", s.store.DefaultLevel, strings.Join(subjects.Levels, ", ")))
	}
	if s.membership.HeartbeatInterval >= s.membership.SessionTimeout {
		errs = append(errs, errors.New("kafkagroup.heartbeat.interval.ms must be less than kafkagroup.session.timeout.ms"))
	}
	return s, errors.Join(errs...)
}

func isClientProperty(name string) bool {
	return slices.ContainsFunc([]string{"bootstrap.servers", "security.protocol", "sasl.", "ssl."}, func(prefix string) bool {
		return strings.HasPrefix(name, "kafkastore."+prefix)
	})
}

// ClientProperties returns the Kafka client properties among the settings of a registry that runs apart.
func ClientProperties(s service.Settings) map[string]string {
	properties := s.Below("kafkastore.")
	maps.DeleteFunc(properties, func(name, _ string) bool { return !isClientProperty("kafkastore." + name) })
	servers := properties.List("bootstrap.servers")
	for i, server := range servers {
		if protocol, address, ok := strings.Cut(server, "://"); ok {
			servers[i], properties["security.protocol"] = address, cmp.Or(properties["security.protocol"], protocol)
		}
		properties["bootstrap.servers"] = strings.Join(servers, ",")
	}
	return properties
}
