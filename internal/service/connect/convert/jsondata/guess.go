// SPDX-License-Identifier: Apache-2.0

package jsondata

import (
	"strconv"
	"time"

	"gregor/connect"
	"gregor/internal/service/connect/convert/values"
)

// Guess gives the text of a header a type, as Kafka's Values.parseString does.
//
// Differs from Kafka: text stays a string unless values.Literal gives the same
// text back. Kafka turns "007" into 7, "10:30" into 10 and "12e3" into 12000.
func Guess(text string) connect.Data {
	if d := guess(text); d.Schema != nil && values.Literal(d.Value) == text {
		return d
	}
	return primitive(text)
}

var primitives = [...]connect.Schema{
	{}, {Kind: connect.KindInt8}, {Kind: connect.KindInt16}, {Kind: connect.KindInt32}, {Kind: connect.KindInt64},
	{Kind: connect.KindFloat32}, {Kind: connect.KindFloat64}, {Kind: connect.KindBool}, {Kind: connect.KindString},
}

func primitive(v any) connect.Data {
	return connect.Data{Schema: &primitives[connect.KindOf(v)], Value: v}
}

func guess(text string) connect.Data {
	switch {
	case text == "":
	case text == "true" || text == "false":
		return primitive(text == "true")
	case text[0] == '-' || text[0]-'0' <= 9:
		if d := guessTime(text); d.Schema != nil {
			return d
		}
		return guessNumber(text)
	case text[0] == '[' || text[0] == '{':
		return guessCollection(text)
	}
	return connect.Data{}
}

// guessCollection reads the text twice: to find a schema, and to give the values its types.
func guessCollection(text string) connect.Data {
	untyped, err := Format{}.Decode(text, nil)
	if err != nil {
		return connect.Data{}
	}
	schema := commonSchema([]any{untyped})
	v, err := Format{}.Decode(text, schema)
	if err != nil {
		return connect.Data{}
	}
	return connect.Data{Schema: schema, Value: v}
}

func guessTime(text string) connect.Data {
	var schema func() *connect.Schema
	switch len(text) {
	case len(time.DateOnly):
		text, schema = text+"T00:00:00.000Z", connect.DateSchema
	case len(values.TimeLayout):
		text, schema = "1970-01-01T"+text, connect.TimeSchema
	case len(values.TimestampLayout):
		schema = connect.TimestampSchema
	default:
		return connect.Data{}
	}
	t, err := time.Parse(values.TimestampLayout, text)
	if err != nil {
		return connect.Data{}
	}
	return connect.Data{Schema: schema(), Value: t}
}

// guessNumber takes the narrowest type that keeps all digits.
func guessNumber(text string) connect.Data {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		for k := connect.KindInt8; ; k++ {
			if kept, _ := values.Int(values.Truncate(n, k)); kept == n {
				return primitive(values.Truncate(n, k))
			}
		}
	}
	f, err := strconv.ParseFloat(text, 64)
	switch {
	case err != nil || text == "-Infinity":
		return connect.Data{}
	case values.Literal(float32(f)) == text:
		return primitive(float32(f))
	case values.Literal(f) == text:
		return primitive(f)
	}
	if d, err := connect.ParseDecimal(text); err == nil {
		return connect.Data{Schema: connect.DecimalSchema(d.Scale), Value: d}
	}
	return connect.Data{}
}

// commonSchema proposes a schema for all items, or returns nil.
func commonSchema(items []any) *connect.Schema {
	var kind connect.Kind
	var nested []any
	for _, item := range items {
		switch x := item.(type) {
		case int64, float64:
			item = guessNumber(values.Literal(x)).Value
		case []any:
			nested = append(nested, x...)
		case map[string]any:
			for _, e := range x {
				nested = append(nested, e)
			}
		}
		kind = max(kind, connect.KindOf(item))
	}
	if kind == 0 {
		return nil
	}
	if kind < connect.KindArray {
		return &primitives[kind]
	}
	s := &connect.Schema{Kind: kind, Elem: commonSchema(nested)}
	if s.Elem == nil {
		return nil
	}
	if kind == connect.KindMap {
		s.Key = &primitives[connect.KindString]
	}
	return s
}
