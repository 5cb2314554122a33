// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// jsonKind is a set of JSON Schema's types.
type jsonKind uint8

const (
	kindNull jsonKind = 1 << iota
	kindBoolean
	kindInteger
	kindFraction
	kindString
	kindArray
	kindObject
	kindNumber = kindInteger | kindFraction
	kindAny    = kindObject<<1 - 1
)

// kindNames has the order of the bits.
var kindNames = []string{"null", "boolean", "integer", "number", "string", "array", "object"}

func (k jsonKind) String() string {
	var names []string
	for i, name := range kindNames {
		if k&(1<<i) != 0 && (name != "integer" || k&kindFraction == 0) {
			names = append(names, name)
		}
	}
	return cmp.Or(strings.Join(names, " or "), "no value")
}

type jsonToken struct {
	text     []byte // of a scalar; a string is unescaped
	kind     jsonKind
	size     int32 // tokens of the value, including this one
	children int32 // an object has two for each property
}

// jsonValue is a value's token, followed by the tokens of its content.
type jsonValue []jsonToken

// split separates the first of several values from the others.
func (v jsonValue) split() (first, rest jsonValue) { return v[:v[0].size], v[v[0].size:] }

// nextProperty separates the first of an object's properties from the others.
func (v jsonValue) nextProperty() (name []byte, value, rest jsonValue) {
	value, rest = v[1:].split()
	return v[0].text, value, rest
}

func (v jsonValue) has(property string) bool {
	for i := 1; i < len(v); i += 1 + int(v[i+1].size) {
		if string(v[i].text) == property {
			return true
		}
	}
	return false
}

// canonical returns a text that is the same for exactly the equal values.
func (v jsonValue) canonical() string {
	var parts []string
	switch v[0].kind {
	case kindInteger, kindFraction:
		return parseDecimal(v[0].text).String()
	case kindString:
		return string(appendQuoted(nil, v[0].text))
	case kindArray:
		for i := 1; i < len(v); i += int(v[i].size) {
			item, _ := v[i:].split()
			parts = append(parts, item.canonical())
		}
		return "[" + strings.Join(parts, ",") + "]"
	case kindObject:
		for rest := v[1:]; len(rest) > 0; {
			name, value, next := rest.nextProperty()
			parts, rest = append(parts, string(appendQuoted(nil, name))+":"+value.canonical()), next
		}
		slices.Sort(parts)
		return "{" + strings.Join(parts, ",") + "}"
	}
	return string(v[0].text)
}

func checkJSONSyntax(text []byte) error {
	if !utf8.Valid(text) {
		return errors.New("invalid JSON: the text is not UTF-8")
	}
	if json.Valid(text) {
		return nil
	}
	line, err := 1, json.Unmarshal(text, new(json.RawMessage))
	if e, ok := errors.AsType[*json.SyntaxError](err); ok {
		line += bytes.Count(text[:min(int(e.Offset), len(text))], []byte("\n"))
	}
	return fmt.Errorf("invalid JSON in line %d: %w", line, err)
}

// scanJSON parses text. It reuses the memory of tokens.
func scanJSON(tokens jsonValue, text []byte) (jsonValue, error) {
	if err := checkJSONSyntax(text); err != nil {
		return nil, err
	}
	tokens = tokens[:0]
	open := make([]int, 0, 16)
	for len(text) > 0 {
		switch text[0] {
		case '}', ']':
			start := open[len(open)-1]
			tokens[start].size, open = int32(len(tokens)-start), open[:len(open)-1]
			fallthrough
		case ' ', '\t', '\r', '\n', ',', ':':
			text = text[1:]
			continue
		}
		kind, content, n, err := scanToken(text)
		if err != nil {
			return nil, err
		}
		if len(open) > 0 {
			tokens[open[len(open)-1]].children++
		}
		if kind == kindObject || kind == kindArray {
			open = append(open, len(tokens))
			if len(open) > maxDepth {
				return nil, errTooDeep
			}
		}
		tokens, text = append(tokens, jsonToken{text: content, kind: kind, size: 1}), text[n:]
	}
	return tokens, nil
}

// scanToken reads the first n bytes of valid JSON.
func scanToken(text []byte) (kind jsonKind, content []byte, n int, err error) {
	switch text[0] {
	case '{':
		return kindObject, nil, 1, nil
	case '[':
		return kindArray, nil, 1, nil
	case 'n':
		return kindNull, text[:4], 4, nil
	case 't':
		return kindBoolean, text[:4], 4, nil
	case 'f':
		return kindBoolean, text[:5], 5, nil
	case '"':
		content, n, err = scanString(text)
		return kindString, content, n, err
	}
	kind, n, err = scanNumber(text)
	return kind, text[:n], n, err
}

func scanString(text []byte) (content []byte, n int, err error) {
	escaped := false
	for n = 1; text[n] != '"'; n++ {
		if text[n] == '\\' {
			escaped = true
			n++
		}
	}
	if !escaped {
		return text[1:n], n + 1, nil
	}
	var s string
	err = json.Unmarshal(text[:n+1], &s)
	return []byte(s), n + 1, err
}

// decodeJSON reads the text of a schema. Numbers are of type json.Number.
func decodeJSON(text string) (v any, err error) {
	if _, err := scanJSON(nil, []byte(text)); err != nil {
		return nil, err
	}
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	err = decoder.Decode(&v)
	return v, err
}

// encodeJSON writes a result of decodeJSON, with sorted keys.
func encodeJSON(v any) string {
	var out strings.Builder
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(v) // cannot fail for decoded JSON
	return strings.TrimSpace(out.String())
}

func compactJSON(text []byte) ([]byte, error) {
	var out bytes.Buffer
	err := json.Compact(&out, text)
	return out.Bytes(), err
}

// listOf returns the elements of type T, if v is an array.
func listOf[T any](v any) (list []T) {
	all, _ := v.([]any)
	for _, element := range all {
		if element, ok := element.(T); ok {
			list = append(list, element)
		}
	}
	return list
}

func integerOf(v any) int {
	if v == nil {
		return 0
	}
	f, _ := strconv.ParseFloat(fmt.Sprint(v), 64)
	return int(max(min(f, math.MaxInt32), math.MinInt32))
}

// appendQuoted appends valid UTF-8 as a JSON string.
func appendQuoted[T string | []byte](dst []byte, text T) []byte {
	const hex = "0123456789abcdef"
	dst = append(dst, '"')
	for i := range len(text) {
		switch c := text[i]; {
		case c == '"' || c == '\\':
			dst = append(dst, '\\', c)
		case c == '\n':
			dst = append(dst, '\\', 'n')
		case c < ' ':
			dst = append(dst, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		default:
			dst = append(dst, c)
		}
	}
	return append(dst, '"')
}
