// SPDX-License-Identifier: Apache-2.0

package jsontext

import (
	"bytes"
	"encoding/json"
)

// Compact returns a copy of text without the white space between its tokens. The result and the error are those of json.Compact.
func Compact(text []byte) ([]byte, error) {
	if !Valid(text) {
		return nil, json.Compact(new(bytes.Buffer), text)
	}

	out := make([]byte, 0, len(text))
	copied := 0
	for i := 0; i < len(text); {
		switch c := text[i]; {
		case c == '"':
			i, _ = skipRestOfString(text, i+1)
		case c <= ' ': // Outside of its strings, valid JSON has no other such bytes than white space.
			out = append(out, text[copied:i]...)
			i = skipSpace(text, i)
			copied = i
		default:
			i++
		}
	}
	return append(out, text[copied:]...), nil
}
