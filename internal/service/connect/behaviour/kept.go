// SPDX-License-Identifier: Apache-2.0

// Package behaviour knows which version of behaviour a stored connector has, and which settings a
// connector keeps if that version is not the latest. The plugins themselves have only today's
// defaults. The package does no I/O.
package behaviour

import (
	"errors"
	"maps"
	"path"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/internal/base/release"
	"gregor/internal/service/connect/convert/values"
)

// kept is how a plugin runs with the version 0.3, or without a version.
type kept struct {
	defaults connect.Config

	// The records are right without these properties, so a value that the plugin refuses is ignored.
	// A property that asks for protection, such as rule.executors, must not be listed.
	harmless []string
	// These properties are ignored if they are empty.
	ignoredIfEmpty []string
}

func keptBy(p connect.Plugin) kept {
	const tlsEngine = "rabbitmq.https.ssl.engine.factory.class"
	const sqlCredentials = "jdbc.credentials.provider.class"
	const nullInKeys = "gregor.keep.null.in.keys"

	switch shortName(p) {
	case "postgres-cdc":
		return kept{defaults: connect.Config{
			"gregor.topic.escape": "false", "gregor.snapshot.new.tables": "false", "gregor.strict.checks": "false", nullInKeys: "false",
		}}
	case "sql-source":
		return kept{defaults: connect.Config{"gregor.strict.ssl": "false"}, harmless: []string{sqlCredentials}}
	case "sql-sink":
		return kept{defaults: connect.Config{"gregor.strict.ssl": "false", nullInKeys: "false"}, harmless: []string{sqlCredentials}}
	case "elasticsearch-sink":
		return kept{defaults: connect.Config{"gregor.debezium.types": "false", "gregor.failure.store": "accept", nullInKeys: "false"}}
	case "csv-source":
		return kept{defaults: connect.Config{"gregor.csv.strict.titles": "false"}}
	case "mirror-source":
		return kept{
			defaults:       connect.Config{"gregor.stop.partitions": "false", "gregor.copy.broker.defaults": "true"},
			ignoredIfEmpty: []string{"topics.blacklist", "config.properties.blacklist"},
		}
	case "mirror-checkpoint":
		return kept{ignoredIfEmpty: []string{"topics.blacklist", "groups.blacklist"}}
	case "rabbitmq-source":
		return kept{harmless: []string{tlsEngine, "rabbitmq.queue.failure.tolerance"}}
	case "rabbitmq-sink":
		return kept{harmless: []string{tlsEngine}}
	case "activemq-source", "activemq-sink":
		return kept{harmless: []string{"behavior.on.error"}}
	case "syslog-source":
		return kept{harmless: []string{"syslog.tcp.max.frame.size"}}
	case "JsonConverter":
		return kept{harmless: []string{"json.decimal.format"}}
	case "AvroConverter", "ProtobufConverter", "JsonSchemaConverter":
		return kept{harmless: inBothSpellings(
			sumTypes, "flatten.singleton.unions", "generate.struct.for.nulls", "optional.for.proto2",
			"json.indent.output", "json.decimal.format", "key.schema.id.deserializer", "value.schema.id.deserializer",
			"basic.auth.credentials.source", "bearer.auth.credentials.source", "proxy.host")}
	}
	return kept{}
}

// shortName returns a connector's own name, or a converter's class without its package.
func shortName(p connect.Plugin) string { return strings.TrimPrefix(path.Ext("."+p.Name), ".") }

// sumTypes passes validation, and is refused when a schema has a union or an enum.
const sumTypes = "generalized.sum.type.support"

func inBothSpellings(names ...string) (all []string) {
	for _, name := range names {
		all = append(all, name, "schema.registry."+name)
	}
	return all
}

// Adapt returns the properties with which a connector or converter runs in their version of behaviour.
// A connector under one of Java's class names writes Java's forms of values in every version.
// Adapt also returns the names of those that it has removed, and for which a new connector is refused.
func Adapt(p connect.Plugin, given connect.Config) (c connect.Config, disregarded []string) {
	c = given
	isConnector := p.Source != nil || p.Sink != nil
	hasJavaName := given.Has("connector.class") && given.String("connector.class") != p.Name
	if isConnector && (hasJavaName || writesCollectorsForm(p) || given.Behaviour() < release.Behaviour012) {
		c = withDefaults(c, connect.Config{values.ExactSetting: "false"})
	}
	if given.Behaviour() < release.Behaviour012 {
		c = withDefaults(c, keptForms[shortName(p)])
	}
	if given.Behaviour() >= release.Behaviour04 {
		return c, nil
	}

	k := keptBy(p)
	c = withDefaults(maps.Clone(c), k.defaults)
	maps.DeleteFunc(c, func(name, _ string) bool { return !c.Has(name) && slices.Contains(k.ignoredIfEmpty, name) })
	return c, removeRefused(p, c, k.harmless)
}

// withDefaults does not modify c.
func withDefaults(c, defaults connect.Config) connect.Config {
	for name, value := range defaults {
		if !c.Has(name) {
			c = c.With(name, value)
		}
	}
	return c
}

// removeRefused validates again after each removal, because a plugin need not report all its objections at once.
func removeRefused(p connect.Plugin, c connect.Config, candidates []string) (removed []string) {
	for slices.ContainsFunc(candidates, c.Has) {
		_, err := p.Configure(c)
		i := slices.IndexFunc(candidates, func(name string) bool {
			return (c.Has(name) && blames(err, name)) || (name == sumTypes && c.Bool(name))
		})
		if i < 0 {
			break
		}

		delete(c, candidates[i])
		removed = append(removed, candidates[i])
	}
	return removed
}

func blames(err error, name string) bool {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return slices.ContainsFunc(joined.Unwrap(), func(err error) bool { return blames(err, name) })
	}
	wrong, ok := errors.AsType[*connect.SettingError](err)
	return ok && wrong.Name == name
}
