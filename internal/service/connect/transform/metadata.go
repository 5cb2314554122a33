// SPDX-License-Identifier: Apache-2.0

package transform

import (
	"cmp"
	"errors"

	"gregor/connect"
)

func setSchemaMetadata() []connect.Plugin {
	return onKeyOrValue("SetSchemaMetadata", "Sets the name or the version of the schema.", newSetSchemaMetadata,
		connect.Setting{Name: "schema.name", Doc: "The new name."},
		connect.Setting{Name: "schema.version", Type: connect.SettingInt, Doc: "The new version."},
		useDefaults)
}

// Differs from Kafka: a schema of any kind can be named, not only that of a struct.
func newSetSchemaMetadata(c connect.Config) (edit, error) {
	if !c.Has("schema.name") && !c.Has("schema.version") {
		return nil, connect.InvalidSetting("schema.name", "it or schema.version must be set")
	}
	structs := newReshaper(c, func(s *connect.Schema) (*layout, error) {
		l := copyLayout(s)
		*l.schema = *s
		l.schema.Name = cmp.Or(c.String("schema.name"), s.Name)
		l.schema.Version = cmp.Or(int32(c.Int("schema.version")), s.Version)
		return l, nil
	})
	return func(_ *connect.Record, d connect.Data) (connect.Data, error) {
		switch {
		case connect.KindOf(d.Value) == connect.KindStruct:
			return structData(structs.reshape(d.Value))
		case d.Schema != nil:
			l, err := structs.layouts.Get(d.Schema, structs.plan)
			return connect.Data{Schema: l.schema, Value: d.Value}, err
		case d.Value != nil:
			return d, errors.New("the data has no schema")
		}
		return d, nil
	}, nil
}
