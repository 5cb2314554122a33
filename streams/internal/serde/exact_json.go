// SPDX-License-Identifier: Apache-2.0

package serde

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"
)

// Package encoding/json changes two kinds of values without an error: it replaces the bytes of a string that are not
// UTF-8, and rounds a large integer that it reads into an interface. This file prevents both.

// maxSearchDepth ends the search for a field in a value that contains itself.
const maxSearchDepth = 10_000

// CheckJSON takes the result of encoding *v with encoding/json. It returns an error that names the field, if that has
// failed or has changed a string.
func CheckJSON(v Ref, text []byte, failure error) error {
	// The encoder writes U+FFFD in place of invalid bytes, or its escape if the program is built with GOEXPERIMENT=nojsonv2.
	// A valid string may contain that character too, so only the search decides.
	if failure == nil && !bytes.Contains(text, []byte("\ufffd")) && !bytes.Contains(text, []byte(`\ufffd`)) {
		return nil
	}

	path, err := findUnwritable(reflect.ValueOf(v), 0)
	switch {
	case err == nil, errors.Is(err, errSearchTooDeep) && failure != nil:
		return failure
	case path == "":
		return err
	}
	return fmt.Errorf("the field %.200s: %w", strings.TrimPrefix(path, "."), err)
}

var (
	errNotUTF8       = errors.New("the string is not valid UTF-8, which JSON needs; use []byte for binary data")
	errSearchTooDeep = errors.New("a string that is nested deeply is not valid UTF-8")
)

// findUnwritable returns the first part of v that JSON cannot keep, and the reason.
func findUnwritable(v reflect.Value, depth int) (path string, err error) {
	switch {
	case !v.IsValid():
		return "", nil
	case depth > maxSearchDepth:
		return "", errSearchTooDeep
	case v.Kind() == reflect.Pointer, v.Kind() == reflect.Interface:
		return findUnwritable(v.Elem(), depth+1)
	case encodesItself(v.Type()):
		return "", marshalError(v)
	case v.Kind() == reflect.String && !utf8.ValidString(v.String()):
		return "", errNotUTF8
	}

	switch v.Kind() {
	case reflect.Struct:
		for f, field := range v.Fields() {
			if !isWritten(f) {
				continue
			}
			if path, err := findUnwritable(field, depth+1); err != nil {
				return "." + f.Name + path, err
			}
		}
	case reflect.Slice, reflect.Array, reflect.Map:
		for key, item := range v.Seq2() {
			if key.Kind() == reflect.String && !utf8.ValidString(key.String()) {
				return fmt.Sprintf("[%#v]", key), errNotUTF8
			}
			if path, err := findUnwritable(item, depth+1); err != nil {
				return fmt.Sprintf("[%#v]%s", key, path), err
			}
		}
	default:
		return "", marshalError(v)
	}
	return "", nil
}

func isWritten(f reflect.StructField) bool {
	return (f.IsExported() || f.Anonymous) && f.Tag.Get("json") != "-"
}

func marshalError(v reflect.Value) error {
	if v.CanAddr() {
		v = v.Addr()
	}
	if !v.CanInterface() {
		return nil
	}
	_, err := json.Marshal(v.Interface())
	return err
}

// UnmarshalJSON is json.Unmarshal, except that an interface gets a json.Number for an integer that a float64 would change.
func UnmarshalJSON(text []byte, into Ref) error {
	if err := json.Unmarshal(text, into); err != nil || !hasLongNumber(text) {
		return err
	}

	target := reflect.ValueOf(into).Elem()
	if !holdsInterface(target.Type()) {
		return nil
	}
	target.SetZero()
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(into); err != nil {
		return err
	}
	restoreFloats(target)
	return nil
}

// hasLongNumber reports whether text has as many digits in a row as 2^53.
func hasLongNumber(text []byte) bool {
	const digits = 16
	// Such a row includes one of every 16 bytes.
	for i := digits - 1; i < len(text); i += digits {
		from, to := i, i
		for to < len(text) && isDigit(text[to]) {
			to++
		}
		for to > i && from > 0 && isDigit(text[from-1]) {
			from--
		}
		if to-from >= digits {
			return true
		}
	}
	return false
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// restoreFloats replaces each json.Number in an interface of the variable v by a float64, if that is written as the
// same integer. Fractions become a float64 too, as they always do in encoding/json.
func restoreFloats(v reflect.Value) {
	if !holdsInterface(v.Type()) {
		return
	}

	restored := func(v reflect.Value) reflect.Value {
		variable := reflect.New(v.Type()).Elem()
		variable.Set(v)
		restoreFloats(variable)
		return variable
	}
	switch v.Kind() {
	case reflect.Interface:
		if !v.IsNil() && v.CanSet() {
			v.Set(floatIfExact(restored(v.Elem())))
		}
	case reflect.Pointer:
		if !v.IsNil() {
			restoreFloats(v.Elem())
		}
	case reflect.Struct:
		for f, field := range v.Fields() {
			if isWritten(f) {
				restoreFloats(field)
			}
		}
	case reflect.Map:
		for key, item := range v.Seq2() {
			v.SetMapIndex(key, restored(item))
		}
	default:
		for _, item := range v.Seq2() {
			restoreFloats(item)
		}
	}
}

func floatIfExact(v reflect.Value) reflect.Value {
	number, isNumber := reflect.TypeAssert[json.Number](v)
	if !isNumber {
		return v
	}

	f, err := number.Float64()
	isInteger := !strings.ContainsAny(number.String(), ".eE")
	if err != nil || (isInteger && strconv.FormatFloat(f, 'f', -1, 64) != number.String()) {
		return v
	}
	return reflect.ValueOf(f)
}

// interfaceHolders has the results of holdsInterface.
var interfaceHolders sync.Map

// holdsInterface reports whether encoding/json may choose the type of a part of t.
func holdsInterface(t reflect.Type) bool {
	known, ok := interfaceHolders.Load(t)
	if !ok {
		known = findInterface(t, map[reflect.Type]bool{})
		interfaceHolders.Store(t, known)
	}
	return known.(bool)
}

func findInterface(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()) {
		return false
	}
	seen[t] = true

	switch t.Kind() {
	case reflect.Interface:
		return true
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return findInterface(t.Elem(), seen)
	case reflect.Struct:
		for f := range t.Fields() {
			if isWritten(f) && findInterface(f.Type, seen) {
				return true
			}
		}
	}
	return false
}
