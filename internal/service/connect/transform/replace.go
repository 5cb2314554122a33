// SPDX-License-Identifier: Apache-2.0

package transform

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"gregor/connect"
)

func replaceField() []connect.Plugin {
	return onKeyOrValue("ReplaceField", "Removes and renames fields.", newReplaceField,
		connect.Setting{Name: "exclude", Type: connect.SettingList, Doc: "The fields to remove, even if they are in include."},
		connect.Setting{Name: "include", Type: connect.SettingList, Doc: "If set, the only fields to keep."},
		connect.Setting{Name: "renames", Type: connect.SettingList, Doc: "Pairs old:new."},
		useDefaults)
}

// A selection keeps some fields, perhaps under new names.
type selection struct {
	exclude, include []string
	renames          map[string]string
}

// Differs from Kafka: blacklist and whitelist, the names before 4.0, still work.
// Kafka ignores them, and so passes on fields that were meant to be removed.
func newReplaceField(c connect.Config) (edit, error) {
	s := selection{
		exclude: append(c.List("exclude"), c.List("blacklist")...),
		include: append(c.List("include"), c.List("whitelist")...),
		renames: map[string]string{},
	}
	for _, pair := range c.List("renames") {
		from, to, _ := strings.Cut(pair, ":")
		if to == "" || strings.Contains(to, ":") {
			return nil, connect.InvalidSetting("renames", "%q is not of the form old:new", pair)
		}
		s.renames[strings.TrimSpace(from)] = strings.TrimSpace(to)
	}
	return s.edit(c).skipNull, nil
}

func (s selection) keeps(name string) bool {
	return !slices.Contains(s.exclude, name) && (len(s.include) == 0 || slices.Contains(s.include, name))
}

func (s selection) layout(old *connect.Schema) (*layout, error) {
	l := newLayout(old)
	for i, f := range old.Fields {
		if s.keeps(f.Name) {
			l.add(connect.Field{Name: cmp.Or(s.renames[f.Name], f.Name), Schema: f.Schema}, i)
		}
	}
	return l, distinctFields(l.schema)
}

// In a map, a renamed field replaces one that already has the new name.
func (s selection) edit(c connect.Config) edit {
	structs, renamed := newReshaper(c, s.layout), slices.Sorted(maps.Keys(s.renames))
	return func(_ *connect.Record, d connect.Data) (connect.Data, error) {
		if d.Schema != nil {
			return structData(structs.reshape(d.Value))
		}
		m, err := asMap(d.Value)
		kept := make(map[string]any, len(m))
		for name, v := range m {
			if s.keeps(name) && s.renames[name] == "" {
				kept[name] = v
			}
		}
		for _, name := range renamed {
			if v, ok := m[name]; ok && s.keeps(name) {
				kept[s.renames[name]] = v
			}
		}
		return connect.Data{Value: kept}, err
	}
}
