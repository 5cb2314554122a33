// SPDX-License-Identifier: Apache-2.0

package avrodata

import (
	"fmt"
	"strings"
	"time"

	"gregor/connect"
	"gregor/internal/schema/avro"
	"gregor/internal/service/connect/convert/values"
)

// anythingSchema is the record that holds a value without a schema, in the field for its type.
func anythingSchema() string {
	var fields []string
	add := func(name, typ string) {
		fields = append(fields, fmt.Sprintf(`{"name":%q,"type":["null",%s],"default":null}`, name, typ))
	}
	for _, name := range []string{"boolean", "bytes", "double", "float", "int", "long", "string"} {
		add(name, `"`+name+`"`)
	}
	add("array", `{"type":"array","items":"Anything"}`)
	add("map", `{"type":"array","items":{"type":"record","name":"MapEntry","fields":[{"name":"key","type":"Anything"},{"name":"value","type":"Anything"}]}}`)
	return `{"type":"record","name":"Anything","namespace":"io.confluent.connect.avro","fields":[` + strings.Join(fields, ",") + `]}`
}

func (e *encoder) anything(t *avro.Type, v any, depth int) error {
	switch x := v.(type) {
	case time.Time:
		v = x.UnixMilli()
	case connect.Decimal:
		v = x.String()
	case connect.Struct:
		v = values.Entries(x)
	}
	name := avroTypes[connect.KindOf(v)]
	if name == "" && v != nil {
		return mismatch(t, v)
	}
	for _, f := range t.Fields {
		var member any
		if f.Name == name {
			member = v
		}
		if err := e.value(f.Type, member, depth); err != nil {
			return err
		}
	}
	return nil
}

// IsDynamic reports whether s is the record for values without a schema, which are decoded as themselves.
func IsDynamic(s *connect.Schema) bool { return s.Name == anythingName }
