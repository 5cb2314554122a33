// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"fmt"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/schema"
	"gregor/internal/schema/schematest"
	"gregor/internal/service/connect/convert/values"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// A record is read, passes a topic with a schema that is derived from Connect's, and is written with its own schema again.
func TestSimConvertersKeepValues(t *testing.T) {
	url, registry := startRegistry(t)
	for seed := range seeds.All(t, 10, 20) {
		for _, c := range schematest.Cases(t, seed) {
			id := assert.Must(registry.Register(t.Context(), c.Name+"-value", c.Source, false)).ID
			own := converter(registryClasses[c.Format], url, "auto.register.schemas=false", "use.latest.version=true")
			for _, v := range c.Values {
				d, err := own.Decode(c.Name, nil, c.Wire(id, v))
				if err != nil {
					c.Expect(t, "reading", v, nil, err)
					continue
				}
				wire, err := own.Encode(c.Name, nil, d)
				c.Expect(t, "reading and writing", v, wire, err)

				// The other converters have no form for some branches of Avro's unions.
				classes := []string{registryClasses[c.Format], "Json", "Avro"}
				if v.BelowMillis {
					classes = classes[:1]
				}
				for _, class := range classes {
					topic := c.Name + class + c.Schema.Name(v.Indexes)
					passed, err := passThrough(converter(class, url, "optional.for.nullables=true"), topic, d)
					if err != nil && schematest.NamesField(err) && strings.Contains(err.Error(), "several decimals or bytes") {
						continue
					}
					if err == nil {
						wire, err = own.Encode(c.Name, nil, passed)
					}
					c.Expect(t, "by way of "+class, v, wire, err)
				}
			}
		}
	}
}

func passThrough(c connect.Converter, topic string, d connect.Data) (connect.Data, error) {
	b, err := c.Encode(topic, nil, d)
	if err != nil {
		return d, err
	}
	return c.Decode(topic, nil, b)
}

func TestAvroUnionsKeepTheirBranches(t *testing.T) {
	table := newTypeTable(t)
	record := func(name string) string {
		return `{"type":"record","name":"` + name + `","fields":[{"name":"n","type":"int"}]}`
	}
	for _, c := range [][2]string{
		{`[` + record("a.Same") + `,` + record("Same") + `]`, "\x02\x02"},
		{`["double",{"type":"fixed","name":"D","size":2,"logicalType":"decimal","precision":4}]`, "\x02\x01\xf4"},
		{`["string",{"type":"enum","name":"E","symbols":["B","A"]}]`, "\x02\x02"},
	} {
		topic, r := table.register(schema.Avro, avroWith(c[0]))
		wire := append(r.AppendPrefix(nil, r.ID, nil), c[1]...)
		read := assert.Must(table.latest(schema.Avro).Decode(topic, nil, wire))
		passed, err := passThrough(converter("Avro", table.url), topic+"-copy", read)
		assert.NoError(t, err)
		got, err := table.latest(schema.Avro).Encode(topic, nil, passed)
		assert.Result(t, c[0], string(got), err, string(wire))
	}
}

func TestDecimalsOfAUnionKeepTheirBranches(t *testing.T) {
	table := newTypeTable(t)
	const decimal = `"logicalType":"decimal","precision":4`
	topic, r := table.register(schema.Avro, avroWith(`[{"type":"bytes",`+decimal+`},{"type":"fixed","name":"a.D","size":2,`+decimal+`}]`))
	wire := append(r.AppendPrefix(nil, r.ID, nil), "\x02\x01\xf4"...)
	read := assert.Must(table.latest(schema.Avro).Decode(topic, nil, wire))

	got, err := table.latest(schema.Avro).Encode(topic, nil, read)
	assert.Result(t, "with its own schema", string(got), err, string(wire))
	_, err = converter("Avro", table.url).Encode(topic+"-copy", nil, read)
	assert.Result(t, "with a derived schema", "", err, "error: field f: the union has several decimals")
}

func TestRecordsOfAnAvroUnionKeepTheirTypeInJSONSchema(t *testing.T) {
	table := newTypeTable(t)
	record := func(name, field string) string {
		return `{"type":"record","name":"` + name + `","fields":[{"name":"` + field + `","type":"int"}]}`
	}
	union := `[` + record("Deposit", "cents") + `,` + record("Withdrawal", "cents") + `,` + record("Fee", "percent") + `]`
	topic, r := table.register(schema.Avro, avroWith(union))
	for branch, want := range []string{`{"f":{"cents":5}}`, `{"f":{"@type":"Withdrawal","cents":5}}`, `{"f":{"percent":5}}`} {
		read := assert.Must(table.latest(schema.Avro).Decode(topic, nil, append(r.AppendPrefix(nil, r.ID, nil), byte(2*branch), 10)))
		open := converter("JsonSchema", table.url, "json.fail.invalid.schema=true")
		wire := assert.Must(open.Encode(topic+"-open", nil, read))
		assert.Equal(t, "the JSON", string(wire[5:]), want)

		back := assert.Must(open.Decode(topic+"-open", nil, wire)).Value.(connect.Struct)
		got, _ := values.Member(back.Values[0].(connect.Struct))
		assert.Equal(t, "the branch of "+want, got, branch)

		_, err := converter("JsonSchema", table.url, "object.additional.properties=false").Encode(topic+"-closed", nil, read)
		refusal := map[int]string{1: "error: field f: the record Withdrawal would be read as another branch"}[branch]
		assert.Result(t, want+" without additional properties", "", err, refusal)
	}
}

func TestNoNumberBecomesZero(t *testing.T) {
	const envelope = `{"schema":{"type":"struct","fields":[{"field":"f","type":"float"}]},"payload":{"f":%s}}`
	for number, want := range map[string]string{
		"1e-60": "error: field f: 1e-60 is out of the range of float32", "-0.01e-50": "error: out of the range", "-0.0": "", "0e-60": "", "1e-45": "",
	} {
		_, err := converter("Json", "").Decode("t", nil, fmt.Appendf(nil, envelope, number))
		assert.Result(t, number, "", err, want)
	}

	_, fits := values.Float32(1e-60)
	assert.Equal(t, "the float64 1e-60 fits a float32", fits, false)
}
