// SPDX-License-Identifier: Apache-2.0

//go:build interop

package connect

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gregor/connect"
	"gregor/internal/service/connect/convert"
	"gregor/internal/service/connect/datatest"
	"gregor/internal/service/registry/registrytest"
	"gregor/interop/fixture"
)

type dataCopy struct {
	Class, Topic string
	Data         []byte
	InHeader     bool // Python puts the schema's id into a header

	converter connect.Converter
	seen      string // what Python must read, if not empty
}

type dataCopied struct {
	Seen, Error string
	Data        []byte
	Headers     map[string][]byte
}

func dataLogicalTypes() connect.Data {
	s := &connect.Schema{Kind: connect.KindStruct, Name: "shop.Order", Fields: []connect.Field{
		{Name: "total", Schema: connect.DecimalSchema(2)}, {Name: "day", Schema: connect.DateSchema()},
		{Name: "clock", Schema: connect.TimeSchema()}, {Name: "at", Schema: connect.TimestampSchema()},
	}}
	day := time.Date(2024, 2, 29, 0, 0, 0, 0, time.UTC)
	return connect.Data{
		Schema: s, Value: connect.Struct{
			Schema: s, Values: []any{connect.DecimalFromBytes([]byte{0x83}, 2), day, time.Unix(3660, 0), day.Add(time.Second)},
		},
	}
}

// Confluent's Python serializers read what the converters write, and the converters read what those write of it.
func TestConnectConvertersWithPython(t *testing.T) {
	t.Parallel()
	url, g := registrytest.Start(t), datatest.New(uint64(fixture.Rounds(t)))
	var copies []dataCopy
	for _, c := range [][2]string{
		{"Avro", `{"total":"-1.25","day":"2024-02-29","clock":"01:01:00","at":"2024-02-29 00:00:01+00:00"}`},
		{"JsonSchema", `{"total":"gw==","day":19782,"clock":3660000,"at":1709164801000}`},
		{"Protobuf", `{"total":{"value":"gw==","precision":3,"scale":2},"day":{"year":2024,"month":2,"day":29},"clock":{"hours":1,"minutes":1},"at":"2024-02-29T00:00:01Z"}`},
	} {
		converter, err := convert.New(c[0], map[string]string{"schema.registry.url": url}, convert.Options{})
		fixture.Check(t, err)
		data, seen := dataLogicalTypes(), c[1]
		for i := range 20 * fixture.Rounds(t) {
			topic := fmt.Sprint(c[0], i)
			if b, err := converter.Encode(topic, nil, data); len(b) > 5 { // Python refuses an empty payload
				copies = append(copies, dataCopy{c[0], topic, b, i%2 == 1, converter, seen})
			} else if err != nil && (c[0] != "Protobuf" || !strings.Contains(err.Error(), " array")) { // of arrays or with nulls
				t.Fatal(err)
			}
			s := g.Struct(2)
			if i%8 == 0 && c[0] == "Avro" {
				s = &connect.Schema{Kind: datatest.Pick(g, connect.KindBytes, connect.KindString)}
			}
			data, seen = connect.Data{Schema: s, Value: g.Value(s)}, ""
		}
	}
	python := []string{fixture.Cache("registry", "python", "bin", "python"), "../connectdata/serializers.py", url}
	for i, copied := range dataDrive[dataCopied](t, python, copies) {
		copies[i].verify(t, copied)
	}
}

func (c dataCopy) verify(t *testing.T, copied dataCopied) {
	if copied.Error != "" || (c.seen != "" && copied.Seen != c.seen) {
		t.Errorf("%s: Python read %s%s", c.Topic, copied.Seen, copied.Error)
		return
	}
	var headers []connect.Header
	for name, id := range copied.Headers {
		headers = append(headers, connect.Header{Key: name, Data: connect.Data{Value: id}})
	}
	want, err := c.converter.Decode(c.Topic, nil, c.Data)
	fixture.Check(t, err)
	got, err := c.converter.Decode(c.Topic+"-python", headers, copied.Data)
	if err != nil || datatest.Print(got) != datatest.Print(want) {
		t.Errorf("%s: %v\n got %s\nwant %s", c.Topic, err, datatest.Print(got), datatest.Print(want))
	}
}
