// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"slices"
	"strings"
)

// SchemaChecks say how a topic's records are checked against the schema registry. The zero value checks nothing.
type SchemaChecks struct{ Key, Value SchemaCheck }

// SchemaCheck is the check of keys or of values.
type SchemaCheck struct {
	ID       bool   // the schema is registered under the subject
	Payload  bool   // and the data is valid for it
	Strategy string // derives the subject
}

// schemaCheckRows are topic properties that Kafka lacks, so they are shown only when they are set.
func schemaCheckRows(part string) []Property {
	const javaPackage = "io.confluent.kafka.serializers.subject."
	strategies := []string{"TopicNameStrategy", "RecordNameStrategy", "TopicRecordNameStrategy"}
	strategy := oneOf(strategies...)
	strategy.ok = func(v any) bool { return slices.Contains(strategies, strings.TrimPrefix(v.(string), javaPackage)) }
	rows := []Property{
		{
			Name: "gregor." + part + ".schema.check", Type: String, Null: true, Valid: oneOf("none", "id", "payload"),
			Doc: "Refuse records whose schema is not registered for the topic (`id`), or also those that are not valid for it (`payload`).",
		},
		{Name: "confluent." + part + ".schema.validation", Type: Boolean, Default: "false", Doc: "Confluent's name for the check `id`."},
		{Name: "redpanda." + part + ".schema.id.validation", Type: Boolean, Default: "false", Doc: "Redpanda's name for the check `id`."},
		{Name: "confluent." + part + ".subject.name.strategy", Type: String, Null: true, Valid: strategy, Doc: "How the check derives the subject."},
		{Name: "redpanda." + part + ".subject.name.strategy", Type: String, Null: true, Valid: strategy, Doc: "Redpanda's name for the strategy."},
	}
	for i := range rows {
		rows[i].Importance, rows[i].Mode, rows[i].Listing = Low, ClusterWide, OnlyWhenSet
		rows[i].Scope = PolicyScope
	}
	return rows
}

func readSchemaCheck(part string, text func(string) string, flag func(string) bool) SchemaCheck {
	check := text("gregor." + part + ".schema.check")
	if check == "none" ||
		(check == "" && !flag("confluent."+part+".schema.validation") && !flag("redpanda."+part+".schema.id.validation")) {
		return SchemaCheck{}
	}
	strategy := cmp.Or(text("confluent."+part+".subject.name.strategy"), text("redpanda."+part+".subject.name.strategy"))
	return SchemaCheck{ID: true, Payload: check == "payload", Strategy: strategy}
}
