// SPDX-License-Identifier: Apache-2.0

package convert

// Connect has no unsigned type, so the Protobuf converter reads a uint64 from 2^63 on as a negative
// int64, as Java's converter does. Another type would change the columns of existing files and indexes,
// even where all numbers are small. So the converter tells the runtime of each such value, and the
// runtime reports it unless the sink declares that it handles the value.

import (
	"cmp"
	"slices"

	"gregor/connect"
	"gregor/internal/service/connect/cache"
	"gregor/internal/service/connect/convert/protodata"
	"gregor/internal/service/connect/convert/values"
)

// UnsignedSetting chooses the type as which the Protobuf converter reads a uint64.
const UnsignedSetting = "gregor.uint64"

// These are the values of UnsignedSetting.
const (
	UnsignedAuto    = "auto"
	UnsignedInt64   = "int64"
	UnsignedDecimal = "decimal"
)

func unsignedSetting() connect.Setting {
	return connect.Setting{
		Name: UnsignedSetting, Default: UnsignedAuto, Importance: "LOW", OneOf: []string{UnsignedAuto, UnsignedInt64, UnsignedDecimal},
		Doc: "The type of a uint64 or fixed64. As an int64, a number from 2^63 on is negative unless the sink restores it. " +
			"auto is int64, but such a number is a decimal in a record without a schema.",
	}
}

// UnsignedSink is a sink task that knows of values.IsUnsigned.
type UnsignedSink interface {
	// HandlesUnsigned reports whether each uint64 in the record's key, or else in its value, is written
	// as the right number, is not written at all, or is reported by the task.
	HandlesUnsigned(r *connect.Record, inKey bool) bool
}

// NegativeUnsigned finds a uint64 that is a negative int64, and returns the name of the innermost field around it.
func NegativeUnsigned(s *connect.Schema, v any) (field string, found bool) {
	if s == nil {
		return "", false
	}
	search := func(s *connect.Schema, v any) bool {
		field, found = NegativeUnsigned(s, v)
		return found
	}

	switch x := v.(type) {
	case int64:
		return "", x < 0 && values.IsUnsigned(s)
	case []any:
		found = slices.ContainsFunc(x, func(e any) bool { return search(s.Elem, e) })
	case connect.Map:
		found = slices.ContainsFunc(x, func(e connect.MapEntry) bool { return search(s.Key, e.Key) || search(s.Elem, e.Value) })
	case map[string]any:
		for _, e := range x {
			if search(s.Elem, e) {
				break
			}
		}
	case connect.Struct:
		for i, f := range x.Schema.Fields {
			if search(f.Schema, x.At(i)) {
				return cmp.Or(field, f.Name), true
			}
		}
	}
	return field, found
}

// AppendExactText is AppendText, with the right number for each uint64.
func AppendExactText(dst []byte, d connect.Data) []byte {
	if _, found := NegativeUnsigned(d.Schema, d.Value); found && values.Finite(d.Schema) {
		if exact, err := (schemaless{}).fit(withDecimals(d.Schema), d.Schema, d.Value); err == nil {
			d.Value = exact
		}
	}
	return values.AppendText(dst, d.Value)
}

// protobufDecoder is treeDecoder with UnsignedSetting applied.
func (o Options) protobufDecoder(c connect.Config, message *protodata.Codec) decodeFunc {
	s, mode := message.Schema(), c.String(UnsignedSetting)
	switch {
	case values.Finite(s) && withDecimals(s) == s:
		return message.Decode
	case mode == UnsignedDecimal:
		return decimalDecoder(o.treeDecoder(c, s, message.Decode, message.IsDynamic))
	}

	var original connect.Data
	decode := o.treeDecoder(c, s, func(payload []byte) (_ connect.Data, err error) {
		original, err = message.Decode(payload)
		return original, err
	}, message.IsDynamic)
	return func(payload []byte) (connect.Data, error) {
		d, err := decode(payload)
		searched := d
		if d.Schema == nil && mode == UnsignedInt64 {
			searched = original
		}
		original = connect.Data{}
		if err != nil || o.OnNegativeUnsigned == nil {
			return d, err
		}

		if field, found := NegativeUnsigned(searched.Schema, searched.Value); found {
			o.OnNegativeUnsigned(cmp.Or(field, "value")) // That is the field of a wrapper.
		}
		return d, nil
	}
}

func decimalDecoder(decode decodeFunc) decodeFunc {
	var schemas cache.Map[*connect.Schema, *connect.Schema]
	return func(payload []byte) (connect.Data, error) {
		d, err := decode(payload)
		if err != nil {
			return d, err
		}
		s, _ := schemas.Get(d.Schema, func(s *connect.Schema) (*connect.Schema, error) { return withDecimals(s), nil })
		v, err := schemaless{}.fit(s, d.Schema, d.Value)
		return connect.Data{Schema: s, Value: v}, err
	}
}

// withDecimals replaces each uint64 in a tree by a decimal. It returns s itself if there is none.
func withDecimals(s *connect.Schema) *connect.Schema {
	var out *connect.Schema
	switch {
	case values.IsUnsigned(s):
		out = connect.DecimalSchema(0)
		out.Optional, out.Params[connect.PrecisionParam] = s.Optional, "20"
	case s == nil || s.Kind < connect.KindArray:
		return s
	default:
		out = new(*s)
		out.Key, out.Elem = withDecimals(s.Key), withDecimals(s.Elem)
		out.Fields = slices.Clone(s.Fields)
		for i, f := range s.Fields {
			out.Fields[i].Schema = withDecimals(f.Schema)
		}
		if out.Key == s.Key && out.Elem == s.Elem && slices.Equal(out.Fields, s.Fields) {
			return s
		}
	}
	out.Default, _ = schemaless{}.fit(out, s, s.Default) // A default that cannot be written is left out.
	return out
}
