// SPDX-License-Identifier: Apache-2.0

package transform

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gregor/connect"
	"gregor/internal/service/connect/convert/jsondata"
	"gregor/internal/service/connect/convert/values"
	"gregor/internal/service/connect/datatest"
)

// config reads settings separated by ";". A name that begins with "." belongs to the transform t.
func config(text string) map[string]string {
	c := map[string]string{"transforms": "t"}
	for pair := range strings.SplitSeq(strings.ReplaceAll(";.type="+text, ";.", ";transforms.t."), ";") {
		name, value, _ := strings.Cut(pair, "=")
		c[name] = value
	}
	return c
}

func order(t *testing.T, withSchema bool) connect.Record {
	d, err := new(jsondata.Envelope).Decode(`{"payload":{"a":1500,"b":{"c":"x"}},"schema":{"type":"struct","fields":[
		{"field":"a","type":"int64"},{"field":"b","type":"struct","fields":[{"field":"c","type":"string"}]}]}}`)
	if err != nil {
		t.Fatal(err)
	}
	if !withSchema {
		d = connect.Data{Value: values.Schemaless(d.Value)}
	}
	headers := []connect.Header{{Key: "h", Data: connect.Data{Value: "eu"}}}
	return connect.Record{Topic: "db.orders", Offset: 9, Time: time.UnixMilli(0), Value: d, Headers: headers}
}

func run(t *testing.T, settings string, r *connect.Record) string {
	steps, err := NewChain(config(settings), true)
	if err != nil {
		t.Fatal(err)
	}
	if keep, err := steps[0].Apply(r); !keep {
		return fmt.Sprint("dropped: ", err)
	}
	if err := r.Value.Schema.Validate(r.Value.Value); err != nil {
		t.Errorf("%s: %v", settings, err)
	}
	parts := []string{r.Topic, values.Literal(r.Key.Value), values.Literal(r.Value.Value)}
	for _, h := range r.Headers {
		parts = append(parts, h.Key+"="+values.Literal(h.Data.Value))
	}
	return strings.Join(parts, " ") + "."
}

func TestStructsAndMapsGiveTheSame(t *testing.T) {
	const ifHeader = ";.predicate=p;predicates=p;predicates.p.type=HasHeaderKey;predicates.p.name=h"
	for _, c := range [][2]string{
		{"Cast$Value;.spec=a:string", `{"a":"1500",`},
		{"Cast$Value;.spec=b:int8", "field b: cannot cast"},
		{"DropHeaders;.headers=h", "}}."},
		{"ExtractField$Value;.field=`b`.c;.field.syntax.version=V2", "null x h"},
		{"Filter" + ifHeader, "dropped: <nil>"},
		{"Filter;.negate=true" + ifHeader, "db.orders"},
		{"Flatten$Value", `{"a":1500,"b.c":"x"}`},
		{"HeaderFrom$Value;.fields=a;.headers=n;.operation=move", `{"b":{"c":"x"}} h=eu n=1500.`},
		{"HoistField$Key;.field=id", `{"id":null}`},
		{"InsertField$Value;.offset.field=o!", `,"o":9}`},
		{"InsertHeader;.header=zip;.value.literal=007", "h=eu zip=007."},
		{"MaskField$Value;.fields=a", `{"a":0,`},
		{"MaskField$Key;.fields=a", "RecordIsTombstone"},
		{`RegexRouter;.regex=db\.(.*);.replacement=$1_copy`, "orders_copy null"},
		{"ReplaceField$Value;.blacklist=b;.renames= a : z", `{"z":1500}`},
		{"TimestampConverter$Value;.field=a;.target.type=string;.format=HH:mm;.unix.precision=seconds", `"a":"00:25"`},
		{"TimestampRouter", "db.orders-19700101 "},
		{"ValueToKey;.fields=a", `orders {"a":1500} {`},
		{`Expr;.keep=headers.h == "us"`, "dropped: <nil>"},
		{`Expr;.keep=value.a > 100;.set.a=value.a / 1000;.set.b=upper(value.b.c) + value.a;.set.c=[offset]`, `{"a":1.5,"b":"X1500","c":[9]}`},
		{`Expr;.set.a=value.b.c * 2`, "set.a: * needs numbers"},
	} {
		for _, withSchema := range []bool{true, false} {
			r := order(t, withSchema)
			given := r
			if got := run(t, c[0], &r); !strings.Contains(got, c[1]) {
				t.Errorf("%s, schema %t: got %s, want %s", c[0], withSchema, got, c[1])
			}
			if datatest.Print(given.Value) != datatest.Print(order(t, withSchema).Value) || given.Headers[0].Key != "h" {
				t.Errorf("%s changed the data that it was given", c[0])
			}
		}
	}
}

// run checks that every result fits the schema that was inferred for it.
func TestExprResultsFitTheirSchema(t *testing.T) {
	g := datatest.New(1)
	for range 3000 {
		s := g.Struct(1)
		e := datatest.Pick(g, "value.a", "value.a + value.b", "value.a ?? value.b", "value.c ? value.a : 1.5",
			"[value.a, value.b]", "value.a[0]", "-value.a", "len(value.a) > 1", "null")
		run(t, "Expr;.set.z="+e, &connect.Record{Value: connect.Data{Schema: s, Value: g.Value(s)}})
	}
}

func TestFlattenLimitsNames(t *testing.T) {
	nested := map[string]any{}
	for i := range 10_000 {
		nested[fmt.Sprint(i)] = nil
	}
	r := connect.Record{Value: connect.Data{Value: map[string]any{strings.Repeat("x", 10_000): nested}}}
	if got := run(t, "Flatten$Value", &r); !strings.Contains(got, "more than 16 MiB") {
		t.Errorf("got %.80s", got)
	}
}

func TestProblemsNameTheirSetting(t *testing.T) {
	for _, c := range [][3]string{
		{"", "transforms.t.type", "Missing required"},
		{"Cast", "transforms.t.type", "$Key or $Value"},
		{"HasHeaderKey", "transforms.t.type", "could not be found"},
		{"Cast$Key", "transforms.t.spec", "Missing required"},
		{"Cast$Key;.spec=a:long", "transforms.t.spec", "int64"},
		{"Filter;transforms=t, t", "transforms", "twice"},
		{"Filter;.predicate=p", "transforms.t.predicate", "not listed"},
		{"Filter;.negate=true", "transforms.t.negate", "no predicate"},
		{"Filter;predicates=p;predicates.p.type=TopicNameMatches;predicates.p.pattern=(", "predicates.p.pattern", "Invalid value"},
		{"TimestampRouter;.timestamp.format=yyyyTHH", "transforms.t.timestamp.format", "single quotes"},
		{"Expr;.set.x=value.a = 1", "transforms.t.set.x", "=="},
	} {
		_, problems := Validate(config(c[0]))
		if text := fmt.Sprint(problems[c[1]]); len(problems) != 1 || !strings.Contains(text, c[1]) || !strings.Contains(text, c[2]) {
			t.Errorf("%s: %v", c[0], problems)
		}
	}
	if _, err := NewChain(config("InsertField$Value;.offset.field=o"), false); err == nil {
		t.Error("a source may insert offsets")
	}
}

func TestNewStructsKeepTheMarkOfARecursiveSchema(t *testing.T) {
	for _, isRecursive := range []bool{true, false} {
		r := order(t, true)
		if isRecursive {
			values.MarkJSONFields(r.Value.Schema)
		}
		run(t, "ValueToKey;.fields=b,a", &r)
		run(t, "Expr;.set.c=1", &r)
		run(t, "HoistField$Value;.field=order", &r)
		key, value := values.HasJSONFields(r.Key.Schema), values.HasJSONFields(r.Value.Schema)
		if key != isRecursive || value != isRecursive {
			t.Errorf("the key is marked: %v, the value: %v; want %v", key, value, isRecursive)
		}
	}
}
