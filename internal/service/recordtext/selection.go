// SPDX-License-Identifier: Apache-2.0

package recordtext

import (
	"unicode/utf8"

	"gregor/internal/base/jsontext"
	"gregor/internal/service/connect/expr"
)

// selection names the parts of a JSON value that a condition needs. Building only those is several times
// faster than building all.
type selection struct {
	name   string
	whole  bool
	fields []*selection
	object map[string]any // reused
}

// add selects the steps of an expr.Path.
func (s *selection) add(steps []any) {
	for _, step := range steps {
		name, isField := step.(string)
		if !isField {
			break
		}
		if s.field([]byte(name)) == nil {
			s.fields = append(s.fields, &selection{name: name})
		}
		s = s.field([]byte(name))
	}
	s.whole = true
}

func (s *selection) field(name []byte) *selection {
	for _, f := range s.fields {
		if f.name == string(name) {
			return f
		}
	}
	return nil
}

func (s *selection) emptyObject() map[string]any {
	clear(s.object)
	if s.object == nil {
		s.object = map[string]any{}
	}
	return s.object
}

func (s *selection) rendering() rendering {
	if len(s.fields) > 0 {
		return forFields
	}
	return bare
}

// of returns the value of data for an expression. It is valid until the next call.
func (s *selection) of(d Data) (_ any, isJSON bool) {
	// An object is the usual case, and is checked and read in one pass.
	if d.Format == Auto && len(d.Bytes) > 0 && d.Bytes[0] == '{' {
		in := scanner{Text: d.Bytes}
		if v, err := s.parse(&in); err == nil && in.AtEnd() && utf8.Valid(d.Bytes) {
			return v, true
		}
	}
	d = d.detect()
	switch {
	case d.Format == Null:
		return nil, false
	case d.IsJSON:
		v, _ := s.parse(&scanner{Text: d.Bytes}) // The text is known to be valid.
		return v, true
	}
	return d.String(), false
}

type scanner = jsontext.Scanner[[]byte]

// parse checks the next value, and builds the parts of it that are selected.
func (s *selection) parse(in *scanner) (any, error) {
	if in.Peek() != '{' || s.whole {
		text, err := in.Raw()
		if err != nil {
			return nil, err
		}
		return expr.ParseJSON(text), nil
	}
	object := s.emptyObject()
	return object, in.Object(func(name []byte) (err error) {
		f := s.field(name)
		if f == nil {
			return in.Skip()
		}
		object[f.name], err = f.parse(in)
		return err
	})
}
