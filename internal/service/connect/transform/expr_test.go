// SPDX-License-Identifier: Apache-2.0

package transform

import (
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/service/connect/convert/values"
	"gregor/internal/testing/assert"
)

const orderJSON = `{"id":73314510714175489, "status" : "paid", "total":129.90, "to":{"n\u0061me":"Zo\u00eb"},
	"items":[{"n":1},{"n":2}], "note":"{\"a\":1}", "twice":1, "twice":2, "none":null}`

// asText returns the forms in which converters and sources deliver a text.
func asText(text string) []connect.Data {
	return []connect.Data{
		{Value: text}, {Value: text, Schema: &connect.Schema{Kind: connect.KindString}},
		{Value: []byte(text)}, {Value: []byte(text), Schema: &connect.Schema{Kind: connect.KindBytes}},
	}
}

func TestExprReadsTextAsJSON(t *testing.T) {
	for _, c := range []struct {
		text, keep string
		want       bool
	}{
		{orderJSON, `value.status == "paid"`, true},
		{orderJSON, `value.status != "paid"`, false},
		{orderJSON, `value.id == 73314510714175489 && value.id != 73314510714175488`, true},
		{orderJSON, `value.total > 100 && value.total matches '90$'`, true},
		{orderJSON, `value.to.name == "Zoë" && "name" in value.to && value.twice == 2`, true},
		{orderJSON, `value.items[-1].n == 2 && len(value.items) == 2`, true},
		{orderJSON, `value.none ?? value.missing.a ?? value[0] ?? value.items.n ?? value.total.a`, false},
		{"\ufeff \r\n" + orderJSON + "\r\n", `value.status == "paid"`, true},
		{`[1, [2]]`, `value[1][0] == 2`, true},
		// A nested string and the whole text remain text.
		{orderJSON, `value.note.a == null && value.note startsWith "{"`, true},
		{`{"a": 12}`, `value.a == 12 && value contains ": 1" && len(value) == 9 && value == '{"a": 12}'`, true},
		// Text that is not JSON has no fields.
		{`[INFO] a`, `value.a == null`, true},
		{`"{\"a\":1}"`, `value.a == null`, true},
		{``, `value.a == null && value != null`, true},
		{strings.Repeat("[", 20_000) + strings.Repeat("]", 20_000), `value[0] == null`, true},
	} {
		for _, d := range asText(c.text) {
			for variable, r := range map[string]*connect.Record{"value": {Value: d}, "key": {Key: d}} {
				keep := strings.ReplaceAll(c.keep, "value", variable)
				kept, err := assert.Must(NewChain(config("Expr;.keep="+keep), true))[0].Apply(r)
				if kept != c.want || err != nil {
					t.Errorf("%s of the %T %.40q: got %t, %v; want %t", keep, d.Value, c.text, kept, err, c.want)
				}
				assert.Equal(t, "the data after the filter", map[string]connect.Data{"value": r.Value, "key": r.Key}[variable], d)
			}
		}
	}
}

func TestExprRefusesFieldsThatItCannotRead(t *testing.T) {
	for text, remedy := range map[string]string{
		"\x00\x00\x00\x00\x01\x08paid": "AvroConverter", "\x00\x00\x00\x00\x01" + orderJSON: "JsonSchemaConverter",
		`{"a":NaN}`: "correct its producer", "\ufeff {\"a\":1": "correct its producer", `{"a":1} {"a":1}`: "correct its producer",
		"{\"a\":\"\xff\"}": "correct its producer", "{\x00}\x00": "correct its producer",
	} {
		for _, d := range asText(text) {
			for settings, isBad := range map[string]bool{
				".keep=value.a == 1": true, ".keep=key.a != 1": true, ".set.b=key[0]": true,
				".keep=len(value) > 0": false, `.keep=topic == "" || value.a == 1`: false,
			} {
				r := connect.Record{Key: d, Value: d}
				if strings.HasPrefix(settings, ".set") {
					r.Value = order(t, false).Value
				}
				kept, err := assert.Must(NewChain(config("Expr;"+settings), true))[0].Apply(&r)
				if kept == isBad || (isBad && (err == nil || !strings.Contains(err.Error(), remedy))) {
					t.Errorf("%s of the %T %q: got %t, %v; want an error with %q: %t", settings, d.Value, text, kept, err, remedy, isBad)
				}
			}
		}
	}
}

func TestExprCountsRecordsOfPlainText(t *testing.T) {
	const settings = "Expr;.keep=value.a == 1 || value.b == 1;.predicate=p;.negate=true;predicates=p;predicates.p.type=HasHeaderKey;predicates.p.name=h"
	step, count := assert.Must(NewChain(config(settings), true))[0], 0
	step.OnPlainText(func() { count++ })
	for _, value := range []any{"a line", nil, []byte("[INFO] a line"), `{"a":2}`, map[string]any{"a": "text"}} {
		assert.Equal(t, "the record is kept", assert.Must(step.Apply(&connect.Record{Value: connect.Data{Value: value}})), false)
	}
	assert.Equal(t, "records of plain text", count, 2)
}

func TestExprSetsFieldsFromAKeyThatIsJSON(t *testing.T) {
	const settings = "Expr;.set.id=key.id;.set.items=key.items;.set.n=int(key.twice)"
	for _, key := range asText(orderJSON) {
		r := order(t, false)
		r.Key = key
		run(t, settings, &r)
		fields := r.Value.Value.(map[string]any)
		assert.Equal(t, "fields without a schema", []any{fields["id"], fields["items"]},
			[]any{int64(73314510714175489), []any{map[string]any{"n": int64(1)}, map[string]any{"n": int64(2)}}})

		r = order(t, true)
		r.Key = key
		run(t, settings, &r)
		assert.Equal(t, "fields with a schema", values.Literal(r.Value.Value),
			`{"a":1500,"b":{"c":"x"},"id":"73314510714175489","items":"[{\"n\":1},{\"n\":2}]","n":2}`)
	}
}

func TestExprSetsNoFieldOfText(t *testing.T) {
	for _, d := range asText(orderJSON) {
		got := run(t, "Expr;.set.a=value.total", &connect.Record{Value: d})
		if !strings.HasPrefix(got, "dropped: ") || strings.Contains(got, "<nil>") {
			t.Errorf("a field of a %T: got %s, want an error", d.Value, got)
		}
	}
}

func BenchmarkExprFilter(b *testing.B) {
	for name, value := range map[string]any{"map": map[string]any{"status": "paid"}, "bytes": []byte(orderJSON), "text": orderJSON} {
		b.Run(name, func(b *testing.B) {
			step := assert.Must(NewChain(config(`Expr;.keep=value.status == "paid"`), true))[0]
			r := &connect.Record{Value: connect.Data{Value: value}}
			b.ReportAllocs()
			for b.Loop() {
				if kept, err := step.Apply(r); !kept {
					b.Fatal("the record is dropped:", err)
				}
			}
		})
	}
}
