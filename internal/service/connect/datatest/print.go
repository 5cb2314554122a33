// SPDX-License-Identifier: Apache-2.0

package datatest

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"gregor/connect"
	"gregor/internal/service/connect/convert/values"
)

// Print returns a text that is the same exactly for equal data. interop/connectdata/ConnectData.java prints the same.
func Print(d connect.Data) string { return PrintValue(d.Value) + " of " + PrintSchema(d.Schema) }

// PrintSchema is Print for a schema.
func PrintSchema(s *connect.Schema) string {
	if s == nil {
		return "-"
	}
	parts := []string{fmt.Sprint(s.Optional), s.Name, fmt.Sprint(s.Version), s.Doc, PrintValue(s.Default)}
	for _, key := range values.SortedKeys(nil, s.Params) {
		parts = append(parts, key+"="+s.Params[key])
	}
	for _, f := range s.Fields {
		parts = append(parts, f.Name+":"+PrintSchema(f.Schema))
	}
	for _, part := range []*connect.Schema{s.Key, s.Elem} {
		if part != nil {
			parts = append(parts, PrintSchema(part))
		}
	}
	return s.Kind.String() + "(" + strings.Join(parts, ",") + ")"
}

// PrintValue is Print for a value.
func PrintValue(v any) string {
	var parts []string
	switch x := v.(type) {
	case nil:
		return "null"
	case time.Time:
		return fmt.Sprintf("time(%d)", x.UnixMilli())
	case connect.Decimal:
		return "decimal(" + x.String() + ")"
	case float32, float64:
		f, _ := values.Float(v)
		parts = append(parts, fmt.Sprintf("%x", math.Float64bits(f)))
	case []any:
		for _, e := range x {
			parts = append(parts, PrintValue(e))
		}
	case connect.Struct:
		for i, f := range x.Schema.Fields {
			parts = append(parts, f.Name+"="+PrintValue(x.Values[i]))
		}
	case map[string]any, connect.Map:
		for _, e := range values.Entries(v) {
			parts = append(parts, PrintValue(e.Key)+"="+PrintValue(e.Value))
		}
		slices.Sort(parts)
	default:
		parts = append(parts, values.Literal(v))
	}
	return connect.TypeName(v) + "(" + strings.Join(parts, ",") + ")"
}
