// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/schema"
	"gregor/internal/service/connect/catalog"
	"gregor/internal/service/registry/registrytest"
	"gregor/internal/testing/assert"
)

// javaProperties lists the properties of a Java class. One that is refused has a value that is.
type javaProperties struct{ implemented, harmless, refused string }

var ofRegistryClients = javaProperties{
	implemented: `generalized.sum.type.support
		gregor.recursive.schemas
		schema.registry.url basic.auth.user.info schema.registry.basic.auth.user.info bearer.auth.token bearer.auth.logical.cluster
		bearer.auth.identity.pool.id request.header.* schema.registry.ssl.* auto.register.schemas normalize.schemas use.latest.version use.schema.id
		key.subject.name.strategy value.subject.name.strategy ignore.default.for.nullables`,
	harmless: `latest.compatibility.strict id.compatibility.strict max.schemas.per.subject latest.cache.size latest.cache.ttl.sec
		http.connect.timeout.ms http.read.timeout.ms max.retries retries.wait.ms retries.max.wait.ms schema.registry.url.randomize schema.format
		schema.reflection propagate.schema.tags rule.service.loader.enable proxy.port bearer.auth.issuer.endpoint.url bearer.auth.client.id
		bearer.auth.client.secret bearer.auth.scope bearer.auth.scope.claim.name bearer.auth.sub.claim.name
		bearer.auth.cache.expiry.buffer.seconds bearer.auth.custom.provider.class schemas.cache.config`,
	refused: `use.latest.with.metadata=major=1 use.schema.guid=a context.name.strategy=my.Strategy
		key.schema.id.serializer=HeaderSchemaIdSerializer value.schema.id.serializer=HeaderSchemaIdSerializer
		key.schema.id.deserializer=my.Own value.schema.id.deserializer=my.Own rule.executors=e rule.actions=a
		rule.executors._default_.param.secret=s validation.rules.execution=AFTER_DOMAIN_RULES basic.auth.credentials.source=SASL_INHERIT
		bearer.auth.credentials.source=OAUTHBEARER schema.registry.bearer.auth.credentials.source=OAUTHBEARER proxy.host=p`,
}

func (p javaProperties) withRegistry() javaProperties {
	r := ofRegistryClients
	return javaProperties{p.implemented + " " + r.implemented, p.harmless + " " + r.harmless, p.refused + " " + r.refused}
}

// Kafka's converters also have converter.type, which the worker sets. Those that are not listed have no other.
var javaConverters = map[string]javaProperties{
	"Json":   {"schemas.enable schema.content decimal.format replace.null.with.default gregor.keep.huge.numbers", "schemas.cache.size", "json.decimal.format=NUMERIC"},
	"String": {implemented: "converter.encoding"},
	"Avro": javaProperties{
		"enhanced.avro.schema.support connect.meta.data allow.optional.map.keys scrub.invalid.names",
		`discard.type.doc.default avro.fail.on.trailing.data specific.avro.reader specific.avro.key.type specific.avro.value.type
			avro.reflection.allow.null avro.use.logical.type.converters avro.remove.java.properties`,
		"flatten.singleton.unions=false",
	}.withRegistry(),
	"Protobuf": javaProperties{
		`enhanced.protobuf.schema.support int.for.enums optional.for.nullables wrapper.for.nullables wrapper.for.raw.primitives
			generate.index.for.unions flatten.unions scrub.invalid.names gregor.uint64`,
		"reference.lookup.only reference.subject.name.strategy skip.known.types derive.type specific.protobuf.key.type specific.protobuf.value.type",
		"generate.struct.for.nulls=true optional.for.proto2=false",
	}.withRegistry(),
	"JsonSchema": javaProperties{
		"object.additional.properties use.optional.for.nonrequired json.fail.invalid.schema decimal.format",
		`schemas.cache.size ignore.modern.dialects json.fail.unknown.properties json.write.dates.iso8601 json.schema.spec.version
			json.oneof.for.nullables json.default.property.inclusion json.envelope.detection json.key.type json.value.type type.property`,
		"flatten.singleton.unions=false json.indent.output=true json.decimal.format=NUMERIC",
	}.withRegistry(),
}

func TestEveryPropertyOfTheJavaClasses(t *testing.T) {
	for class, listed := range javaConverters {
		p := catalog.Select(Plugins(Options{}), class)
		var implemented, harmless []string
		for _, s := range p.Settings {
			if s.Ignored {
				harmless = append(harmless, s.Name)
			} else if !strings.Contains(" "+strings.Join(strings.Fields(listed.refused), " "), " "+s.Name+"=") {
				implemented = append(implemented, s.Name)
			}
		}
		sorted := func(names []string) string { return strings.Join(slices.Sorted(slices.Values(names)), " ") }
		expect(t, class+" implements", sorted(implemented), sorted(strings.Fields(listed.implemented)))
		expect(t, class+" ignores", sorted(harmless), sorted(strings.Fields(listed.harmless)))
		for pair := range strings.FieldsSeq(listed.refused) {
			name, value, _ := strings.Cut(pair, "=")
			if _, err := p.Configure(map[string]string{name: value}); !strings.Contains(fmt.Sprint(err), name) {
				t.Errorf("%s with %s: error %v, want one that names the setting", class, pair, err)
			}
		}
	}
}

func TestJavasDefaultsAreAccepted(t *testing.T) {
	_, err := catalog.Select(Plugins(Options{}), "JsonSchema").Configure(map[string]string{
		"context.name.strategy": "io.confluent.kafka.serializers.context.NullContextNameStrategy", "generalized.sum.type.support": "False",
		"basic.auth.credentials.source": "USER_INFO", "rule.executors._default_.disabled": "true", "use.latest.with.metadata": "",
		"decimal.format": "NUMERIC", "json.decimal.format": "numeric",
	})
	if err != nil {
		t.Error(err)
	}
}

func TestSettingsThatShapeTheData(t *testing.T) {
	table := newTypeTable(t)
	const oneof = `syntax = "proto3"; message M { int32 n = 1; oneof o { int32 a = 2; int32 b = 3; } }`
	for _, c := range [][4]string{
		{oneof, "flatten.unions=true", "\x10\x01\x18\x02", `{"n":0,"a":null,"b":2}`},
		{oneof, "flatten.unions=false", "\x10\x01\x18\x02", `{"n":0,"o_0":{"a":null,"b":2}}`},
		{protobufWith("google.protobuf.StringValue"), "wrapper.for.raw.primitives=false", "\x0a\x03\x0a\x01a", `{"f":{"value":"a"}}`},
		{protobufWith("google.protobuf.StringValue"), "", "\x0a\x03\x0a\x01a", `{"f":"a"}`},
		{protobufWith("string"), "generalized.sum.type.support=true", "\x0a\x01a", `{"f":"a"}`},
	} {
		topic, r := table.register(schema.Protobuf, c[0])
		data := append(r.AppendPrefix(nil, r.ID, nil), c[2]...)
		expect(t, c[1], outcome(converter("Protobuf", table.url, c[1]).Decode(topic, nil, data)), c[3])
	}

	c := converter("Avro", table.url, "allow.optional.map.keys=true")
	s := &connect.Schema{Kind: connect.KindMap, Key: optionalString, Elem: optionalString}
	b := assert.Must(c.Encode("m", nil, connect.Data{Schema: s, Value: map[string]any{"k": "v"}}))
	expect(t, "optional keys", assert.Must(table.registry.Split(t.Context(), b, nil)).Avro().Name, "map")
	expect(t, "the key null", roundTrip(c, "m", connect.Data{Schema: s, Value: connect.Map{{Value: "v"}}}), "error: the key null")
}

func TestHeadersReachTheRegistry(t *testing.T) {
	want := map[string]string{"X-Team": "a", "Target-Sr-Cluster": "b", "Confluent-Identity-Pool-Id": "c"}
	registry := registrytest.Handler()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for name := range want {
			expect(t, name, r.Header.Get(name), want[name])
		}
		registry.ServeHTTP(w, r)
	}))
	defer server.Close()
	c := converter("Avro", "", "schema.registry.url="+server.URL,
		"request.header.X-Team=a", "bearer.auth.logical.cluster=b", "bearer.auth.identity.pool.id=c")
	expect(t, "round trip", roundTrip(c, "t", oneField("R", "a")), `{"a":true}`)
}
