// SPDX-License-Identifier: Apache-2.0

// Package view prepares data for the console's page: it filters, orders and cuts lists, converts values
// to JSON, and finds the difference between two of them.
//
// The package is pure.
package view

import (
	"encoding"
	"encoding/base64"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// Int64 travels as a string, because JavaScript rounds numbers of more than 53 bits.
type Int64 int64

// MarshalText writes the number in decimal.
func (n Int64) MarshalText() ([]byte, error) { return strconv.AppendInt(nil, int64(n), 10), nil }

// UnmarshalText reads a decimal number.
func (n *Int64) UnmarshalText(text []byte) error {
	i, err := strconv.ParseInt(string(text), 10, 64)
	*n = Int64(i)
	if err != nil {
		return fmt.Errorf("%.30q is not a whole number of 64 bits", text)
	}
	return nil
}

// Field is an exported field of a struct, or of a struct that it embeds.
type Field struct {
	reflect.StructField
	// Key is its name in lower camel case. Tags of encoding/json play no part.
	Key string
}

// Fields returns the fields that the page gets of a struct. The tag view:"-" leaves a field out.
func Fields(t reflect.Type) (all []Field) {
	for _, f := range reflect.VisibleFields(t) {
		if f.IsExported() && !f.Anonymous && f.Tag.Get("view") != "-" {
			all = append(all, Field{f, lowerCamelCase(f.Name)})
		}
	}
	return all
}

func lowerCamelCase(name string) string {
	capitals := len(name) - len(strings.TrimLeftFunc(name, unicode.IsUpper))
	// The last of several capitals begins the next word, as in HTTPAddr, unless only a plural's s follows.
	if rest := name[capitals:]; capitals > 1 && len(rest) > 1 {
		capitals--
	}
	return strings.ToLower(name[:capitals]) + name[capitals:]
}

// Tree converts a value to maps, lists and scalars for JSON. Nil slices and maps become empty ones, times
// and durations milliseconds (0 for the zero time), and floats are rounded to hundredths.
func Tree(v any) any { return converter{}.convert(reflect.ValueOf(v), nil) }

// converter keeps the fields of the types that it has seen.
type converter map[reflect.Type][]Field

func (c converter) fields(t reflect.Type) []Field {
	if c[t] == nil {
		c[t] = Fields(t)
	}
	return c[t]
}

// convert reuses the memory of spare, a tree that is no longer needed, where it has the same shape.
func (c converter) convert(v reflect.Value, spare any) any {
	switch v.Kind() {
	case reflect.Invalid:
		return nil
	case reflect.Pointer, reflect.Interface:
		return c.convert(v.Elem(), spare)
	}
	if v.Type().NumMethod() == 0 && v.Kind() != reflect.Slice { // saves the copy that Interface makes
		return c.convertKind(v, spare)
	}
	switch x := v.Interface().(type) {
	case Patch:
		return x.tree
	case time.Time:
		if x.IsZero() {
			return int64(0)
		}
		return x.UnixMilli()
	case time.Duration:
		return min(x.Milliseconds(), int64(x)) // -1, which means unknown, stays
	case []byte:
		return base64.StdEncoding.EncodeToString(x)
	case encoding.TextMarshaler:
		text, _ := x.MarshalText() // empty if it fails
		return string(text)
	}
	return c.convertKind(v, spare)
}

func (c converter) convertKind(v reflect.Value, spare any) any {
	switch v.Kind() {
	case reflect.Float32, reflect.Float64:
		if f := math.Round(v.Float()*100) / 100; !math.IsNaN(f) && !math.IsInf(f, 0) {
			return f
		}
		return -1.0
	case reflect.Slice, reflect.Array:
		list, _ := spare.([]any)
		if list == nil || len(list) != v.Len() {
			list = make([]any, v.Len())
		}
		for i := range list {
			list[i] = c.convert(v.Index(i), list[i])
		}
		return list
	case reflect.Map:
		object := make(map[string]any, v.Len())
		for i := v.MapRange(); i.Next(); {
			object[fmt.Sprint(i.Key())] = c.convert(i.Value(), nil)
		}
		return object
	case reflect.Struct:
		return c.convertStruct(v, spare)
	}
	if old := reflect.ValueOf(spare); old.IsValid() && old.Equal(v) {
		return spare
	}
	return v.Interface()
}

func (c converter) convertStruct(v reflect.Value, spare any) any {
	fields := c.fields(v.Type())
	object, _ := spare.(map[string]any)
	if object == nil {
		object = make(map[string]any, len(fields))
	}
	for i := range fields {
		f := &fields[i]
		field, _ := v.FieldByIndexErr(f.Index) // invalid behind a nil pointer
		object[f.Key] = c.convert(field, object[f.Key])
	}
	if len(object) > len(fields) { // spare had other keys
		return c.convertStruct(v, nil)
	}
	return object
}
