// SPDX-License-Identifier: Apache-2.0

package registry

import (
	"cmp"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"

	"gregor/internal/client/bootstrap"
	"gregor/internal/config"
	"gregor/internal/service"
	"gregor/internal/service/httpd"
	"gregor/internal/service/registry/store"
	"gregor/internal/service/registry/subjects"
)

const topicSetting = "kafkastore.topic"

// properties are those of Confluent's registry, including their older names.
var properties = service.Properties{
	{Name: topicSetting, Type: config.String, Default: store.DefaultTopic, Doc: "The topic that holds the schemas. It is created at the first change, and must be compacted and have one partition."},
	{Name: "kafkastore.topic.replication.factor", Type: config.Int, Valid: config.AtLeast(1), Doc: "The replicas of a new topic; by default three, or as many as there are brokers."},
	{Name: "schema.registry.group.id", Type: config.String, Default: "schema-registry", Doc: "The group that elects the writer, and its transactional id. It is the same on all instances of one topic."},
	{Name: "leader.eligibility", Type: config.Boolean, Default: "true", Doc: "Whether this instance may become the writer."},
	{Name: "master.eligibility", Type: config.Boolean, Default: "true", Doc: "The older name of leader.eligibility."},
	{Name: "schema.compatibility.level", Type: config.String, Valid: config.OneOf(subjects.Levels...), Doc: "The level of subjects without one of their own; by default BACKWARD."},
	{Name: "avro.compatibility.level", Type: config.String, Default: subjects.Levels[0], Valid: config.OneOf(subjects.Levels...), Doc: "The older name of schema.compatibility.level."},
	{Name: "mode.mutability", Type: config.Boolean, Default: "true", Doc: "Whether modes may be changed."},
	{Name: "kafkagroup.session.timeout.ms", Type: config.Int, Default: "10000", Valid: config.AtLeast(1), Doc: "The time after which a silent writer is replaced."},
	{Name: "kafkagroup.heartbeat.interval.ms", Type: config.Int, Default: "1000", Valid: config.AtLeast(1), Doc: "The time between heartbeats."},
	{Name: "debug", Type: config.String, Standing: config.NoEffect, Doc: "It has no effect, and is accepted because Confluent's sample files have it."},
}

// clientProperties tell a standalone registry how to reach the brokers.
var clientProperties = service.Properties{
	{Name: "bootstrap.servers", Doc: "The brokers of a standalone registry."},
	{Name: "security.protocol", Doc: "The protocol with which a standalone registry connects to them."},
	{Name: "sasl.*", Doc: "Its authentication, as for any Kafka client."},
	{Name: "ssl.*", Doc: "Its trust store and key store, as for any Kafka client."},
}

const clientPrefix = "kafkastore."

// standaloneProperties are accepted only outside a broker's process.
var standaloneProperties = append(clientProperties.Prefixed(clientPrefix),
	config.Property{Name: "config.providers*", Doc: "The providers of secrets for a standalone registry."})

// Properties returns the settings of the registry, without those of its HTTP server.
func Properties() service.Properties { return slices.Concat(properties, standaloneProperties) }

type settings struct {
	store      store.Config
	membership store.Membership
	fixedMode  bool
}

func readSettings(env *service.Env) (settings, error) {
	known := []service.Properties{properties, httpd.Properties}
	if env.Node == nil {
		known = append(known, standaloneProperties)
	}
	env.WarnOfUnknown(known...)
	v, err := properties.Read(env.Settings)
	if err != nil {
		return settings{}, err
	}
	s := settings{
		store: store.Config{
			Topic:        v.Text(topicSetting),
			Replicas:     min(v.Int("kafkastore.topic.replication.factor"), math.MaxInt16),
			DefaultLevel: strings.ToUpper(cmp.Or(v.Text("schema.compatibility.level"), v.Text("avro.compatibility.level"))),
			Log:          env.Log,
			LacksTopic:   env.LacksTopic,
		},
		membership: store.Membership{
			Group:             v.Text("schema.registry.group.id"),
			Eligible:          v.Bool("leader.eligibility") && v.Bool("master.eligibility"),
			SessionTimeout:    v.Millis("kafkagroup.session.timeout.ms"),
			HeartbeatInterval: v.Millis("kafkagroup.heartbeat.interval.ms"),
		},
		fixedMode: !v.Bool("mode.mutability"),
	}
	if s.membership.HeartbeatInterval >= s.membership.SessionTimeout {
		return settings{}, errors.New("kafkagroup.heartbeat.interval.ms must be less than kafkagroup.session.timeout.ms")
	}
	return s, nil
}

// ClientProperties returns the Kafka client properties among the settings of a standalone registry.
func ClientProperties(s service.Settings) map[string]string {
	client := s.Below(clientPrefix)
	maps.DeleteFunc(client, func(name, _ string) bool { return !clientProperties.Has(name) })

	// Confluent's registry takes the protocol from the addresses. The client reports invalid ones.
	addresses, err := bootstrap.Parse(client["bootstrap.servers"])
	if err == nil {
		client["bootstrap.servers"] = bootstrap.Canonical(client["bootstrap.servers"])
	}
	for _, a := range addresses {
		if slices.Contains([]string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}, strings.ToUpper(a.Listener)) {
			client["security.protocol"] = cmp.Or(client["security.protocol"], a.Listener)
		}
	}
	return client
}
