// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"sync"
)

type fieldJSON struct {
	ID       int    `json:"id"`
	Name     string `json:"name"`
	Required bool   `json:"required"`
	Type     Type   `json:"type"`
	Doc      string `json:"doc,omitempty"`
}

// nestedJSON is a struct, a list, a map or a schema.
type nestedJSON struct {
	Type            string      `json:"type"`
	SchemaID        *int        `json:"schema-id,omitempty"`
	IdentifierIDs   []int       `json:"identifier-field-ids,omitempty"`
	Fields          []fieldJSON `json:"fields,omitzero"`
	ElementID       int         `json:"element-id,omitempty"`
	Element         *Type       `json:"element,omitempty"`
	ElementRequired *bool       `json:"element-required,omitempty"`
	KeyID           int         `json:"key-id,omitempty"`
	Key             *Type       `json:"key,omitempty"`
	ValueID         int         `json:"value-id,omitempty"`
	Value           *Type       `json:"value,omitempty"`
	ValueRequired   *bool       `json:"value-required,omitempty"`
}

func structJSON(fields []Field) nestedJSON {
	j := nestedJSON{Type: "struct", Fields: make([]fieldJSON, len(fields))}
	for i, f := range fields {
		j.Fields[i] = fieldJSON{ID: f.ID, Name: f.Name, Required: f.Required, Type: f.Type, Doc: f.Doc}
	}
	return j
}

func (j nestedJSON) fields() []Field {
	fields := make([]Field, len(j.Fields))
	for i, f := range j.Fields {
		fields[i] = Field{ID: f.ID, Name: f.Name, Required: f.Required, Type: f.Type, Doc: f.Doc}
	}
	return fields
}

// MarshalJSON writes the type as table metadata has it.
func (t Type) MarshalJSON() ([]byte, error) {
	switch t.Kind {
	case Struct:
		return json.Marshal(structJSON(t.Fields))
	case List:
		e := t.Fields[0]
		return json.Marshal(nestedJSON{Type: "list", ElementID: e.ID, Element: &e.Type, ElementRequired: &e.Required})
	case Map:
		k, v := t.Fields[0], t.Fields[1]
		return json.Marshal(nestedJSON{Type: "map", KeyID: k.ID, Key: &k.Type, ValueID: v.ID, Value: &v.Type, ValueRequired: &v.Required})
	}
	return json.Marshal(t.String())
}

// UnmarshalJSON refuses types that format version 2 lacks.
func (t *Type) UnmarshalJSON(b []byte) error {
	if len(b) > 0 && b[0] == '"' {
		var name string
		if err := json.Unmarshal(b, &name); err != nil {
			return err
		}
		return t.parsePrimitive(name)
	}

	var j nestedJSON
	if err := json.Unmarshal(b, &j); err != nil {
		return err
	}
	switch {
	case j.Type == "struct":
		*t = StructOf(j.fields()...)
	case j.Type == "list" && j.Element != nil && j.ElementRequired != nil:
		*t = ListOf(*j.Element)
		t.Fields[0].ID, t.Fields[0].Required = j.ElementID, *j.ElementRequired
	case j.Type == "map" && j.Key != nil && j.Value != nil && j.ValueRequired != nil:
		*t = MapOf(*j.Key, *j.Value)
		t.Fields[0].ID = j.KeyID
		t.Fields[1].ID, t.Fields[1].Required = j.ValueID, *j.ValueRequired
	default:
		return fmt.Errorf("the type %.40q is unknown or incomplete", j.Type)
	}
	return nil
}

// These are compiled at their first use, so that a program without tables does not pay for them.
var (
	decimalName = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^decimal\(\s*(\d\d?)\s*,\s*(\d\d?)\s*\)$`)
	})
	fixedName = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^fixed\[\s*(\d{1,6})\s*\]$`)
	})
)

func (t *Type) parsePrimitive(name string) error {
	if m := decimalName().FindStringSubmatch(name); m != nil {
		precision, _ := strconv.Atoi(m[1]) // The pattern has only digits.
		scale, _ := strconv.Atoi(m[2])
		*t = DecimalOf(precision, scale)
		return t.checkParameters()
	}
	if m := fixedName().FindStringSubmatch(name); m != nil {
		length, _ := strconv.Atoi(m[1])
		*t = Type{Kind: Fixed, Length: length}
		return t.checkParameters()
	}

	i := slices.Index(kindNames[:Struct], name)
	if i <= 0 {
		return fmt.Errorf("the type %.40q is not one of format version 2", name)
	}
	*t = Of(Kind(i))
	return t.checkParameters()
}

func (t Type) checkParameters() error {
	switch {
	case t.Kind == 0:
		return errors.New("the type is missing")
	case t.Kind == Decimal && (t.Precision < 1 || t.Precision > MaxPrecision || t.Scale < 0 || t.Scale > t.Precision):
		return fmt.Errorf("%s is impossible: the precision is 1 to %d, and the scale is 0 to the precision", t, MaxPrecision)
	case t.Kind == Fixed && t.Length < 1:
		return fmt.Errorf("%s has no bytes", t)
	}
	return nil
}

// MarshalJSON writes the schema as table metadata and the REST protocol have it.
func (s Schema) MarshalJSON() ([]byte, error) {
	j := structJSON(s.Fields)
	j.SchemaID, j.IdentifierIDs = &s.ID, s.IdentifierIDs
	return json.Marshal(j)
}

// UnmarshalJSON reads what MarshalJSON writes.
func (s *Schema) UnmarshalJSON(b []byte) error {
	var j nestedJSON
	if err := json.Unmarshal(b, &j); err != nil {
		return err
	}

	*s = Schema{Fields: j.fields(), IdentifierIDs: j.IdentifierIDs}
	if j.SchemaID != nil {
		s.ID = *j.SchemaID
	}
	return nil
}

// ParsePrimitive returns the type with a name such as "long" or "decimal(12, 2)".
func ParsePrimitive(name string) (t Type, err error) {
	err = t.parsePrimitive(name)
	return t, err
}
