// SPDX-License-Identifier: Apache-2.0

package record

import (
	"bytes"
	"encoding/json"
	"unicode/utf8"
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

// of returns the value of data for an expression. It is valid until the next call.
func (s *selection) of(d Data) any {
	if t := jsonText(d.Bytes); d.Format == Auto && t.at(0) == '{' { // the usual case, in one pass
		if v, end := s.parse(t, 0, 0); t.skipSpace(end) == len(t) && utf8.Valid(t) {
			return v
		}
	}
	d = d.detect()
	switch {
	case d.Format == Null:
		return nil
	case d.IsJSON:
		v, _ := s.parse(d.Bytes, 0, 0)
		return v
	}
	return d.String()
}

// parse is skipValue that also builds what is selected.
func (s *selection) parse(t jsonText, i, depth int) (v any, end int) {
	if t.at(i) == '{' && !s.whole {
		object := s.emptyObject()
		return object, t.skipMembers(i+1, depth+1, '}', s)
	}
	end = t.skipValue(i, depth)
	if end > len(t) {
		return nil, end
	}
	return parseValid(t[i:end]), end
}

// parseMember is skipValue for the value of a field, whose valid name has its quotes.
func (s *selection) parseMember(t jsonText, name []byte, i, depth int) (end int) {
	f := s.field(unquote(name))
	if f == nil {
		return t.skipValue(i, depth)
	}
	s.object[f.name], end = f.parse(t, i, depth)
	return end
}

func parseValid(text []byte) any {
	switch text[0] {
	case '"':
		return string(unquote(text))
	case 't', 'f':
		return text[0] == 't'
	case 'n':
		return nil
	case '{', '[':
		var v any
		d := json.NewDecoder(bytes.NewReader(text))
		d.UseNumber()
		_ = d.Decode(&v)
		return v
	}
	return json.Number(text)
}
