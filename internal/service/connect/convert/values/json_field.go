// SPDX-License-Identifier: Apache-2.0

package values

import (
	"maps"
	"math/big"

	"gregor/connect"
)

const (
	jsonFieldName   = "gregor.connect.Json"
	jsonFieldsParam = "gregor.json.fields"
)

// JSONField returns the schema that replaces the schema of a recursive field. Its values are JSON text.
func JSONField() *connect.Schema {
	return &connect.Schema{Kind: connect.KindString, Name: jsonFieldName, Optional: true}
}

// IsJSONField reports whether s, which may be nil, is a JSONField.
func IsJSONField(s *connect.Schema) bool {
	return s != nil && s.Kind == connect.KindString && s.Name == jsonFieldName
}

// MarkJSONFields makes HasJSONFields true for a schema that is not in use yet.
func MarkJSONFields(s *connect.Schema) {
	params := map[string]string{jsonFieldsParam: "true"}
	maps.Copy(params, s.Params)
	s.Params = params
}

// HasJSONFields reports whether s, which may be nil, is the root or a struct of a schema whose recursive
// fields were replaced. Existing tables may have inferred columns for such data.
func HasJSONFields(s *connect.Schema) bool { return s != nil && s.Params[jsonFieldsParam] != "" }

// IsUnsigned reports whether the int64 values of s, which may be nil, are the bits of a Protobuf uint64.
func IsUnsigned(s *connect.Schema) bool {
	if s == nil || s.Kind != connect.KindInt64 {
		return false
	}
	declared := s.Params["io.confluent.connect.protobuf.Type"]
	return declared == "uint64" || declared == "fixed64" || declared == "google.protobuf.UInt64Value"
}

// Unsigned returns the number that the bits of a uint64 stand for.
func Unsigned(bits int64) connect.Decimal {
	return connect.Decimal{Unscaled: new(big.Int).SetUint64(uint64(bits))}
}
