// SPDX-License-Identifier: Apache-2.0

package transform

import (
	"fmt"
	"strings"

	"gregor/connect"
)

var fieldSyntax = connect.Setting{
	Name: "field.syntax.version", Default: "V1", OneOf: []string{"V1", "V2"},
	Doc: "V2 reads a.b as field b of field a; a name with a dot then stands in backticks.",
}

// A path names a field in nested structs or maps (KIP-821).
type path []string

func parsePath(c connect.Config, text string) (p path, err error) {
	if c.String(fieldSyntax.Name) != "V2" {
		return path{text}, nil
	}
	for rest := text + "."; rest != ""; {
		var step string
		ok := true
		if rest[0] == '`' {
			step, rest, ok = cutQuoted(rest[1:])
		} else {
			step, rest, _ = strings.Cut(rest, ".")
		}
		if !ok {
			return nil, fmt.Errorf("a backtick is not closed in %s", text)
		}
		p = append(p, step)
	}
	return p, nil
}

// cutQuoted ends a step at a backtick and a dot, unless a backslash comes before them.
func cutQuoted(text string) (step, rest string, ok bool) {
	var name strings.Builder
	for {
		step, text, ok = strings.Cut(text, "`.")
		if !ok || !strings.HasSuffix(step, `\`) {
			return name.String() + step, text, ok
		}
		name.WriteString(step[:len(step)-1] + "`.")
	}
}

func (p path) schema(s *connect.Schema) (*connect.Schema, error) {
	for _, step := range p {
		i := s.Index(step)
		if i < 0 {
			return nil, fmt.Errorf("the %s has no field %s", s.Kind, step)
		}
		s = s.Fields[i].Schema
	}
	return s, nil
}

// get returns null for a field that a map lacks, and an error for one that a schema lacks.
func (p path) get(d connect.Data, defaults bool) (_ connect.Data, err error) {
	for i, step := range p {
		switch v := d.Value.(type) {
		case nil:
		case map[string]any:
			d.Value = v[step]
		case connect.Struct:
			d.Value = nil
			if field := v.Schema.Index(step); field >= 0 {
				d.Value = fieldValue(v, field, defaults || i < len(p)-1)
			}
		default:
			return d, noFields("struct or a map", v)
		}
	}
	if d.Schema != nil {
		d.Schema, err = p.schema(d.Schema)
	}
	return d, err
}
