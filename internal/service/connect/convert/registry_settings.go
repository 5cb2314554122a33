// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/internal/schema"
	"gregor/internal/service/connect/convert/values"
)

const keepNullSetting = "ignore.default.for.nullables"

// registrySettings are those of all converters that use a registry.
func (o Options) registrySettings() []connect.Setting {
	implemented := []connect.Setting{
		{Name: "schema.registry.url", Type: connect.SettingList, Importance: "HIGH", Doc: "The URLs of the registry. In a server that runs a registry, that one by default."},
		{Name: "basic.auth.user.info", Type: connect.SettingPassword, Doc: "USER:PASSWORD for the registry."},
		{Name: "schema.registry.basic.auth.user.info", Type: connect.SettingPassword, Importance: "LOW", Doc: "The older name of basic.auth.user.info."},
		{Name: "bearer.auth.token", Type: connect.SettingPassword, Doc: "A token for the registry."},
		{Name: "bearer.auth.logical.cluster", Importance: "LOW", Doc: "The header target-sr-cluster, for Confluent Cloud."},
		{Name: "bearer.auth.identity.pool.id", Importance: "LOW", Doc: "The header Confluent-Identity-Pool-Id, for Confluent Cloud."},
		{Name: "request.header.*", Type: connect.SettingPassword, Importance: "LOW", Doc: "More headers of the requests to schema.registry.url."},
		{Name: "schema.registry.ssl.*", Doc: "TLS settings for the registry, named as those of Kafka's clients."},
		flag("auto.register.schemas", true, "Whether new schemas are registered. If not, they must be in the registry."),
		flag("normalize.schemas", false, "Whether the registry normalizes schemas before it compares them."),
		flag("use.latest.version", false, "Without auto.register.schemas: whether to write with the subject's latest schema."),
		{Name: "use.schema.id", Type: connect.SettingInt, Default: "-1", Doc: "Without auto.register.schemas: the id of the schema to write with."},
		strategySetting("key"), strategySetting("value"),
		flag(sumTypesSetting, false, "Not implemented: with true, a schema that has a union or an enum fails the task."),
		flag(keepNullSetting, !o.IsKey, "Whether null stays null in an optional field that has a default. For keys, the default is false."),
	}
	return slices.Concat(implemented, restrictedRegistrySettings(), ignored(
		// Each record is checked against the schema that it is written with.
		"latest.compatibility.strict", "id.compatibility.strict",
		// These tune Java's client.
		"max.schemas.per.subject", "latest.cache.size", "latest.cache.ttl.sec", "http.connect.timeout.ms", "http.read.timeout.ms",
		"max.retries", "retries.wait.ms", "retries.max.wait.ms", "schema.registry.url.randomize", "schema.format", "schema.reflection",
		"propagate.schema.tags", "rule.service.loader.enable",
		// These count only with a value of another setting that is refused.
		"proxy.port", "bearer.auth.issuer.endpoint.url", "bearer.auth.client.id", "bearer.auth.client.secret", "bearer.auth.scope",
		"bearer.auth.scope.claim.name", "bearer.auth.sub.claim.name", "bearer.auth.cache.expiry.buffer.seconds",
		"bearer.auth.custom.provider.class",
	))
}

func strategySetting(part string) connect.Setting {
	return connect.Setting{
		Name: part + ".subject.name.strategy", Default: "TopicNameStrategy",
		Doc: "How the subjects of " + part + "s are named: TopicNameStrategy, RecordNameStrategy or TopicRecordNameStrategy.",
		Check: func(name string) error {
			_, err := schema.ParseStrategy(name)
			return err
		},
	}
}

const noRules = "data rules and field encryption are not applied; they need a Java worker"

// restrictedRegistrySettings decide the data, or where it goes, in ways that are not implemented.
func restrictedRegistrySettings() []connect.Setting {
	const (
		inPrefix   = "the id is always written in front of the data"
		fromEither = "the id is read from the header or from the front of the data"
	)
	return []connect.Setting{
		only("use.latest.with.metadata", "a schema cannot be chosen by its metadata; set use.schema.id"),
		only("use.schema.guid", "a schema cannot be chosen by its GUID; set use.schema.id"),
		only("context.name.strategy", "Java classes cannot run; end schema.registry.url with /contexts/NAME", "NullContextNameStrategy"),
		only("key.schema.id.serializer", inPrefix, "PrefixSchemaIdSerializer"),
		only("value.schema.id.serializer", inPrefix, "PrefixSchemaIdSerializer"),
		only("key.schema.id.deserializer", fromEither, "DualSchemaIdDeserializer", "PrefixSchemaIdDeserializer"),
		only("value.schema.id.deserializer", fromEither, "DualSchemaIdDeserializer", "PrefixSchemaIdDeserializer"),
		only("rule.executors", noRules),
		only("rule.actions", noRules),
		only("validation.rules.execution", noRules, "DISABLED"),
		only("basic.auth.credentials.source", "the brokers' credentials are not passed on; set basic.auth.user.info", "URL", "USER_INFO"),
		only("bearer.auth.credentials.source", "tokens are not fetched; set bearer.auth.token", "STATIC_TOKEN"),
		only("proxy.host", "the registry is called without a proxy"),
	}
}

// only returns a setting of the Java class that is refused with a reason unless it has one of the allowed
// values, which change nothing here. A class may be written with its package.
func only(name, reason string, allowed ...string) connect.Setting {
	doc := "Refused: " + reason + "."
	if len(allowed) > 0 {
		doc = fmt.Sprintf("Refused unless it is %s: %s.", strings.Join(allowed, " or "), reason)
	}
	return connect.Setting{Name: name, Importance: "LOW", Doc: doc, Check: func(value string) error {
		_, simple := values.SplitName(value)
		if slices.ContainsFunc(allowed, func(a string) bool { return strings.EqualFold(a, simple) }) {
			return nil
		}
		return errors.New("not supported: " + reason)
	}}
}

// checkOtherSpellings refuses the restricted settings under the other names by which Java reads them.
func checkOtherSpellings(c connect.Config) error {
	var errs []error
	for _, s := range restrictedRegistrySettings() {
		name := "schema.registry." + s.Name
		if !c.Has(name) {
			continue
		}
		if err := s.Check(c.String(name)); err != nil {
			errs = append(errs, connect.InvalidSetting(name, "%v", err))
		}
	}
	for _, name := range values.SortedKeys(nil, c) {
		if strings.HasPrefix(name, "rule.executors.") && !strings.HasSuffix(name, ".disabled") {
			errs = append(errs, connect.InvalidSetting(name, "not supported: %s", noRules))
		}
	}
	return errors.Join(errs...)
}
