// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"gregor/connect"
	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service/connect/convert/values"
	"gregor/internal/service/connect/datatest"
	"gregor/internal/testing/assert"
)

// fieldOf describes the only field of a struct as "NAME VALUE", with the last part of its schema's name.
func fieldOf(d connect.Data, err error) string {
	if err != nil {
		return "error: " + err.Error()
	}
	_, name := values.SplitName(d.Schema.Fields[0].Schema.Name)
	v := d.Value.(connect.Struct).Values[0]
	if at, ok := v.(time.Time); ok {
		return name + " " + at.Format(time.RFC3339Nano)
	}
	return strings.TrimSpace(name + " " + datatest.PrintValue(v))
}

// typeTable registers each schema under a topic of its own.
type typeTable struct {
	*testing.T
	url      string
	registry *registryclient.Client
	topics   int
}

func newTypeTable(t *testing.T) *typeTable {
	url, registry := startRegistry(t)
	return &typeTable{T: t, url: url, registry: registry}
}

func (t *typeTable) register(format schema.Format, text string) (string, registryclient.Registered) {
	t.topics++
	topic := fmt.Sprint("t", t.topics)
	return topic, assert.Must(t.registry.Register(t.Context(), topic+"-value", schema.Source{Format: format, Text: text}, false))
}

func (t *typeTable) latest(format schema.Format) connect.Converter {
	return converter(registryClasses[format], t.url, "auto.register.schemas=false", "use.latest.version=true")
}

// bothWays reads a payload, and requires the same bytes from writing it with its own and with a derived
// schema, whose text it returns. The value must also pass through the other formats.
func (t *typeTable) bothWays(format schema.Format, topic string, r registryclient.Registered, payload []byte, want string) string {
	t.Helper()
	d, err := t.latest(format).Decode(topic, nil, append(r.AppendPrefix(nil, r.ID, nil), payload...))
	expect(t.T, r.Text, fieldOf(d, err), want)
	if err != nil {
		return ""
	}
	var derived string
	writers := map[string]connect.Converter{topic: t.latest(format), topic + "-copy": converter(registryClasses[format], t.url)}
	for target, c := range writers {
		written := assert.Must(t.registry.Split(t.Context(), assert.Must(c.Encode(target, nil, d)), nil))
		expect(t.T, "bytes for "+r.Text, fmt.Sprintf("%x", written.Payload), fmt.Sprintf("%x", payload))
		if target != topic {
			derived = written.Text
		}
	}
	for _, class := range []string{"Json", "Avro", "JsonSchema"} {
		c := converter(class, t.url)
		back := assert.Must(c.Decode(topic+class, nil, assert.Must(c.Encode(topic+class, nil, d))))
		_, name := values.SplitName(back.Schema.Fields[0].Schema.Name)
		_, wantName := values.SplitName(d.Schema.Fields[0].Schema.Name)
		expect(t.T, class+" for "+r.Text, name+outcome(back, nil), wantName+outcome(d, nil))
	}
	return derived
}

func avroWith(typ string) string {
	return `{"type":"record","name":"R","fields":[{"name":"f","type":` + typ + `}]}`
}

func logical(kind, name string) string { return `{"type":"` + kind + `","logicalType":"` + name + `"}` }

func zigzag(n int64) string { return string(binary.AppendVarint(nil, n)) }

// These are all logical types of Avro 1.12.
func TestAvroLogicalTypes(t *testing.T) {
	table := newTypeTable(t)
	const decimal = `{"type":"bytes","logicalType":"decimal",`
	type row struct{ typ, payload, want string }
	rows := []row{
		{logical("int", "date"), zigzag(-719162), "Date 0001-01-01T00:00:00Z"},
		{logical("int", "date"), zigzag(2932896), "Date 9999-12-31T00:00:00Z"},
		{logical("int", "date"), zigzag(math.MaxInt32), "Date 5881580-07-11T00:00:00Z"},
		{logical("int", "time-millis"), zigzag(86399999), "Time 1970-01-01T23:59:59.999Z"},
		{logical("int", "time-millis"), zigzag(-1), "error: not a time of day"},
		{logical("long", "time-micros"), zigzag(86399999999), "MicroTime int64(86399999999)"},
		{logical("long", "timestamp-millis"), zigzag(-1), "Timestamp 1969-12-31T23:59:59.999Z"},
		{logical("long", "timestamp-millis"), zigzag(math.MaxInt64), "Timestamp 292278994-08-17T07:12:55.807Z"},
		{logical("long", "timestamp-millis"), zigzag(math.MinInt64), "Timestamp -292275055-05-16T16:47:04.192Z"},
		{`["null",` + logical("long", "timestamp-micros") + `]`, "\x02" + zigzag(5), "MicroTimestamp int64(5)"},
		{logical("int", "timestamp-micros"), zigzag(5), "int32(5)"},
		{`{"type":"long","logicalType":"timestamp-micros","connect.name":"my.Own"}`, zigzag(5), "Own int64(5)"},
		{`{"type":"long","logicalType":"timestamp-micros","connect.name":"` + connect.TimestampName + `"}`, zigzag(5), "MicroTimestamp int64(5)"},
		{`{"type":"long","connect.name":"io.debezium.time.MicroTimestamp"}`, zigzag(5), "MicroTimestamp int64(5)"},
		{decimal + `"precision":4,"scale":2}`, "\x02\xff", "Decimal decimal(-0.01)"},
		{decimal + `"precision":39,"scale":38}`, "\x20\x80" + strings.Repeat("\x00", 15), "Decimal decimal(-1.70141183460469231731687303715884105728)"},
		{decimal + `"precision":0,"scale":127}`, "\x02a", "bytes(YQ==)"},
		{
			decimal + `"precision":0,"scale":3,"connect.name":"` + connect.DecimalName + `","connect.parameters":{"scale":"3"}}`,
			"\x02\x01", "Decimal decimal(0.001)",
		},
		{logical("bytes", "big-decimal"), "\x06\x02\x01\x02", "bytes(AgEC)"},
		{logical("string", "uuid"), "\x48ffffffff-ffff-ffff-ffff-ffffffffffff", "string(ffffffff-ffff-ffff-ffff-ffffffffffff)"},
		{`{"type":"fixed","name":"U","size":16,"logicalType":"uuid"}`, strings.Repeat("\xff", 16), "U bytes(/////////////////////w==)"},
		{`{"type":"fixed","name":"D","size":12,"logicalType":"duration"}`, strings.Repeat("\xff", 12), "D bytes(////////////////)"},
	}
	for logicalType, name := range map[string]string{
		"timestamp-micros": "MicroTimestamp", "timestamp-nanos": "NanoTimestamp",
		"local-timestamp-millis": "Timestamp", "local-timestamp-micros": "MicroTimestamp", "local-timestamp-nanos": "NanoTimestamp",
	} {
		for _, n := range []int64{math.MinInt64, 1714979289123456, math.MaxInt64} {
			rows = append(rows, row{logical("long", logicalType), zigzag(n), fmt.Sprintf("%s int64(%d)", name, n)})
		}
	}
	for _, c := range rows {
		topic, r := table.register(schema.Avro, avroWith(c.typ))
		derived := table.bothWays(schema.Avro, topic, r, []byte(c.payload), c.want)
		if typ := r.Avro().Fields[0].Type; typ.Name == "long" {
			again := assert.Must(schema.Parse(schema.Source{Text: derived}, nil))
			expect(t, "the type derived from "+c.typ, again.Avro().Fields[0].Type.Logical, typ.Logical)
		}
	}
}

func protobufWith(typ string) string {
	text := `syntax = "proto3";`
	for _, file := range strings.Fields("protobuf/wrappers protobuf/timestamp protobuf/duration type/date type/timeofday type/decimal") {
		text += `import "google/` + file + `.proto";`
	}
	return text + `import "confluent/type/decimal.proto"; message R { ` + typ + ` f = 1; }`
}

func TestProtobufWrappersAndWellKnownTypes(t *testing.T) {
	table := newTypeTable(t)
	for _, c := range [][3]string{
		{"google.protobuf.StringValue", `"Ann"`, "string(Ann)"},
		{"google.protobuf.StringValue", `""`, "string()"},
		{"google.protobuf.StringValue", `null`, "null"},
		{"repeated google.protobuf.StringValue", `["a",""]`, "array(string(a),string())"},
		{"map<string, google.protobuf.BoolValue>", `{"k":false}`, "map(string(k)=boolean(false))"},
		{"google.protobuf.BytesValue", `"/w=="`, "bytes(/w==)"},
		{"google.protobuf.Int32Value", `-2147483648`, "int32(-2147483648)"},
		{"google.protobuf.UInt32Value", `4294967295`, "int64(4294967295)"},
		{"google.protobuf.Int64Value", `"-9223372036854775808"`, "int64(-9223372036854775808)"},
		{"google.protobuf.UInt64Value", `"18446744073709551615"`, "int64(-1)"},
		{"google.protobuf.FloatValue", `"-Infinity"`, "float32(fff0000000000000)"},
		{"google.protobuf.DoubleValue", `1.7976931348623157e308`, "float64(7fefffffffffffff)"},
		{"google.protobuf.Timestamp", `"0001-01-01T00:00:00Z"`, "Timestamp 0001-01-01T00:00:00Z"},
		{"google.protobuf.Timestamp", `"1969-12-31T23:59:59.999999999Z"`, "Timestamp 1969-12-31T23:59:59.999999999Z"},
		{"google.protobuf.Timestamp", `"9999-12-31T23:59:59.999999999Z"`, "Timestamp 9999-12-31T23:59:59.999999999Z"},
		{"google.protobuf.Duration", `"-1.5s"`, "Duration struct(seconds=int64(-1),nanos=int32(-500000000))"},
		{"google.type.Date", `{"year":1,"month":1,"day":1}`, "Date 0001-01-01T00:00:00Z"},
		{"google.type.Date", `{"year":9999,"month":12,"day":31}`, "Date 9999-12-31T00:00:00Z"},
		{"google.type.Date", `{"year":2023,"month":2,"day":29}`, "error: 2023-02-29 is not a date"},
		{"google.type.Date", `{"year":2023,"month":13,"day":1}`, "error: not a date"},
		{"google.type.TimeOfDay", `{"hours":23,"minutes":59,"seconds":59,"nanos":999999999}`, "Time 1970-01-01T23:59:59.999999999Z"},
		{"google.type.TimeOfDay", `{"hours":24}`, "Time 1970-01-02T00:00:00Z"},
		{"google.type.TimeOfDay", `{"minutes":60}`, "error: not a time of day"},
		{"google.type.Decimal", `{"value":"1.50"}`, "Decimal struct(value=string(1.50))"},
		{"confluent.type.Decimal", `{"value":"gAAAAAAAAAAA","precision":22}`, "Decimal decimal(-2361183241434822606848)"},
	} {
		topic, r := table.register(schema.Protobuf, protobufWith(c[0]))
		table.bothWays(schema.Protobuf, topic, r, assert.Must(r.FromJSON([]byte(`{"f":`+c[1]+`}`), nil)), c[2])
	}
}

// Connect's JSON and JSON Schema have the same payloads.
func TestJSONLogicalTypes(t *testing.T) {
	table := newTypeTable(t)
	for _, c := range [][4]string{
		{"int32", connect.DateName, `-719162`, "Date 0001-01-01T00:00:00Z"},
		{"int32", connect.TimeName, `86400000`, "Time 1970-01-02T00:00:00Z"},
		{"int32", connect.TimeName, `86400001`, "error: not a time of day"},
		{"int64", connect.TimestampName, `9223372036854775807`, "Timestamp 292278994-08-17T07:12:55.807Z"},
		{"int64", connect.TimestampName, `9223372036854775808`, "error: not an int64"},
		{"int64", values.MicroTimestampName, `-9223372036854775808`, "MicroTimestamp int64(-9223372036854775808)"},
		{"int64", values.NanoTimestampName, `1714979289123456789`, "NanoTimestamp int64(1714979289123456789)"},
		{"bytes", connect.DecimalName, `"gAAAAAAAAAAA"`, "Decimal decimal(-23611832414348226068.48)"},
		{"int8", "", `128`, "error: out of the range"},
		{"string", "", `"2024-01-01T10:00:00+02:00"`, "string(2024-01-01T10:00:00+02:00)"},
	} {
		kind, name, payload := c[0], c[1], `{"f":`+c[2]+`}`
		jsonType := cmp.Or(map[string]string{"bytes": "string", "string": "string"}[kind], "integer")
		topic, r := table.register(schema.JSON, fmt.Sprintf(
			`{"properties":{"f":{"type":%q,"connect.type":%q,"title":%q,"format":"date-time","connect.parameters":{"scale":"2"}}}}`, jsonType, kind, name))
		table.bothWays(schema.JSON, topic, r, []byte(payload), c[3])

		plain := converter("Json", "")
		d, err := plain.Decode("t", nil, fmt.Appendf(nil,
			`{"schema":{"type":"struct","fields":[{"field":"f","type":%q,"name":%q,"parameters":{"scale":"2"}}]},"payload":%s}`, kind, name, payload))
		expect(t, c, fieldOf(d, err), c[3])
		if err == nil {
			var envelope struct{ Payload json.RawMessage }
			err = json.Unmarshal(assert.Must(plain.Encode("t", nil, d)), &envelope)
			expect(t, err, string(envelope.Payload), payload)
		}
	}
}

func TestValuesAreConvertedToAGivenSchema(t *testing.T) {
	table := newTypeTable(t)
	micros := &connect.Schema{Kind: connect.KindInt64, Name: values.MicroTimestampName}
	const n = int64(1714979289123456)
	for _, c := range []struct {
		from   *connect.Schema
		value  any
		format schema.Format
		to     string
		want   string
	}{
		{micros, n, schema.Avro, avroWith(logical("long", "timestamp-millis")), "Timestamp 2024-05-06T07:08:09.123Z"},
		{micros, n, schema.Avro, avroWith(logical("long", "timestamp-nanos")), "NanoTimestamp int64(1714979289123456000)"},
		{micros, n, schema.Avro, avroWith(`"long"`), "int64(1714979289123456)"},
		{micros, n, schema.Avro, avroWith(logical("int", "date")), "error: midnight"},
		{micros, n, schema.Protobuf, protobufWith("google.protobuf.Timestamp"), "Timestamp 2024-05-06T07:08:09.123456Z"},
		{
			micros, n, schema.JSON, `{"properties":{"f":{"type":"integer","title":"` + connect.TimestampName + `"}}}`,
			"Timestamp 2024-05-06T07:08:09.123Z",
		},
		{connect.TimestampSchema(), time.UnixMicro(n), schema.Protobuf, protobufWith("google.type.Date"), "error: midnight"},
		{connect.TimestampSchema(), time.Unix(1e10, 0), schema.Avro, avroWith(logical("long", "timestamp-nanos")), "error: out of the range"},
		{&connect.Schema{Kind: connect.KindFloat64}, 1e300, schema.Avro, avroWith(`"float"`), "error: does not fit"},
		{&connect.Schema{Kind: connect.KindFloat64}, 1e300, schema.Protobuf, protobufWith("float"), "error: does not fit"},
	} {
		topic, _ := table.register(c.format, c.to)
		s := &connect.Schema{Kind: connect.KindStruct, Fields: []connect.Field{{Name: "f", Schema: c.from}}}
		var d connect.Data
		given := connect.Data{Schema: s, Value: connect.Struct{Schema: s, Values: []any{c.value}}}
		b, err := table.latest(c.format).Encode(topic, nil, given)
		if err == nil {
			d, err = table.latest(c.format).Decode(topic, nil, b)
		}
		expect(t, c.to, fieldOf(d, err), c.want)
	}
}
