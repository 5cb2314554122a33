// SPDX-License-Identifier: Apache-2.0

package sink

import (
	"fmt"
	"testing"

	"gregor/connect"
	"gregor/connect/sql/internal/database"
	"gregor/internal/service/connect/convert/values"
	"gregor/internal/testing/assert"
)

func recursiveRecord(s *connect.Schema, v any) connect.Data {
	root := &connect.Schema{Kind: connect.KindStruct, Fields: []connect.Field{
		{Name: "f", Schema: s}, {Name: "parent", Schema: values.JSONField()},
	}}
	values.MarkJSONFields(root)
	return connect.Data{Schema: root, Value: connect.Struct{Schema: root, Values: []any{v, nil}}}
}

func TestFieldsOfRecursiveSchemasFitOldAndNewColumns(t *testing.T) {
	unsigned := &connect.Schema{Kind: connect.KindInt64, Params: map[string]string{"io.confluent.connect.protobuf.Type": "uint64"}}
	text := &connect.Schema{Kind: connect.KindString}
	union := &connect.Schema{Kind: connect.KindStruct, Name: values.AvroUnion, Fields: []connect.Field{{Name: "string", Schema: text}}}
	nested := recursiveRecord(values.JSONField(), `{"a":1.10}`)
	for _, c := range []struct {
		schema          *connect.Schema
		value           any
		created, column database.Type
		want            string
	}{
		{unsigned, int64(-1), database.Decimal, database.Decimal, "18446744073709551615"},
		{unsigned, int64(-1), database.Decimal, database.Int64, "-1"},
		{&connect.Schema{Kind: connect.KindInt64, Name: values.MicroTimestampName}, int64(7), database.Timestamp, database.Int64, "7"},
		{values.JSONField(), `{"a":1}`, database.JSON, database.JSON, `{"a":1}`},
		{nested.Schema, nested.Value, database.JSON, database.JSON, `{"f":{"a":1.10},"parent":null}`},
		{union, connect.Struct{Schema: union, Values: []any{"x"}}, database.Text, database.Text, "x"},
	} {
		fields, _ := new(mapping).fieldsOf(recursiveRecord(c.schema, c.value), nil)
		got, err := encoder{}.argument(fields[0].Data, database.Column{Type: c.column})
		if created := columnFor(fields[0]).Type; err != nil || fmt.Sprint(got) != c.want || created != c.created {
			t.Errorf("%v: got %v, %v and the type %v; want %s and %v", c.value, got, err, created, c.want, c.created)
		}
	}
}

func TestNullFieldOfARecursiveSchemaNeedsNoColumn(t *testing.T) {
	sink := open(t, "", "f").task.(*task)
	c := assert.Must(sink.mapping.change(&connect.Record{Topic: "t", Value: recursiveRecord(values.JSONField(), "1")}))
	assert.NoError(t, sink.prepareTables(t.Context(), []change{c}))
}
