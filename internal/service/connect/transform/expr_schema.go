// SPDX-License-Identifier: Apache-2.0

package transform

import (
	"gregor/connect"
	"gregor/internal/service/connect/convert/values"
	"gregor/internal/service/connect/expr"
)

// resultSchema depends on the schemas alone, so that all records of one schema get one new schema.
func resultSchema(e *expr.Expr, key, value *connect.Schema) *connect.Schema {
	s := e.Schema(key, value).AsOptional()
	s.Default = nil
	return s
}

// fit converts a result to the type of its field.
func fit(s *connect.Schema, v any) (_ any, err error) {
	switch {
	case v == nil:
	case s.Kind == connect.KindString:
		if b, ok := v.([]byte); ok {
			return string(b), nil
		}
		return values.Literal(v), nil
	case s.Name == "" && (s.Kind == connect.KindInt64 || s.Kind == connect.KindFloat64):
		return castValue(nil, v, s.Kind)
	case s.Kind == connect.KindArray:
		items, _ := v.([]any)
		list := make([]any, len(items))
		for i := 0; i < len(items) && err == nil; i++ {
			list[i], err = fit(s.Elem, items[i])
		}
		return list, err
	}
	return v, nil
}
