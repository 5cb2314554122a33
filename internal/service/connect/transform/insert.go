// SPDX-License-Identifier: Apache-2.0

package transform

import (
	"errors"
	"strings"

	"gregor/connect"
)

func insertField() []connect.Plugin {
	field := func(name, what string) connect.Setting {
		return connect.Setting{Name: name, Doc: "The field for " + what + ". It is optional unless the name ends in !."}
	}
	return onKeyOrValue("InsertField", "Adds fields with the record's topic, partition, offset or timestamp, or with a constant.", newInsertField,
		field("topic.field", "the topic"), field("partition.field", "the partition"), field("offset.field", "the offset, in sinks only"),
		field("timestamp.field", "the timestamp"), field("static.field", "static.value"),
		connect.Setting{Name: "static.value", Doc: "The text for static.field."}, useDefaults)
}

type insertion struct {
	connect.Field
	value func(*connect.Record) (v any, known bool) // as it is stored
}

func insertions(c connect.Config) (list []insertion) {
	add := func(setting string, s *connect.Schema, value func(*connect.Record) (any, bool)) {
		name, mandatory := strings.CutSuffix(c.String(setting), "!")
		s.Optional = !mandatory
		if s.Optional {
			name = strings.TrimSuffix(name, "?")
		}
		if name != "" {
			list = append(list, insertion{connect.Field{Name: name, Schema: s}, value})
		}
	}
	static := any(c.String("static.value"))
	add("topic.field", &connect.Schema{Kind: connect.KindString}, func(r *connect.Record) (any, bool) { return r.Topic, true })
	add("partition.field", &connect.Schema{Kind: connect.KindInt32}, func(r *connect.Record) (any, bool) {
		return r.Partition, r.Partition >= 0
	})
	add("offset.field", &connect.Schema{Kind: connect.KindInt64}, func(r *connect.Record) (any, bool) { return r.Offset, true })
	add("timestamp.field", connect.TimestampSchema(), func(r *connect.Record) (any, bool) { return r.Time.UnixMilli(), !r.Time.IsZero() })
	add("static.field", &connect.Schema{Kind: connect.KindString}, func(*connect.Record) (any, bool) { return static, true })
	return list
}

type inserter struct {
	fields  []insertion
	structs *reshaper
}

func newInsertField(c connect.Config) (edit, error) {
	in := &inserter{fields: insertions(c)}
	if len(in.fields) == 0 {
		return nil, errors.New("no field to insert is set")
	}
	if _, ok := c["static.value"]; !ok && c.Has("static.field") {
		return nil, connect.InvalidSetting("static.value", "static.field needs it")
	}
	in.structs = newReshaper(c, func(s *connect.Schema) (*layout, error) {
		l := copyLayout(s)
		for _, f := range in.fields {
			l.add(f.Field, -1)
		}
		return l, distinctFields(l.schema)
	})
	return edit(in.edit).skipNull, nil
}

func (in *inserter) edit(r *connect.Record, d connect.Data) (connect.Data, error) {
	if d.Schema == nil {
		return editMap(d.Value, func(m map[string]any) error {
			for _, f := range in.fields {
				if v, known := f.value(r); known {
					m[f.Name] = v
				}
			}
			return nil
		})
	}
	out, err := in.structs.reshape(d.Value)
	if err != nil {
		return connect.Data{}, err
	}
	inserted := out.Values[len(out.Values)-len(in.fields):]
	for i, f := range in.fields {
		v, known := f.value(r)
		if !known {
			continue
		}
		if inserted[i], err = f.Schema.Logical(v); err != nil {
			return connect.Data{}, err
		}
	}
	return structData(out, nil)
}
