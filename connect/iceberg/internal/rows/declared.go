// SPDX-License-Identifier: Apache-2.0

package rows

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/connect/iceberg/internal/schema"
)

// jsonType is the declared type of a string column that holds any value as JSON text. It is kept as
// the Doc of the declared field.
const jsonType = "json"

// ParseColumns reads ColumnsSetting, such as "price:decimal(12,2), user.id:long, tags:list<string>".
func ParseColumns(text string) (fields []schema.Field, err error) {
	if strings.TrimSpace(text) == "" {
		return nil, nil
	}

	entries := splitOutsideBrackets(text)
	if len(entries) > MaxInferred {
		return nil, fmt.Errorf("it has more than %d columns", MaxInferred)
	}
	for _, entry := range entries {
		fields, err = parseColumn(fields, entry)
		if err != nil {
			return nil, fmt.Errorf("%.80q: %w", strings.TrimSpace(entry), err)
		}
	}
	if schema.Count(fields) > MaxInferred {
		return nil, fmt.Errorf("it has more than %d columns", MaxInferred)
	}
	return fields, nil
}

func splitOutsideBrackets(text string) (parts []string) {
	depth, start := 0, 0
	for i, r := range text {
		switch {
		case r == '(' || r == '<':
			depth++
		case r == ')' || r == '>':
			depth--
		case r == ',' && depth == 0:
			parts, start = append(parts, text[start:i]), i+1
		}
	}
	return append(parts, text[start:])
}

func parseColumn(fields []schema.Field, entry string) ([]schema.Field, error) {
	colon := strings.LastIndexByte(entry, ':')
	if colon < 0 {
		return nil, errors.New("a column has the form NAME:TYPE")
	}

	path := strings.Split(strings.TrimSpace(entry[:colon]), ".")
	switch {
	case len(path)+strings.Count(entry[colon:], "<") > maxDepth:
		return nil, fmt.Errorf("it has more than %d levels", maxDepth)
	case isReserved(path[0]), slices.ContainsFunc(path, func(name string) bool { return !isUsableName(name) }):
		return nil, errors.New("no column can have this name")
	}

	leaf, err := parseType(strings.ToLower(strings.Join(strings.Fields(entry[colon+1:]), "")))
	if err != nil {
		return nil, err
	}
	return insertField(fields, path, leaf)
}

// parseType returns a field without a name.
func parseType(text string) (schema.Field, error) {
	inner, isClosed := strings.CutSuffix(text, ">")
	if element, isList := strings.CutPrefix(inner, "list<"); isList && isClosed {
		f, err := parseType(element)
		t := schema.ListOf(f.Type)
		t.Fields[0].Doc = f.Doc
		return schema.Field{Type: t}, err
	}
	if value, isMap := strings.CutPrefix(inner, "map<string,"); isMap && isClosed {
		f, err := parseType(value)
		t := schema.MapOf(schema.Of(schema.String), f.Type)
		t.Fields[1].Doc = f.Doc
		return schema.Field{Type: t}, err
	}
	if text == jsonType {
		return schema.Field{Type: schema.Of(schema.String), Doc: jsonType}, nil
	}

	t, err := schema.ParsePrimitive(text)
	if err != nil || t.Kind > schema.String {
		return schema.Field{}, errors.New("the types are boolean, int, long, float, double, decimal(P,S) with up to 38 digits, date, time, " +
			"timestamp, timestamptz, string, json, list<TYPE> and map<string,TYPE>")
	}
	return schema.Field{Type: t}, nil
}

func insertField(fields []schema.Field, path []string, leaf schema.Field) (_ []schema.Field, err error) {
	i := slices.IndexFunc(fields, func(f schema.Field) bool { return strings.EqualFold(f.Name, path[0]) })
	switch {
	case i < 0 && len(path) == 1:
		leaf.Name = path[0]
		return append(fields, leaf), nil
	case i < 0:
		i, fields = len(fields), append(fields, schema.Field{Name: path[0], Type: schema.StructOf()})
	case len(path) == 1 || fields[i].Name != path[0] || fields[i].Type.Kind != schema.Struct:
		return nil, fmt.Errorf("the column %.80q is declared already", fields[i].Name)
	}

	fields[i].Type.Fields, err = insertField(fields[i].Type.Fields, path[1:], leaf)
	return fields, err
}
