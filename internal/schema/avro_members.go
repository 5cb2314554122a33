// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/typo"
	"gregor/internal/schema/avro"
)

// checkAvroMembers refuses JSON with a member that its record does not have. The library skips such a
// member, so a misspelled field that has a default would lose its value without an error. With skipExtra, only a
// member that may stand for an absent field is refused.
func checkAvroMembers(t *avro.Type, text []byte, skipExtra bool) error {
	v, err := scanJSON(nil, text)
	if err != nil {
		return err
	}
	c := memberCheck{budget{steps: stepsFor(text)}, skipExtra}
	return c.value(t, v)
}

type memberCheck struct {
	budget
	skipExtra bool
}

func (c *memberCheck) value(t *avro.Type, v jsonValue) error {
	switch {
	case !c.spend(1):
		return errTooComplex
	case t.Kind == avro.Union:
		return c.union(t, v)
	case !holds(t, v):
		return nil
	case t.Kind != avro.Array:
		return c.members(t, v)
	}
	for rest := v[1:]; len(rest) > 0; {
		var item jsonValue
		item, rest = rest.split()
		if err := c.value(t.Element, item); err != nil {
			return err
		}
	}
	return nil
}

// holds reports whether t is a type with parts, and v has its shape.
func holds(t *avro.Type, v jsonValue) bool {
	if t.Kind == avro.Array {
		return v[0].kind == kindArray
	}
	return (t.Kind == avro.Record || t.Kind == avro.Map) && v[0].kind == kindObject
}

func (c *memberCheck) members(t *avro.Type, v jsonValue) error {
	var extra []string
	for rest := v[1:]; len(rest) > 0; {
		name, value, next := rest.nextProperty()
		rest = next
		inner := t.Element
		if t.Kind == avro.Record {
			inner = fieldType(t, string(name))
		}
		if inner == nil && value[0].kind == kindNull {
			continue
		}
		if inner == nil {
			extra = append(extra, string(name))
			continue
		}
		if err := c.value(inner, value); err != nil {
			return inside(string(name), err)
		}
	}
	if extra == nil {
		return nil
	}
	return c.extraMembers(t, v, extra)
}

func (c *memberCheck) extraMembers(record *avro.Type, v jsonValue, extra []string) error {
	absent := absentFields(record, v)
	if !c.skipExtra || (len(absent) > 0 && len(absent) == len(record.Fields)) { // Nothing of the value would be written.
		return fmt.Errorf("the record %s has no field %.100q", record.Name, extra[0])
	}

	for _, name := range extra {
		if !c.spend(len(absent) * (1 + len(name)/64)) {
			return errTooComplex
		}
		if i := slices.IndexFunc(absent, func(field string) bool { return typo.Of(name, field) }); i >= 0 {
			return fmt.Errorf("the record %s has no field %.100q; did you mean %q?", record.Name, name, absent[i])
		}
	}
	return nil
}

func absentFields(record *avro.Type, v jsonValue) (absent []string) {
	given := map[string]bool{}
	for rest := v[1:]; len(rest) > 0; {
		name, _, next := rest.nextProperty()
		given[string(name)] = true
		rest = next
	}

	for i := range record.Fields {
		f := &record.Fields[i]
		if !given[f.Name] && !slices.ContainsFunc(f.Aliases, func(alias string) bool { return given[alias] }) {
			absent = append(absent, f.Name)
		}
	}
	return absent
}

func fieldType(record *avro.Type, name string) *avro.Type {
	for i := range record.Fields {
		if f := &record.Fields[i]; f.Name == name || slices.Contains(f.Aliases, name) {
			return f.Type
		}
	}
	return nil
}

// union accepts a value if one branch has all its members, be it bare or under the name of the branch.
func (c *memberCheck) union(t *avro.Type, v jsonValue) (err error) {
	for _, branch := range t.Branches {
		content, tagged := untag(branch, v)
		if !tagged && !holds(branch, v) {
			continue
		}
		if err = c.value(branch, content); err == nil {
			return nil
		}
	}
	return err
}

// untag returns X of {"NAME":X}, if NAME is that of the branch, and else v.
func untag(branch *avro.Type, v jsonValue) (_ jsonValue, tagged bool) {
	if v[0].kind != kindObject || v[0].children != 2 {
		return v, false
	}
	name, content, _ := v[1:].nextProperty()
	tag := strings.TrimSuffix(string(name), "."+branch.Logical)
	if tag == branch.Name || strings.HasSuffix(branch.Name, "."+tag) {
		return content, true
	}
	return v, false
}
