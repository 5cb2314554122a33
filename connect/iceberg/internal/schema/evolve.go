// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// ErrMismatch marks a type or a value that a table's columns cannot hold.
var ErrMismatch = errors.New("the record does not fit the table")

// The limits of a schema. Each primitive column has buffers in each open file.
const (
	MaxColumns = 2000
	MaxDepth   = 32
)

func mismatch(path Path, format string, args ...any) error {
	return fmt.Errorf("%w: column %.200q %s", ErrMismatch, path.String(), fmt.Sprintf(format, args...))
}

// Evolve returns columns that hold both what the current ones hold and rows with the wanted fields. Fields are matched by
// name. New ones are optional, and get ids after lastID. Its errors wrap ErrMismatch.
func Evolve(current []Field, lastID int, wanted []Field) (columns []Field, changed bool, err error) {
	e := evolution{lastID: lastID}
	columns, err = e.mergeStruct(nil, current, wanted)
	if err != nil || !e.changed {
		return current, false, err
	}

	n := names{seen: map[string]Path{}}
	if err := n.check(nil, columns); err != nil {
		return current, false, err
	}
	return columns, true, nil
}

type evolution struct {
	lastID  int
	changed bool
}

func (e *evolution) mergeStruct(path Path, current, wanted []Field) ([]Field, error) {
	if len(wanted) > MaxColumns {
		return nil, fmt.Errorf("%w: a table may have %d columns", ErrMismatch, MaxColumns)
	}

	positions := positionsOf(current)
	merged, seen := slices.Clone(current), map[string]bool{}
	for _, f := range wanted {
		at := append(slices.Clip(path), f.Name)
		if f.Name == "" || !utf8.ValidString(f.Name) || seen[f.Name] {
			return nil, mismatch(at, "has a name that is empty, repeated or not UTF-8")
		}
		seen[f.Name] = true

		i, exists := positions[f.Name]
		if !exists {
			i, merged = len(merged), append(merged, e.newField(f.Name))
		}
		t, err := e.merge(at, merged[i].Type, f.Type)
		if err != nil {
			return nil, err
		}
		merged[i].Type = t
	}
	return merged, nil
}

func positionsOf(fields []Field) map[string]int {
	positions := make(map[string]int, len(fields))
	for i, f := range fields {
		positions[f.Name] = i
	}
	return positions
}

// newField returns a field that has no type yet.
func (e *evolution) newField(name string) Field {
	e.lastID++
	e.changed = true
	return Field{ID: e.lastID, Name: name}
}

// merge returns the type that holds both. current is the zero Type for a new column.
func (e *evolution) merge(path Path, current, wanted Type) (_ Type, err error) {
	if len(path) > MaxDepth {
		return current, mismatch(path, "is nested more than %d levels deep", MaxDepth)
	}
	if err := wanted.checkParameters(); err != nil {
		return current, mismatch(path, "cannot be added: %v", err)
	}

	isNew := current.Kind == 0
	switch {
	case wanted.Kind == Struct && (isNew || current.Kind == Struct):
		current.Kind = Struct
		current.Fields, err = e.mergeStruct(path, current.Fields, wanted.Fields)
		if err == nil && len(current.Fields) == 0 {
			err = mismatch(path, "is a struct without fields, which Parquet cannot store")
		}
		return current, err
	case wanted.Kind.IsNested() && (isNew || current.Kind == wanted.Kind):
		return e.mergeCollection(path, current, wanted)
	case isNew:
		return wanted, nil
	case holds(current, wanted):
		return current, nil
	case holds(wanted, current):
		e.changed = true
		return wanted, nil
	}
	return current, mismatch(path, "has the type %s, and the record has %s; convert the field, rename it, or fill a new table from a topic "+
		"without the earlier type", current, wanted)
}

func (e *evolution) mergeCollection(path Path, current, wanted Type) (Type, error) {
	isNew := current.Kind == 0
	merged := Type{Kind: wanted.Kind, Fields: slices.Clone(current.Fields)}
	for i, f := range wanted.Fields {
		isKey := wanted.Kind == Map && i == 0
		if isNew {
			merged.Fields = append(merged.Fields, e.newField(f.Name))
			merged.Fields[i].Required = isKey
		}

		at, idBefore := append(slices.Clip(path), f.Name), e.lastID
		t, err := e.merge(at, merged.Fields[i].Type, f.Type)
		if err != nil {
			return current, err
		}
		if isKey && !isNew && e.lastID != idBefore {
			return current, mismatch(at, "is the key of a map, which cannot get more fields")
		}
		merged.Fields[i].Type = t
	}
	return merged, nil
}

// holds tells whether a primitive type is another one, or one of the promotions of it that Iceberg allows.
func holds(wide, narrow Type) bool {
	if wide.Kind == narrow.Kind {
		return wide.Scale == narrow.Scale && wide.Precision >= narrow.Precision && wide.Length == narrow.Length
	}
	return (wide.Kind == Long && narrow.Kind == Int) || (wide.Kind == Double && narrow.Kind == Float)
}

// names finds columns that readers cannot tell apart. They index columns by the whole path, in lower case.
type names struct {
	seen       map[string]Path
	primitives int
}

func (n *names) check(path Path, fields []Field) error {
	for _, f := range fields {
		at := append(slices.Clip(path), f.Name)
		name := strings.ToLower(at.String())
		if other, taken := n.seen[name]; taken {
			return mismatch(at, "cannot be told from %.200q by readers, which ignore case and nesting; rename the field", other.String())
		}
		n.seen[name] = at

		if !f.Type.Kind.IsNested() {
			n.primitives++
		}
		if n.primitives > MaxColumns {
			return mismatch(at, "exceeds the %d columns that a table may have", MaxColumns)
		}
		if err := n.check(at, f.Type.Fields); err != nil {
			return err
		}
	}
	return nil
}

// Require returns the fields with the one at a path, and the structs around it, made required.
func Require(fields []Field, path Path) []Field {
	fields = slices.Clone(fields)
	for i := range fields {
		if len(path) > 0 && fields[i].Name == path[0] {
			fields[i].Required = true
			fields[i].Type.Fields = Require(fields[i].Type.Fields, path[1:])
		}
	}
	return fields
}
