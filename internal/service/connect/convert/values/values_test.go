// SPDX-License-Identifier: Apache-2.0

package values

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"testing"
	"time"

	"gregor/connect"
)

func decimal(text string) connect.Decimal {
	d, err := connect.ParseDecimal(text)
	if err != nil {
		panic(err)
	}
	return d
}

func structOf(name string, fields ...any) connect.Struct {
	s := &connect.Schema{Kind: connect.KindStruct, Name: name}
	for i, v := range fields {
		s.Fields = append(s.Fields, connect.Field{Name: string(rune('a' + i)), Schema: &connect.Schema{Kind: connect.KindOf(v)}})
	}
	return connect.Struct{Schema: s, Values: fields}
}

// The texts are those of Java's toString methods, and the literals those of Kafka's Values.convertToString.
func TestTextAndLiteral(t *testing.T) {
	for _, c := range []struct {
		name          string
		value         any
		text, literal string // An empty literal is the same as the text.
	}{
		{"null", nil, "null", ""},
		{"a boolean", true, "true", ""},
		{"an int8", int8(-128), "-128", ""},
		{"a whole double", 1.0, "1.0", ""},
		{"negative zero", math.Copysign(0, -1), "-0.0", ""},
		{"the least double without an exponent", 0.001, "0.001", ""},
		{"a small double", 0.00015, "1.5E-4", ""},
		{"the least large double", 1e7, "1.0E7", ""},
		{"a float keeps its own digits", float32(0.1), "0.1", ""},
		{"not a number", math.NaN(), "NaN", ""},
		{"infinities", []any{math.Inf(1), math.Inf(-1)}, "[Infinity, -Infinity]", "[Infinity,-Infinity]"},
		{"a decimal keeps its scale", decimal("12.30"), "12.30", ""},
		{"a negative scale", connect.Decimal{Unscaled: big.NewInt(123), Scale: -1}, "1.23E+3", ""},
		{"a small decimal", connect.Decimal{Unscaled: big.NewInt(-123), Scale: 12}, "-1.23E-10", ""},
		{"bytes", []byte("foob"), "foob", "Zm9vYg=="},
		{"a timestamp", time.UnixMilli(1714979289123), "Mon May 06 07:08:09 UTC 2024", "2024-05-06T07:08:09.123Z"},
		{"a date", time.UnixMilli(86_400_000), "Fri Jan 02 00:00:00 UTC 1970", "1970-01-02"},
		{"a time of day", time.UnixMilli(1500), "Thu Jan 01 00:00:01 UTC 1970", "00:00:01.500Z"},
		{"strings in a list", []any{`a"\`, nil}, `[a"\, null]`, `["a\"\\",null]`},
		{"a map", map[string]any{"b": int32(2), "a": "x"}, "{a=x, b=2}", `{"a":"x","b":2}`},
		{"a map with other keys", connect.Map{{Key: int16(1), Value: false}}, "{1=false}", "{1:false}"},
		{"a struct", structOf("", int64(1), nil, "x"), "Struct{a=1,c=x}", `{"a":1,"b":null,"c":"x"}`},
	} {
		if got := AppendText(nil, c.value); string(got) != c.text {
			t.Errorf("%s: text %s, want %s", c.name, got, c.text)
		}
		if got, want := Literal(c.value), cmp.Or(c.literal, c.text); got != want {
			t.Errorf("%s: literal %s, want %s", c.name, got, want)
		}
	}
}

func TestNarrow(t *testing.T) {
	for kind, limit := range map[connect.Kind]int64{
		connect.KindInt8: math.MaxInt8, connect.KindInt16: math.MaxInt16, connect.KindInt32: math.MaxInt32,
	} {
		for n, fits := range map[int64]bool{limit: true, limit + 1: false, -limit - 1: true, -limit - 2: false} {
			v, err := Narrow(n, kind)
			if (err == nil) != fits || (fits && (connect.KindOf(v) != kind || Literal(v) != fmt.Sprint(n))) {
				t.Errorf("Narrow(%d, %s) = %#v, %v; want it to fit = %v", n, kind, v, err, fits)
			}
		}
	}
}

func TestDecimal(t *testing.T) {
	for _, c := range []struct {
		value any
		want  string // It is empty if the value is no finite number.
	}{
		{int64(math.MaxInt64), "9223372036854775807"},
		{float32(0.1), "0.1"},
		{decimal("1.50"), "1.50"},
		{math.Inf(1), ""},
		{"1", ""},
	} {
		d, ok := Decimal(c.value)
		if ok != (c.want != "") || (ok && d.String() != c.want) {
			t.Errorf("Decimal(%#v) = %v, %v; want %q", c.value, d, ok, c.want)
		}
	}
}

func TestNames(t *testing.T) {
	for name, want := range map[string]string{"shop.Order_2": "shop.Order_2", "my-db.größe": "my_db.gr__e", "1st..a": "x1st.x.a"} {
		if got, err := FullName(name, true); got != want || err != nil {
			t.Errorf("%s scrubbed = %s, %v; want %s", name, got, err, want)
		}
		if _, err := FullName(name, false); (err == nil) != (name == want) {
			t.Errorf("%s not scrubbed: error %v, want one = %v", name, err, name != want)
		}
	}
	taken := Names{"a2": true}
	if got := fmt.Sprint([]string{taken.Unique("a"), taken.Unique("a")}); got != "[a a3]" {
		t.Errorf("unique names %s, want [a a3]", got)
	}
}

func TestSchemaless(t *testing.T) {
	given := structOf("", []any{structOf(AvroUnion, nil, "x")}, structOf(JSONUnion, nil), connect.Map{{Key: int8(1), Value: structOf("")}})
	want := map[string]any{"a": []any{"x"}, "b": nil, "c": connect.Map{{Key: int8(1), Value: map[string]any{}}}}
	if got := Schemaless(given); !reflect.DeepEqual(got, want) {
		t.Errorf("got %#v, want %#v", got, want)
	}
}

func TestFinite(t *testing.T) {
	text := &connect.Schema{Kind: connect.KindString}
	recursive := &connect.Schema{Kind: connect.KindArray}
	recursive.Elem = recursive
	doubling := text
	for range 20 {
		doubling = &connect.Schema{Kind: connect.KindMap, Key: doubling, Elem: doubling}
	}
	for _, c := range []struct {
		name   string
		schema *connect.Schema
		want   bool
	}{
		{"a struct", structOf("", "x").Schema, true},
		{"a map", &connect.Schema{Kind: connect.KindMap, Key: text, Elem: text}, true},
		{"an array without elements", &connect.Schema{Kind: connect.KindArray}, false},
		{"a field without a kind", structOf("", nil).Schema, false},
		{"a cycle", recursive, false},
		{"a million nodes", doubling, false},
	} {
		if got := Finite(c.schema); got != c.want {
			t.Errorf("%s: finite = %v, want %v", c.name, got, c.want)
		}
	}
}

func TestErrorsOfDeepValuesStayShort(t *testing.T) {
	err := ErrTooDeep
	for range MaxDepth {
		err = InField("next", err)
	}
	if !errors.Is(err, ErrTooDeep) || len(err.Error()) > 400 {
		t.Errorf("an error of %d bytes, want at most 400 that wrap ErrTooDeep", len(err.Error()))
	}
}
