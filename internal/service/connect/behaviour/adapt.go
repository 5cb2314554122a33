// SPDX-License-Identifier: Apache-2.0

// Package behaviour keeps connectors as the release that created them ran them. It knows which properties and defaults
// differ between releases, finds the release of a connector that was stored without one, and lists what an upgrade
// changes all the same. It does no I/O.
package behaviour

import (
	"errors"
	"maps"
	"path"
	"slices"
	"strings"

	"gregor/connect"
)

// difference is how 0.2 read the properties of a plugin. All that are listed had no effect there.
//
// Properties that ask for protection, such as rule.executors, are in no list, so they are never passed over.
type difference struct {
	harmless  []string       // Later releases refuse some values, although the records are right without them.
	refused   []string       // Later releases refuse some values, because the records are not what they ask for.
	reshaping []string       // Later releases obey them, and the same data gets another form.
	corrected []string       // They now apply to every connector, because the data was wrong without them.
	defaults  connect.Config // These select what 0.2 did without a setting.
}

func differenceOf(p connect.Plugin) difference {
	const tlsEngine = "rabbitmq.https.ssl.engine.factory.class"

	switch simpleName(p.Name) {
	case "JsonConverter":
		return difference{harmless: []string{"json.decimal.format"}}
	case "AvroConverter", "ProtobufConverter", "JsonSchemaConverter":
		return registryDifference()
	case "directory-sink", "s3-sink", "hdfs-sink":
		return difference{
			refused:   []string{"locale", "s3.credentials.provider.class", "s3.schema.partition.affix.type"},
			reshaping: []string{"json.decimal.format"},
			corrected: []string{"report.null.values.to.dlq", "s3.object.tagging"},
			defaults:  connect.Config{"gregor.parquet.time": "time", "gregor.avro.decimal.precision": "64"},
		}
	case "sql-source", "sql-sink":
		return sqlDifference(p.Source != nil)
	case "rabbitmq-source":
		return difference{
			harmless:  []string{tlsEngine, "rabbitmq.queue.failure.tolerance"},
			corrected: []string{"rabbitmq.queue.topic.map", "rabbitmq.queue.consumer.mode"},
		}
	case "rabbitmq-sink":
		return difference{
			harmless:  []string{tlsEngine},
			corrected: []string{"rabbitmq.topic.queue.map"},
			defaults:  connect.Config{"gregor.unroutable": "reject"},
		}
	case "activemq-source", "activemq-sink":
		return difference{
			harmless: []string{"behavior.on.error"},
			refused:  []string{"character.encoding", "jms.message.format.schemas.enable"},
		}
	case "syslog-source":
		return difference{
			harmless:  []string{"syslog.tcp.max.frame.size"},
			refused:   []string{"topic.prefix", "syslog.date.time.formatter.pattern", "cef.timestamp.mode"},
			corrected: []string{"syslog.time.zone", "syslog.ssl.client.auth.enable"},
		}
	case "http-sink":
		return difference{reshaping: []string{"decimal.format"}}
	}
	return difference{}
}

func simpleName(class string) string { return strings.TrimPrefix(path.Ext("."+class), ".") }

// sumTypes passes validation, and is refused when a schema has a union or an enum.
const sumTypes = "generalized.sum.type.support"

func registryDifference() difference {
	return difference{
		harmless: inBothSpellings(
			sumTypes, "flatten.singleton.unions", "generate.struct.for.nulls", "optional.for.proto2",
			"json.indent.output", "json.decimal.format", "key.schema.id.deserializer", "value.schema.id.deserializer",
			"basic.auth.credentials.source", "bearer.auth.credentials.source", "proxy.host"),
		refused: inBothSpellings(
			"use.latest.with.metadata", "use.schema.guid", "context.name.strategy", "key.schema.id.serializer",
			"value.schema.id.serializer", "validation.rules.execution"),
		reshaping: []string{"allow.optional.map.keys", "flatten.unions"},
	}
}

func inBothSpellings(names ...string) (all []string) {
	for _, name := range names {
		all = append(all, name, "schema.registry."+name)
	}
	return all
}

func sqlDifference(isSource bool) difference {
	d := difference{
		harmless:  []string{"jdbc.credentials.provider.class"},
		refused:   []string{"query.suffix"},
		reshaping: []string{"numeric.precision.mapping", "date.calendar.system"},
		corrected: []string{
			"query.masked", "query.suffix", "incrementing.column.mapping", "timestamp.columns.mapping", "timestamp.fields.list",
			"replace.null.with.default", "connection.sslmode", "connection.sslMode", "connection.currentSchema",
		},
	}
	if isSource {
		const year = "31536000000" // A query had no time limit.
		d.defaults = connect.Config{"gregor.query.timeout.ms": year}
	}
	return d
}

// Disregarded names the properties that a connector runs without.
type Disregarded struct {
	Unsupported []string // A new connector is refused for these.
	Reshaping   []string // A new connector obeys these.
}

// Names returns all of them in order.
func (d Disregarded) Names() []string {
	return slices.Sorted(slices.Values(slices.Concat(d.Unsupported, d.Reshaping)))
}

// Include adds those of a converter under their full names.
func (d *Disregarded) Include(prefix string, other Disregarded) {
	for _, name := range other.Unsupported {
		d.Unsupported = append(d.Unsupported, prefix+name)
	}
	for _, name := range other.Reshaping {
		d.Reshaping = append(d.Reshaping, prefix+name)
	}
}

// Adapt returns the properties with which today's connector or converter does what it did in their version of behaviour.
func Adapt(p connect.Plugin, given connect.Config) (c connect.Config, without Disregarded) {
	if given.Behaviour() >= connect.Behaviour03 {
		return given, without
	}

	c = maps.Clone(given)
	d := differenceOf(p)
	if c.Behaviour() == connect.Unversioned {
		without.Unsupported = removeRefused(p, c, d.harmless)
		return c, without
	}

	for name, value := range d.defaults {
		if !c.Has(name) {
			c[name] = value
		}
	}
	for _, name := range d.reshaping {
		if c.Has(name) {
			delete(c, name)
			without.Reshaping = append(without.Reshaping, name)
		}
	}
	without.Unsupported = removeRefused(p, c, slices.Concat(d.harmless, d.refused))
	return c, without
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
