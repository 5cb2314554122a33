// SPDX-License-Identifier: Apache-2.0

package rows

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gregor/connect"
	"gregor/connect/iceberg/internal/schema"
	"gregor/internal/service/connect/convert/values"
	"gregor/internal/testing/assert"
)

func forDocuments(o Options, declared string) Options {
	o.Overflows, o.MaxColumns = true, 100
	o.Declared = assert.Must(ParseColumns(declared))
	o.RawValue = func(r *connect.Record) []byte { return []byte(r.Receipt.(string)) }
	return o
}

// short abbreviates the type of inferred numbers, their zeros, and the name of OverflowColumn.
var short = strings.NewReplacer("decimal(38, 9)", "number", ".000000000", "", "; _kafka_overflow string null", "",
	"_kafka_overflow string", "rest").Replace

func TestTheFirstDocumentOfABatch(t *testing.T) {
	for _, c := range []struct{ declared, batch, want string }{
		{"", `{"v":[]} {"v":[1]}`, "v list<number> []"},
		{"", `{"v":[1,"a",2]}`, `v list<number> null; rest {"v":[1,"a",2]}`},
		{"", `{"v":{"a":true,"A":1,"":{}}} {"v":{"a":false}}`, `v struct [true]; rest {"v":{"":{},"A":1}}`},
		{"", `{"v":1.5e-30} {"v":1}`, "v double 1.5e-30"},
		{"", `{"s":"\"1.12345678901234567","v":[1234567890123456.78]}`, `s string "1.12345678901234567; v list<number> [1234567890123456.780000000]`},
		{"", `{"v":1e19999,"_kafka":1e30}`, `v number null; rest {"_kafka":1.0E30,"v":1e19999}`},
		{"u.id:long, u.x:LIST<json>", `{"u":{"id":2.0,"x":["a",1],"y":-3}}`, `u struct [2 ["a" 1] -3]`},
		{"m:map<string, float>", `{"m":{"b":0.5,"a":null}}`, "m map<string, float> [a null b 0.5]"},
		{"p:decimal(4,2),q:decimal(4,2)", `{"p":99.99,"q":100}`, `p decimal(4, 2) 99.99; q decimal(4, 2) null; rest {"q":100}`},
		{"d:date,t:timestamptz", `{"d":"1970-01-03","t":1700000000000.0005}`, `d date 2; t timestamptz 1700000000000000; rest {"t":1.7000000000000005E12}`},
	} {
		var batch []connect.Record
		for text := range strings.FieldsSeq(c.batch) {
			batch = append(batch, connect.Record{Value: plain(text), Receipt: text})
		}
		got, err := new(fakeTable).apply(NewMapper(forDocuments(defaults, c.declared)), batch...)
		assert.Result(t, c.batch, short(got), err, c.want)
	}
}

func TestATableOfDocumentsGrowsAndTakesTypedRecords(t *testing.T) {
	m, table := NewMapper(forDocuments(upserting(), "")), new(fakeTable)
	key := structOf(field{"id", kind(connect.KindInt32), int32(7)})
	for i, c := range []struct {
		value connect.Data
		want  string
	}{
		{plain(`{"l":[{"a":1}],"n":1}`), "l list<struct> [[1]]; n number 1; id number 7"},
		{plain(`{"l":[{"b":"x"}]}`), "l list<struct> [[null x]]; n number null; id number 7"},
		{structOf(field{"n", kind(connect.KindInt64), int64(2)}), "n number 2; id number 7"},
		{connect.Data{}, `delete {"id":7}`},
	} {
		got, err := table.apply(m, connect.Record{Key: key, Value: c.value, Offset: int64(i), Receipt: ""})
		assert.Result(t, c.want, short(got), err, c.want)
	}
}

func TestBadDeclarations(t *testing.T) {
	for text, want := range map[string]string{
		"price": "NAME:TYPE", "a:int,": "NAME:TYPE",
		"a:money": "the types are", "a:decimal(39,0)": "the types are", "a:list<int": "the types are",
		"a:int,A:int": "declared already", "a:int,a.b:int": "declared already", "_kafka.x:int": "this name", "a..b:int": "this name",
		strings.Repeat("a.", 20) + "a:int": "levels",
	} {
		_, err := ParseColumns(text)
		assert.Result(t, text, "", err, "error: "+want)
	}
}

func TestInferredColumnsTakeRecordsWithRecursiveFields(t *testing.T) {
	o := defaults
	o.IsFirstLayout, o.MaxColumns = true, 100
	table := new(fakeTable)
	assert.Must(table.apply(NewMapper(o), connect.Record{Value: connect.Data{Value: map[string]any{
		"hash": int64(1), "total": number("1.50"), "parent": map[string]any{"at": time.UnixMilli(1), "b": []byte("a"), "f": math.NaN()},
	}}}))
	columns := schema.Count(table.columns)

	const others = "parent struct [2000 hi NaN]; total double 19.99"
	for _, c := range []struct {
		hash  int64
		want  string
		added int
	}{{5, "hash long 5; " + others, 0}, {-1, "hash long null; " + others + `; rest {"hash":18446744073709551615}`, 1}} {
		value := structOf(field{"hash", named(connect.KindInt64, "", "io.confluent.connect.protobuf.Type", "uint64"), c.hash},
			field{"total", numeric(12, 2), number("19.99")}, field{"parent", values.JSONField(), `{"at":2,"b":"aGk=","f":"NaN"}`})
		values.MarkJSONFields(value.Schema)

		got, err := table.apply(NewMapper(o), connect.Record{Value: value})
		assert.Result(t, "row", short(got), err, c.want)
		assert.Equal(t, "new columns", schema.Count(table.columns)-columns, c.added)
	}
}

func TestLimitsOfObjectsInLists(t *testing.T) {
	wide := func(fields int) []any {
		object := map[string]any{}
		for i := range fields {
			object[strconv.Itoa(i)] = true
		}
		return []any{object}
	}

	o := forDocuments(defaults, "")
	o.MaxColumns = MaxInferred
	m, table := NewMapper(o), new(fakeTable)
	for i, c := range []struct {
		list      []any
		overflows bool
	}{
		{slices.Repeat(wide(1), maxListedObjects), false}, {slices.Repeat(wide(1), maxListedObjects+1), true},
		{wide(maxListedFields - 1), false}, {wide(maxListedFields), true},
	} {
		got := assert.Must(table.apply(m, connect.Record{Value: connect.Data{Value: c.list}, Offset: int64(i), Receipt: ""}))
		assert.Equal(t, "list "+strconv.Itoa(i)+" overflows", strings.Contains(short(got), "rest"), c.overflows)
	}
}
