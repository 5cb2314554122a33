// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"fmt"
	"testing"

	"gregor/connect"
	"gregor/internal/schema"
	"gregor/internal/service/connect/convert/values"
	"gregor/internal/testing/assert"
)

func TestOnlyRecursiveFieldsBecomeJSON(t *testing.T) {
	url, registry := startRegistry(t)
	const typed = RecursiveSetting + "=" + RecursiveAuto
	const node = `{"properties":{"n":{"type":"number"},"kids":{"type":"array","items":{"$ref":"#"}}}}`
	for i, c := range []struct {
		format            schema.Format
		text, input, want string
	}{
		{schema.Protobuf, `syntax="proto3"; import "google/protobuf/struct.proto"; message M { uint64 n=1; google.protobuf.Struct s=2; google.protobuf.Value v=3; }`,
			`{"n":"18446744073709551615","s":{}}`, `{"n":18446744073709551615,"s":"{\"fields\":{}}","v":null}`},
		{schema.Protobuf, `syntax="proto3"; message M { map<string,N> m=1; } message N { oneof o { fixed64 n=1; N next=2; } }`,
			`{"m":{"k":{"next":{"n":"18446744073709551615"}}}}`, `{"m":{"k":{"o_0":{"n":null,"next":"{\"o_0\":{\"n\":18446744073709551615,\"next\":null}}"}}}}`},
		{schema.Protobuf, `syntax="proto3"; message M { repeated A a=1; } message A { int32 n=1; B b=2; } message B { repeated A a=1; }`,
			`{"a":[{"n":1,"b":{}}]}`, `{"a":[{"n":1,"b":"{\"a\":[]}"}]}`},
		{schema.Avro, `{"type":"record","name":"R","fields":[{"name":"d","type":{"type":"bytes","logicalType":"decimal","precision":30,"scale":2}},
			{"name":"u","type":["int","string"]},{"name":"parts","type":{"type":"array","items":"R"},"default":[]}]}`,
			`{"d":19.99,"u":1,"parts":[{"d":12345678901234567890.10,"u":"x","parts":[]}]}`,
			`{"d":19.99,"u":{"int":1,"string":null},"parts":"[{\"d\":12345678901234567890.10,\"parts\":[],\"u\":\"x\"}]"}`},
		{schema.JSON, node, `{"n":1.5,"kids":[{"other":2}]}`, `{"n":1.5,"kids":"[{\"other\":2}]"}`},
	} {
		topic, class := fmt.Sprint("t", i), registryClasses[c.format]
		registered := assert.Must(registry.Register(t.Context(), topic+"-value", schema.Source{Format: c.format, Text: c.text}, false))
		record := assert.Must(registered.Encode([]byte(c.input), nil))

		d := assert.Must(converter(class, url, typed).Decode(topic, nil, record))
		if !values.Finite(d.Schema) || !values.HasJSONFields(d.Schema) {
			t.Fatalf("%s has the schema %v", topic, d.Schema)
		}
		assert.NoError(t, d.Schema.Validate(d.Value))
		expect(t, topic, string(assert.Must(AppendJSON(nil, d))), c.want)

		whole := assert.Must(converter(class, url).Decode(topic, nil, record))
		assert.Equal(t, topic+" has a schema by default", whole.Schema != nil, false)
		expect(t, topic+" without a schema", outcome(connect.Data{Value: ExactWithoutSchema(d)}, nil), outcome(whole, nil))
	}

	registered := assert.Must(registry.Register(t.Context(), "open-value", schema.Source{Format: schema.JSON, Text: node}, false))
	record := assert.Must(registered.Encode([]byte(`{"n":1,"undeclared":2}`), nil))
	expect(t, "an undeclared property", outcome(converter("JsonSchema", url, typed).Decode("open", nil, record)), `{"n":1,"undeclared":2}`)
}

func TestAConnectorCanReadInsideARecursiveField(t *testing.T) {
	tree := &connect.Schema{Kind: connect.KindStruct, Fields: []connect.Field{{Name: "parent", Schema: values.JSONField()}}}
	o := Options{ReadsInside: func(field string) bool { return field == "parent" }}
	for mode, want := range map[string]bool{RecursiveAuto: false, RecursiveJSONFields: true, RecursiveSchemaless: false} {
		if got := o.usesJSONFields(connect.Config{RecursiveSetting: mode}, tree); got != want {
			t.Errorf("%s: got %v, want %v", mode, got, want)
		}
	}
}
