// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"gregor/connect"
	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service/connect/datatest"
	"gregor/internal/service/registry/registrytest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/seeds"
)

var registryClasses = map[schema.Format]string{schema.Avro: "Avro", schema.Protobuf: "Protobuf", schema.JSON: "JsonSchema"}

func startRegistry(t testing.TB) (string, *registryclient.Client) {
	url := registrytest.Start(t)
	return url, assert.Must(registryclient.New(registryclient.Config{URLs: []string{url}}))
}

// What a converter writes is valid for the registry's own decoders, and is read back the same.
func TestRegistryConvertersKeepGeneratedData(t *testing.T) {
	url, registry := startRegistry(t)
	for seed := range seeds.All(t, 40, 5) {
		g := datatest.New(seed)
		s := g.Struct(2)
		d := connect.Data{Schema: s, Value: g.Value(s)}
		for format, class := range registryClasses {
			topic := fmt.Sprint(class, seed)
			c := converter(class, url, "optional.for.nullables=true", keepNullSetting+"=true")
			b, err := c.Encode(topic, nil, d)
			if err != nil && format == schema.Protobuf && strings.Contains(err.Error(), " array") {
				continue // of arrays or with nulls
			} else if err != nil {
				t.Fatalf("%s: %v", topic, err)
			}
			v := assert.Must(registry.Split(t.Context(), b, nil))
			if err := errors.Join(v.Defect(), v.Validate(v.Payload, v.Indexes)); err != nil {
				t.Fatalf("%s: %v\n%s", topic, err, v.Text)
			}
			back := assert.Must(c.Decode(topic, nil, b))
			got, want := datatest.PrintValue(back.Value), datatest.PrintValue(d.Value)
			if format == schema.Protobuf {
				emptyIsNull := strings.NewReplacer("array()", "null", "map()", "null")
				got, want = emptyIsNull.Replace(got), emptyIsNull.Replace(want)
			} else {
				versioned := *s
				versioned.Version = max(s.Version, 1)
				expect(t, topic, datatest.PrintSchema(back.Schema), datatest.PrintSchema(&versioned))
			}
			expect(t, topic, got, want)
			decodeDamaged(t, g, c, topic, b)
		}
	}
}

// decodeDamaged requires an error or a struct for a record with a wrong byte.
func decodeDamaged(t *testing.T, g datatest.Generator, c connect.Converter, topic string, b []byte) {
	for range 30 {
		damaged := slices.Clone(b)
		damaged[5+g.IntN(len(b)-5)] = byte(g.IntN(256))
		if d, err := c.Decode(topic, nil, damaged); err == nil && connect.KindOf(d.Value) != connect.KindStruct {
			t.Errorf("%s: %x gives %v", topic, damaged, d.Value)
		}
	}
}

func TestNullStaysInAValueAndNotInAKey(t *testing.T) {
	url, _ := startRegistry(t)
	consent := &connect.Schema{Kind: connect.KindBool, Optional: true, Default: true}
	fields := []connect.Field{{Name: "consent", Schema: consent}}
	row := connect.NewStruct(&connect.Schema{Kind: connect.KindStruct, Name: "R", Fields: fields})
	for format, class := range registryClasses {
		for isKey, want := range map[bool]any{false: nil, true: true} {
			c := assert.Must(New(class, connect.Config{"optional.for.nullables": "true"}, Options{IsKey: isKey, RegistryURL: url}))
			topic := fmt.Sprint(format)
			encoded := assert.Must(c.Encode(topic, new([]connect.Header), connect.Data{Schema: row.Schema, Value: row}))
			decoded := assert.Must(c.Decode(topic, nil, encoded)).Value.(connect.Struct)
			assert.Equal(t, fmt.Sprint(class, " with isKey=", isKey), decoded.Values[0], want)
		}
	}
}

// Schemas as people write them are read, written back with the same schema, and written with a derived one.
func TestForeignSchemas(t *testing.T) {
	url, registry := startRegistry(t)
	for i, c := range []struct {
		format            schema.Format
		text, input, want string
		schemaless        bool
	}{
		{schema.Avro, `{"type":"record","name":"R","namespace":"x","fields":[{"name":"u","type":["int","null","string"]},
			{"name":"e","type":{"type":"enum","name":"E","symbols":["B","A"]}},{"name":"f","type":["null","E"]},
			{"name":"d","type":{"type":"fixed","name":"F","size":4,"logicalType":"decimal","precision":6,"scale":2}},
			{"name":"r","type":{"type":"record","name":"In","fields":[{"name":"l","type":{"type":"array","items":"long"}}]},"default":{"l":[1]}}]}`,
			`{"u":"s","e":"A","f":"B","d":-1.25,"r":{"l":[]}}`, `{"u":{"int":null,"string":"s"},"e":"A","f":"B","d":-1.25,"r":{"l":[]}}`, false},
		{schema.Avro, `{"type":"record","name":"N","fields":[{"name":"next","type":["null","N"]}]}`, `{"next":{"next":null}}`, "", true},
		{schema.Avro, `"string"`, `"key"`, "", false},
		{schema.Protobuf, `syntax="proto3"; import "google/protobuf/timestamp.proto"; message M { sint32 s=9; fixed32 f=2; E e=3; E e2=10;
			oneof o { string a=4; bool b=5; } map<string,double> m=6; repeated sfixed64 r=7; google.protobuf.Timestamp t=8; } enum E { X=0; Y=1; }`,
			`{"s":-2,"f":4294967295,"e":"Y","b":false,"m":{"k":0},"r":[0,-1],"t":"1970-01-01T00:00:01Z"}`,
			`{"s":-2,"f":4294967295,"e":"Y","e2":"X","o_0":{"a":null,"b":false},"m":{"k":0.0},"r":[0,-1],"t":1000}`, false},
		{schema.Protobuf, `syntax="proto2"; message M { required int32 a=1; optional string b=2 [default="x"]; optional group G=3 { repeated int32 c=4; } }`,
			`{"a":0,"g":{"c":[1,2]}}`, `{"a":0,"b":"x","g":{"c":[1,2]}}`, false},
		{schema.Protobuf, `syntax="proto3"; message N { map<string,N> kids=1; }`, `{"kids":{"a":{"kids":{}}}}`, "", true},
		{schema.Protobuf, `syntax="proto3"; package google.protobuf; message Int64Value { int64 value=1; }`, `"7"`, "7", false},
		{schema.JSON, `{"allOf":[{"$ref":"#/$defs/id"},{"properties":{"n":{"type":["number","null"]},"o":{"type":"string"},"u":{"type":["integer","string"]}}}],
			"$defs":{"id":{"type":"object","properties":{"id":{"enum":["a"]}},"required":["id"]}}}`, `{"n":1,"id":"a","u":"x"}`,
			`{"id":"a","n":1.0,"o":null,"u":{"io.confluent.connect.json.OneOf.field.0":null,"io.confluent.connect.json.OneOf.field.1":"x"}}`, false},
		{schema.JSON, `{"type":"object","properties":{"a":{"$ref":"#"},"b":{"$ref":"#"}}}`, `{"a":{"b":{}}}`, "", true},
		{schema.JSON, `{"type":"object","properties":{"a":{"type":"object"}}}`, `{"a":{"b":1}}`, "", true},
	} {
		t.Run(fmt.Sprint(c.format, i), func(t *testing.T) {
			topic, class, want := fmt.Sprint("t", i), registryClasses[c.format], cmp.Or(c.want, c.input)
			registered := assert.Must(registry.Register(t.Context(), topic+"-value", schema.Source{Format: c.format, Text: c.text}, false))
			latest := converter(class, url, "auto.register.schemas=false", "use.latest.version=true", RecursiveSetting+"=schemaless")
			d := assert.Must(latest.Decode(topic, nil, assert.Must(registered.Encode([]byte(c.input), nil))))
			expect(t, "read", fmt.Sprint(outcome(d, nil), d.Schema == nil), fmt.Sprint(want, c.schemaless))
			expect(t, "same schema", roundTrip(latest, topic, d), want)
			if c.schemaless && c.format == schema.Protobuf {
				want = "error: use.latest.version"
			}
			derived := converter(class, url, "enhanced.avro.schema.support=true", keepNullSetting+"=false")
			expect(t, "derived schema", roundTrip(derived, topic+"-copy", d), want)
		})
	}
}

func roundTrip(c connect.Converter, topic string, d connect.Data) string {
	b, err := c.Encode(topic, nil, d)
	if err != nil {
		return outcome(d, err)
	}
	return outcome(c.Decode(topic, nil, b))
}

func TestReferencesAndGivenSchemas(t *testing.T) {
	url, registry := startRegistry(t)
	for format, texts := range map[schema.Format][2]string{
		schema.Avro:     {`{"type":"record","name":"x.Part","fields":[{"name":"n","type":"int","default":0}]}`, `{"type":"record","name":"x.All","fields":[{"name":"p","type":"Part"}]}`},
		schema.Protobuf: {`syntax="proto3"; message Part { int32 n=1; }`, `syntax="proto3"; import "x.Part"; message All { Part p=1; }`},
		schema.JSON:     {`{"properties":{"n":{"type":"integer","default":0}},"additionalProperties":false}`, `{"properties":{"p":{"$ref":"x.Part"}}}`},
	} {
		class := registryClasses[format]
		assert.Must(registry.Register(t.Context(), class, schema.Source{Format: format, Text: texts[0]}, false))
		part := schema.Reference{Name: "x.Part", Subject: class, Version: 1}
		source := schema.Source{Format: format, Text: texts[1], References: []schema.Reference{part}}
		all := assert.Must(registry.Register(t.Context(), class+"-all", source, false))
		c := converter(class, url, "auto.register.schemas=false", fmt.Sprint("use.schema.id=", all.ID))
		for input, want := range map[string]string{
			`{"p":{}}`:          `{"p":{"n":0}}`,
			`{"p":{"n":"1"}}`:   "error: int",
			`{"p":{"extra":1}}`: "error: extra",
		} {
			expect(t, class+input, roundTrip(c, "t", connect.Data{Value: assert.Must(ParseJSON([]byte(input)))}), want)
		}
	}
}

func TestIDIsReadInTheContextOfItsSubject(t *testing.T) {
	url, registry := startRegistry(t)
	for context, field := range map[string]string{"": "refunded", ":.shop:": "ordered"} {
		part := `{"type":"record","name":"P","fields":[{"name":"` + field + `","type":"int"}]}`
		assert.Must(registry.Register(t.Context(), context+"part", schema.Source{Text: part}, false))
		source := schema.Source{Text: `["P"]`, References: []schema.Reference{{Name: "P", Subject: "part", Version: 1}}}
		assert.Must(registry.Register(t.Context(), context+field+"-value", source, false))
	}
	c := converter("Avro", url)
	for topic, want := range map[string]string{"refunded": `{"refunded":1}`, "ordered": `{"ordered":1}`, "copy": `{"refunded":1}`} {
		expect(t, topic, outcome(c.Decode(topic, nil, []byte{0, 0, 0, 0, 2, 0, 2})), want)
	}
}

func oneField(name, field string) connect.Data {
	fields := []connect.Field{{Name: field, Schema: &connect.Schema{Kind: connect.KindBool}}}
	s := &connect.Schema{Kind: connect.KindStruct, Name: name, Fields: fields}
	return connect.Data{Schema: s, Value: connect.Struct{Schema: s, Values: []any{true}}}
}

func TestSubjectsAndNames(t *testing.T) {
	url, registry := startRegistry(t)
	for _, c := range [][5]string{
		{"Avro", "auto.register.schemas=false", "", "a", "error: subject Avro-value"},
		{"Avro", "", "", "a b", "error: scrub.invalid.names"},
		{"Avro", "scrub.invalid.names=true", "", "1 b", `{"x1_b":true}`},
		{"Avro", "", "", "other", "error: 409"},
		{"Avro", "value.subject.name.strategy=io.confluent.kafka.serializers.subject.RecordNameStrategy", "x.R", "a", `{"a":true}`},
		{"Protobuf", "", "", "a = 1; bool b", "error: scrub.invalid.names"},
		{"Protobuf", "scrub.invalid.names=true", "my-db.t", "a b", `{"a_b":true}`},
		{"JsonSchema", "value.subject.name.strategy=TopicRecordNameStrategy", "", "a", "error: SetSchemaMetadata"},
	} {
		expect(t, c, roundTrip(converter(c[0], url, c[1]), c[0], oneField(c[2], c[3])), c[4])
	}
	b := assert.Must(assert.Must(New("Avro", nil, Options{IsKey: true, RegistryURL: url})).Encode("k", nil, connect.Data{Value: "key"}))
	expect(t, "wrong converter", outcome(converter("Protobuf", url).Decode("k", nil, b)), "error: is of type AVRO")
	var subjects []string
	err := registry.Do(t.Context(), http.MethodGet, "/subjects", nil, &subjects)
	expect(t, err, fmt.Sprint(subjects), "[Avro-value Protobuf-value k-key x.R]")
}

func TestAvroLimits(t *testing.T) {
	url, registry := startRegistry(t)
	for i, c := range [][3]string{
		{`{"type":"array","items":"null"}`, "\xfe\xff\xff\xff\xff\x7f\x00", "too many values"},
		{`{"type":"record","name":"N","fields":[{"name":"n","type":["null","N"]}]}`, strings.Repeat("\x02", 1<<20), "nested more than 500"},
		{`"string"`, "\xfe\xff\xff\xff\x7f", "ends too early"},
		{`"int"`, "\x02\x02", "left after"},
	} {
		r := assert.Must(registry.Register(t.Context(), fmt.Sprint(i), schema.Source{Text: c[0]}, false))
		expect(t, c[0], outcome(converter("Avro", url).Decode("t", nil, append(r.AppendPrefix(nil, r.ID, nil), c[1]...))), "error: "+c[2])
	}
}

func TestRegistryOutage(t *testing.T) {
	var up atomic.Bool
	registry := registrytest.Handler()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if up.Load() {
			registry.ServeHTTP(w, r)
		} else {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	defer server.Close()
	c, d := converter("Avro", "", "schema.registry.url="+server.URL), oneField("R", "a")
	_, writeErr := c.Encode("t", nil, d)
	_, readErr := c.Decode("t", nil, []byte{0, 0, 0, 0, 1, 1})
	if retriable := new(*connect.RetriableError); !errors.As(writeErr, retriable) || !errors.As(readErr, retriable) {
		t.Fatalf("not both retriable: %v; %v", writeErr, readErr)
	}
	up.Store(true)
	await.Until(t, "the registry is used", func() (bool, string) {
		got := roundTrip(c, "t", d)
		return got == `{"a":true}`, got
	})
	up.Store(false)
	expect(t, "a known schema needs no registry", roundTrip(c, "t", d), `{"a":true}`)
}

func BenchmarkConverters(b *testing.B) {
	url, s := registrytest.Start(b), &connect.Schema{Kind: connect.KindStruct, Name: "Line"}
	fields := []any{`203.0.113.7 "GET /shop/cart?item=88112 HTTP/1.1" 200 5120 Mozilla/5.0 (X11; Linux x86_64)`, "web-3", int64(1798182955000), int32(200), 0.125, true}
	for i, name := range []string{"message", "host", "time", "status", "seconds", "cached"} {
		s.Fields = append(s.Fields, connect.Field{Name: name, Schema: &connect.Schema{Kind: connect.KindOf(fields[i])}})
	}
	d := connect.Data{Schema: s, Value: connect.Struct{Schema: s, Values: fields}}
	for _, name := range []string{"Json,schemas.enable=false", "Json", "Avro", "Protobuf", "JsonSchema"} {
		class, setting, _ := strings.Cut(name, ",")
		c := converter(class, url, setting)
		encoded := assert.Must(c.Encode(class, nil, d))
		b.Run(name+"/encode", func(b *testing.B) {
			for b.Loop() {
				assert.Must(c.Encode(class, nil, d))
			}
		})
		b.Run(name+"/decode", func(b *testing.B) {
			for b.Loop() {
				assert.Must(c.Decode(class, nil, encoded))
			}
		})
	}
}

func TestRegistryIsDialedThroughAccess(t *testing.T) {
	dial := func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("the worker's dialer") }
	ctx := connect.WithAccess(t.Context(), connect.Access{Dial: dial})
	c := assert.Must(New("Avro", map[string]string{"schema.registry.url": registrytest.Start(t)}, Options{Context: ctx}))
	expect(t, "dial", roundTrip(c, "t", oneField("R", "a")), "error: the worker's dialer")
}
