// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"slices"
	"strings"

	"gregor/connect"
)

const sumTypesSetting = "generalized.sum.type.support"

// checkSumTypes refuses sumTypesSetting only for a schema that it would change.
func checkSumTypes(c connect.Config, s *connect.Schema) error {
	if c.Bool(sumTypesSetting) && hasSumType(s, map[*connect.Schema]bool{}) {
		return connect.Permanent(connect.InvalidSetting(sumTypesSetting,
			"not supported for a schema with a union or an enum, which keep the names of their own format"))
	}
	return nil
}

func hasSumType(s *connect.Schema, seen map[*connect.Schema]bool) bool {
	if s == nil || seen[s] {
		return false
	}
	seen[s] = true

	const prefix = "io.confluent.connect."
	for _, mark := range []string{"avro.Union", "avro.Enum", "protobuf.Union", "protobuf.Enum", "json.OneOf", "json.Enum"} {
		if _, isEnum := s.Params[prefix+mark]; isEnum || strings.HasPrefix(s.Name, prefix+mark) {
			return true
		}
	}
	return hasSumType(s.Key, seen) || hasSumType(s.Elem, seen) ||
		slices.ContainsFunc(s.Fields, func(f connect.Field) bool { return hasSumType(f.Schema, seen) })
}
