// SPDX-License-Identifier: Apache-2.0

package expr

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"
)

var record = &Record{
	Topic: "orders", Partition: 3, Time: time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC), Key: []byte("c-88112"),
	Headers: map[string]any{"region": []byte("eu"), "retry-count": "2"},
	Value: map[string]any{
		"id": json.Number("73314510714175489"), "total": json.Number("129.90"), "rate": float32(0.1), "n": int8(7),
		"größe": "Extra Large", "tags": []any{"new", "gift"}, "to": map[string]any{"city": "Prague"},
	},
}

var results = [][2]string{
	{`value.total > 100 && headers.region == "eu"`, "true"},
	{`[value.id == 73314510714175489, value.id == 73314510714175488, value.rate == 0.1]`, "[true false true]"},
	{`headers["retry-count"] >= 2 and not partition in [1, 2]`, "true"},
	{`[1 + 2 * 3 - -value.n, 7 / 2, 7 % 2, 1e-1, -9223372036854775808]`, "[14 3.5 1 0.1 -9223372036854775808]"},
	{`[value.x.y, value.x > 1, value.x == null, value.x + 1, value.x ?? 1 + 1, len(value.x)]`, "[<nil> false true <nil> 2 <nil>]"},
	{`[value.tags[-1], value.tags[2], value.tags contains "new", "city" in value.to, value.to == value.to]`, "[gift <nil> true true true]"},
	{`key matches '^c-\d+\b' && key startsWith "c" && !(topic endsWith "x")`, "true"},
	{"value.n\u00a0< 5\r\n? 'small' : lower(value.größe) + len(value.tags)", "extra large2"},
	{`[timestamp == time("2026-01-31 13:00:00+01:00"), int(" 2.9"), float("1.5")]`, "[true 2 1.5]"},
	{`false && 1 / 0`, "false"},
	{`1 % 0`, "division by zero"},
	{`value.id * 1000`, "73314510714175489 * 1000 is out of the range"},
	{`int(key)`, "int(): the string is not a number"},
	{`value.n = 7`, "at character 9: write =="},
	{`key == “a”`, "at character 8: write a straight quote"},
	{`total > 1`, "at character 1: total is not known"},
	{`1 < 2 < 3`, "at character 7: join comparisons"},
	{`key == "a\`, "at character 8: the quote is not closed"},
	{`key matches "("`, "at character 13: error parsing regexp"},
	{`[1,`, "at character 4: expected a value"},
	{strings.Repeat("(", 5000), "at character 102: nested more than 100"},
	{strings.Repeat("1+", 5000), "the expression is longer"},
}

func TestEval(t *testing.T) {
	for _, c := range results {
		var got any
		e, err := Compile(c[0])
		if err == nil {
			got, err = e.Eval(record)
		}
		if (err == nil && fmt.Sprint(got) != c[1]) || (err != nil && !strings.HasPrefix(err.Error(), c[1])) {
			t.Errorf("%.80s: got %v, %v; want %s", c[0], got, err, c[1])
		}
	}
}

func TestFilter(t *testing.T) {
	for text, want := range map[string]bool{
		"": true, "PRAGUE gift": true, "prague vienna": false, `"extra large"`: true, `"large extra"`: false, "c-88112": true,
		"129.90": true,
		"12345":  false, "eu": true, "offset": false, "it's": false, "YQ==": false,
		"value.to": true, "value.from": false, "key * 2": false,
		`"total>499.9"`: false, "<total>499.9": false, "total>499.9</total>": false, "a->1": false, "region=eu": false, "YQ== 5": false,
		"value.total>129": true, "value.total>130": false,
	} {
		if e, err := CompileFilter(text); err != nil || e.Match(record) != want {
			t.Errorf("%q: want %t; error %v", text, want, err)
		}
	}
	for _, text := range []string{
		"value.total >", "total > 100", "key = 1",
		"total>499.9", "total<=-1", "total> 5", `state=="paid"`, "state!=paid", "(order.total==5)", `"a b" größe>5&&x`,
	} {
		if _, err := CompileFilter(text); err == nil {
			t.Errorf("%q was taken for words", text)
		}
	}
}

func TestPaths(t *testing.T) {
	e, err := Compile(`value.a[0] > 1 || value['a'][0] < 0 || headers["x-y"]`)
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(e.Paths(), e.Uses("headers"), e.Uses("key")); got != `[value.a[0] headers["x-y"]] true false` {
		t.Errorf(`paths, use of headers and of key = %s, want [value.a[0] headers["x-y"]] true false`, got)
	}
}

func FuzzCompile(f *testing.F) {
	for _, c := range results {
		f.Add(c[0])
	}
	f.Fuzz(func(t *testing.T, text string) {
		if e, err := CompileFilter(text); err == nil && (e.Schema(nil, nil).Kind == 0 || (e.Match(record) && text == "false")) {
			t.Error("the expression has no type, or a constant matched")
		}
	})
}
