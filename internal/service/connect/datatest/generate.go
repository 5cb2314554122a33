// SPDX-License-Identifier: Apache-2.0

// Package datatest generates and prints Connect data, for tests.
package datatest

import (
	"math"
	"math/big"
	"math/rand/v2"
	"time"

	"gregor/connect"
	"gregor/internal/service/connect/convert/values"
)

// Generator makes random schemas and values. Fields and keys are named a to e,
// for which Java's hash order is the sorted order.
type Generator struct{ *rand.Rand }

// New returns the generator of a seed.
func New(seed uint64) Generator { return Generator{rand.New(rand.NewPCG(seed, 1))} }

// Pick returns one of the choices.
func Pick[T any](g Generator, choices ...T) T { return choices[g.IntN(len(choices))] }

// Struct returns the schema of a struct with depth further levels at most.
func (g Generator) Struct(depth int) *connect.Schema {
	s := &connect.Schema{Kind: connect.KindStruct}
	if g.IntN(2) == 0 {
		s.Name, s.Version, s.Doc, s.Params = "shop.Order", 3, "An order.", map[string]string{"origin": "test"}
	}
	for _, name := range "abcde"[:1+g.IntN(5)] {
		s.Fields = append(s.Fields, connect.Field{Name: string(name), Schema: g.Schema(depth)})
	}
	return s
}

// Schema returns a schema of any type.
func (g Generator) Schema(depth int) *connect.Schema {
	s := &connect.Schema{Kind: connect.Kind(1 + g.IntN(int(connect.KindBytes)))}
	switch n := g.IntN(16); {
	case n < 3:
		s = Pick(g, connect.DecimalSchema(2), connect.DecimalSchema(9),
			connect.DateSchema(), connect.TimeSchema(), connect.TimestampSchema())
	case n < 5:
		s.Kind = Pick(g, connect.KindString, connect.KindInt64)
	case depth == 0:
	case n < 8:
		s = g.Struct(depth - 1)
	case n == 8:
		s = &connect.Schema{Kind: connect.KindArray, Elem: g.Schema(depth - 1)}
	case n == 9:
		key := &connect.Schema{Kind: Pick(g, connect.KindString, connect.KindInt32)}
		s = &connect.Schema{Kind: connect.KindMap, Key: key, Elem: g.Schema(depth - 1)}
	}
	if g.IntN(4) == 0 && s.Kind < connect.KindArray {
		s.Default = g.Value(s)
	}
	s.Optional = g.IntN(3) == 0
	return s
}

// Value returns a value of the schema.
func (g Generator) Value(s *connect.Schema) any {
	switch {
	case s.Optional && g.IntN(3) == 0:
		return nil
	case s.Name == connect.DecimalName:
		scale, _ := s.Scale()
		return connect.Decimal{Unscaled: big.NewInt(g.integer()), Scale: scale}
	case s.Name == connect.DateName:
		return time.Date(1971, 1, g.IntN(25000), 0, 0, 0, 0, time.UTC)
	case s.Name == connect.TimeName:
		return time.UnixMilli(g.Int64N(86_400_000)).UTC()
	case s.Name == connect.TimestampName:
		return time.UnixMilli(g.Int64N(2e12)).UTC()
	case s.Kind < connect.KindArray:
		return g.scalar(s.Kind)
	case s.Kind == connect.KindStruct:
		v := connect.NewStruct(s)
		for i, f := range s.Fields {
			v.Values[i] = g.Value(f.Schema)
		}
		return v
	}
	list, named, numbered := []any{}, map[string]any{}, connect.Map{}
	for i := range g.Int32N(4) {
		v := g.Value(s.Elem)
		list = append(list, v)
		named[string('a'+i)] = v
		numbered = append(numbered, connect.MapEntry{Key: i, Value: v})
	}
	switch {
	case s.Kind == connect.KindArray:
		return list
	case s.Key.Kind == connect.KindString:
		return named
	}
	return numbered
}

func (g Generator) integer() int64 {
	return Pick(g, 0, 1, -1, 127, 128, -128, -129, math.MaxInt64, math.MinInt64, g.Int64N(2e12), g.Int64N(2e9), -g.Int64N(1e6))
}

func (g Generator) scalar(k connect.Kind) any {
	f := Pick(g, 0, 1, 0.001, 1.5e-4, 1e7, 1e10, -3e9, 1e30, float64(g.IntN(20000)-10000)/8)
	text := Pick(g, "", "x", "12", "-7", "+300", " 5", "1.5", "1e3", "2f", "inf", "TRUE", "2024-02-29",
		"say \"ü\"\\/\n\t\x01€, and then some")
	switch k {
	case connect.KindFloat32:
		return float32(f)
	case connect.KindFloat64:
		return f
	case connect.KindBool:
		return g.IntN(2) == 0
	case connect.KindString:
		return text
	case connect.KindBytes:
		return []byte(text)
	}
	return values.Truncate(g.integer(), k)
}

// Object returns what a JSON object without a schema is read as.
func (g Generator) Object(depth int) map[string]any {
	m := map[string]any{}
	for _, name := range "abcde"[:g.IntN(6)] {
		v := g.scalar(Pick(g, connect.KindInt64, connect.KindFloat64, connect.KindBool, connect.KindString))
		v = Pick[any](g, v, v, v, v, nil, []any{v, nil})
		if depth > 0 && g.IntN(4) == 0 {
			v = g.Object(depth - 1)
		}
		m[string(name)] = v
	}
	return m
}

// Data returns mostly structs and objects, and sometimes anything else.
func (g Generator) Data() connect.Data {
	if g.IntN(3) == 0 {
		m := g.Object(2)
		return connect.Data{Value: Pick[any](g, m, m, m["a"])}
	}
	s := Pick(g, g.Struct, g.Struct, g.Schema)(2)
	return connect.Data{Schema: s, Value: g.Value(s)}
}
