// SPDX-License-Identifier: Apache-2.0

package transform

import (
	"fmt"
	"slices"
	"time"

	"gregor/connect"
	"gregor/internal/service/connect/convert/values"
)

func maskField() []connect.Plugin {
	return onKeyOrValue("MaskField", "Replaces the values of fields by 0, false, an empty value or a constant.", newMaskField,
		requiredList("fields", "The fields to mask."),
		connect.Setting{Name: "replacement", Doc: "The value for all masked fields, which must then be strings or numbers."},
		useDefaults)
}

func newMaskField(c connect.Config) (edit, error) {
	fields, mask := c.List("fields"), emptyValue
	if c.Has("replacement") {
		mask = replaceBy(c.String("replacement"))
	}
	structs := newReshaper(c, func(s *connect.Schema) (*layout, error) {
		l := copyLayout(s)
		l.schema = s
		for i, f := range s.Fields {
			if slices.Contains(fields, f.Name) {
				l.sources[i].convert = mask
			}
		}
		return l, nil
	})
	return convertFields(fields, func(_ string, v any) (any, error) { return mask(v) }, structs), nil
}

func emptyValue(v any) (any, error) {
	switch v.(type) {
	case string:
		return "", nil
	case connect.Decimal:
		return connect.DecimalFromBytes(nil, 0), nil
	case time.Time:
		return time.UnixMilli(0).UTC(), nil
	case []any:
		return []any{}, nil
	case map[string]any:
		return map[string]any{}, nil
	case connect.Map:
		return connect.Map{}, nil
	case []byte, connect.Struct:
		return nil, fmt.Errorf("cannot mask a value of type %s", connect.TypeName(v))
	}
	return castNumber(int8(0), connect.KindOf(v))
}

func replaceBy(replacement string) func(any) (any, error) {
	number, notNumber := connect.ParseDecimal(replacement)
	return func(v any) (any, error) {
		switch _, numeric := values.Float(v); {
		case connect.KindOf(v) == connect.KindString:
			return replacement, nil
		case !numeric || notNumber != nil:
			return nil, fmt.Errorf("cannot mask a value of type %s with %q", connect.TypeName(v), replacement)
		case connect.KindOf(v) == 0:
			return number, nil
		}
		return castNumber(number, connect.KindOf(v))
	}
}
