// SPDX-License-Identifier: Apache-2.0

package transform

import (
	"testing"

	"gregor/connect"
	"gregor/internal/service/connect/convert/jsondata"
	"gregor/internal/service/connect/convert/values"
	"gregor/internal/testing/assert"
)

func TestFieldsThatMakeAKeyOrADirectoryAreComputedFromDefaults(t *testing.T) {
	const (
		year     = "TimestampConverter$Value;.field=at;.target.type=string;.format=yyyy"
		computed = "Expr;.set.n=value.at + 1;.set.other=value.consent"
		toKey    = ";transforms=t,k;transforms.k.type=ValueToKey;transforms.k.fields="
		renamed  = ";transforms=t,r;transforms.r.type=ReplaceField$Value;transforms.r.renames=at:year"
		chained  = ";transforms=t,e;transforms.e.type=Expr;transforms.e.set.n=int(value.at)"
	)
	for _, c := range []struct{ settings, key, value string }{
		{year, "null", `{"at":null,"consent":null}`},
		{year + toKey + "at", `{"at":"1970"}`, `{"at":"1970","consent":null}`},
		{year + toKey + "consent", `{"consent":true}`, `{"at":null,"consent":null}`},
		{year + toKey + "at;.replace.null.with.default=false", `{"at":null}`, `{"at":null,"consent":null}`},
		{year + ";partition.field.name=at", "null", `{"at":"1970","consent":null}`},
		{year + ";timestamp.extractor=RecordField;timestamp.field=at", "null", `{"at":"1970","consent":null}`},
		{year + ";pk.mode=record_value;pk.fields=at", "null", `{"at":"1970","consent":null}`},
		{year + ";pk.mode=record_key;pk.fields=at", "null", `{"at":null,"consent":null}`},
		{year + renamed + ";partition.field.name=year", "null", `{"year":"1970","consent":null}`},
		{year + chained + ";partition.field.name=n", "null", `{"at":"1970","consent":null,"n":1970}`},
		{"MaskField$Value;.fields=at" + toKey + "at", `{"at":0}`, `{"at":0,"consent":null}`},
		{computed, "null", `{"at":null,"consent":null,"n":null,"other":null}`},
		{computed + toKey + "n", `{"n":6}`, `{"at":null,"consent":null,"n":6,"other":null}`},
		{
			computed + ";partition.field.name=n;.predicate=p;.negate=true;predicates=p;predicates.p.type=RecordIsTombstone",
			"null", `{"at":null,"consent":null,"n":6,"other":null}`,
		},
	} {
		schema := assert.Must(new(jsondata.Envelope).Decode(`{"payload":{},"schema":{"type":"struct","fields":[
			{"field":"at","type":"int64","optional":true,"default":5},
			{"field":"consent","type":"boolean","optional":true,"default":true}]}}`)).Schema
		original := connect.NewStruct(schema)
		r := connect.Record{Value: connect.Data{Schema: schema, Value: original}}
		for _, step := range assert.Must(NewChain(config(c.settings), true)) {
			assert.Must(step.Apply(&r))
		}

		assert.Equal(t, "the key with "+c.settings, storedText(r.Key.Value), c.key)
		assert.Equal(t, "the value with "+c.settings, storedText(r.Value.Value), c.value)
		assert.Equal(t, "the source's own value", original.Values, []any{nil, nil})
	}
}

// storedText prints a flat struct without its defaults.
func storedText(v any) string {
	s, ok := v.(connect.Struct)
	if !ok {
		return "null"
	}
	bare := &connect.Schema{Kind: connect.KindStruct}
	for _, f := range s.Schema.Fields {
		bare.Fields = append(bare.Fields, connect.Field{Name: f.Name, Schema: &connect.Schema{Kind: f.Schema.Kind, Optional: true}})
	}
	return values.Literal(connect.Struct{Schema: bare, Values: s.Values})
}
