// SPDX-License-Identifier: Apache-2.0

package java

import (
	"encoding/json"
	"strings"
)

// Object is a JSON object that keeps the order of its members.
type Object []Member

// Member is a name with its value. It is an alias of an unnamed type, because go vet would otherwise
// demand field names in each of the many pairs that other packages write.
type Member = struct {
	Name  string
	Value any
}

// MarshalJSON writes the members in their order.
func (o Object) MarshalJSON() ([]byte, error) {
	out := []byte{'{'}
	for i, m := range o {
		if i > 0 {
			out = append(out, ',')
		}
		name, _ := json.Marshal(m.Name)
		value, err := JSON(m.Value)
		if err != nil {
			return nil, err
		}
		out = append(out, name...)
		out = append(out, ':')
		out = append(out, value...)
	}
	return append(out, '}'), nil
}

// JSON marshals without escaping <, > and &, as Java's Jackson writes.
func JSON(v any) ([]byte, error) {
	var b strings.Builder
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return nil, err
	}
	return []byte(strings.TrimSuffix(b.String(), "\n")), nil
}
