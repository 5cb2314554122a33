// SPDX-License-Identifier: Apache-2.0

package expr

import (
	"slices"

	"gregor/connect"
	"gregor/internal/service/connect/convert/values"
)

// A typeRule gives the schema of a term for those of key and value. It returns nil for the literal null.
type typeRule func(key, value *connect.Schema) *connect.Schema

// Schema returns a type to which every result can be converted, for records whose
// key and value have the given schemas. It is string where nothing better is known.
func (e *Expr) Schema(key, value *connect.Schema) *connect.Schema {
	return orString(e.schema(key, value))
}

func orString(s *connect.Schema) *connect.Schema {
	if s == nil {
		return &connect.Schema{Kind: connect.KindString}
	}
	return s
}

func always(k connect.Kind) typeRule {
	return func(_, _ *connect.Schema) *connect.Schema { return &connect.Schema{Kind: k} }
}

func typeOf(v any) typeRule {
	switch v.(type) {
	case nil:
		return oneOf()
	case connect.Decimal:
		return always(connect.KindFloat64)
	}
	return always(connect.KindOf(v))
}

// widen returns int64 or float64 if that holds both types, and else string.
func widen(a, b *connect.Schema) *connect.Schema {
	wide := func(s *connect.Schema) connect.Kind {
		switch {
		case s == nil || values.IsInt(s.Kind):
			return connect.KindInt64
		case s.Kind <= connect.KindFloat64 || s.Name == connect.DecimalName:
			return connect.KindFloat64
		}
		return connect.KindString
	}
	return &connect.Schema{Kind: max(wide(a), wide(b))}
}

func oneOf(terms ...term) typeRule {
	return func(key, value *connect.Schema) (common *connect.Schema) {
		for _, t := range terms {
			switch s := t.schema(key, value); {
			case common == nil, s != nil && s.Kind == connect.KindBool && common.Kind == s.Kind:
				common = s
			case s != nil && !s.AsOptional().Equal(common.AsOptional()):
				common = widen(common, s)
			}
		}
		return common
	}
}

func listOf(items []term) typeRule {
	return func(key, value *connect.Schema) *connect.Schema {
		return &connect.Schema{Kind: connect.KindArray, Elem: orString(oneOf(items...)(key, value)).AsOptional()}
	}
}

func resultOf(op string, left, right term) typeRule {
	switch {
	case op == "??":
		return oneOf(left, right)
	case slices.Contains(operators[comparisons], op):
		return always(connect.KindBool)
	}
	return func(key, value *connect.Schema) *connect.Schema {
		s := widen(left.schema(key, value), right.schema(key, value))
		if op == "/" || (op != "+" && s.Kind == connect.KindString) {
			s.Kind = connect.KindFloat64
		}
		return s
	}
}

func (p Path) schema(key, value *connect.Schema) (s *connect.Schema) {
	switch p.Variable {
	case "key":
		s = key
	case "value":
		s = value
	case "partition":
		s = &connect.Schema{Kind: connect.KindInt32}
	case "offset", "timestamp":
		s = &connect.Schema{Kind: connect.KindInt64}
	}
	for _, step := range p.Steps {
		name, _ := step.(string)
		s = orString(s)
		if s.Index(name) >= 0 {
			s = s.Fields[s.Index(name)].Schema
		} else {
			s = s.Elem
		}
	}
	return orString(s)
}
