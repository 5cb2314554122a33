// SPDX-License-Identifier: Apache-2.0

package expr

import (
	"bytes"
	"encoding/json"
	"unicode/utf8"

	"gregor/internal/base/jsontext"
	"gregor/internal/base/textfile"
)

// JSONIn returns the JSON object or array that a string or bytes contain, for Record.KeyJSON and
// Record.ValueJSON. It returns nil for any other value.
func JSONIn(v any) []byte {
	text := withoutLead(textOf(v))
	if len(text) == 0 || (text[0] != '{' && text[0] != '[') || !jsontext.Valid(text) || !utf8.Valid(text) {
		return nil
	}
	return text
}

// textOf returns nil unless v is a string or bytes.
func textOf(v any) []byte {
	if s, ok := v.(string); ok {
		return []byte(s)
	}
	text, _ := v.([]byte)
	return text
}

// withoutLead removes what may precede JSON.
func withoutLead(text []byte) []byte {
	return bytes.TrimLeft(textfile.TrimMark(text), " \t\r\n")
}

// BeginsAsObject reports whether text begins as a JSON object does.
func BeginsAsObject(text []byte) bool { return bytes.HasPrefix(withoutLead(text), []byte("{")) }

// ParseJSON returns valid JSON, which begins at the first byte, as a value for a Record.
func ParseJSON(text []byte) any {
	switch text[0] {
	case '"':
		return string(jsontext.Unquote(text))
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

// descend follows the leading fields of a path in valid JSON. It builds only the value that it
// arrives at, and returns the steps that remain.
func descend(text []byte, steps []any) (_ any, rest []any) {
	for ; len(steps) > 0 && text[0] == '{'; steps = steps[1:] {
		wanted, isField := steps[0].(string)
		var found []byte
		for name, value := range jsontext.Items(text) {
			if isField && string(jsontext.Unquote(name)) == wanted {
				found = value // Of several members with one name, the last counts.
			}
		}
		if found == nil {
			return nil, nil
		}
		text = found
	}
	return ParseJSON(text), steps
}

// withoutJSONNumbers returns a copy that has Connect's numbers, which every converter can write.
func withoutJSONNumbers(v any) any {
	switch v := v.(type) {
	case json.Number:
		return plain(v)
	case []any:
		list := make([]any, len(v))
		for i, e := range v {
			list[i] = withoutJSONNumbers(e)
		}
		return list
	case map[string]any:
		object := make(map[string]any, len(v))
		for name, e := range v {
			object[name] = withoutJSONNumbers(e)
		}
		return object
	}
	return v
}
