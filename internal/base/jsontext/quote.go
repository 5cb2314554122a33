// SPDX-License-Identifier: Apache-2.0

package jsontext

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"math/bits"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Each character of escaped is written as a backslash and the letter at the same index.
const (
	escaped       = "\"\\/\b\f\n\r\t"
	escapeLetters = `"\/bfnrt`
)

// AppendQuoted appends text as a JSON string, in the form that Jackson, and so Kafka, gives it: it escapes
// only what has to be escaped. Bytes that are not UTF-8 become U+FFFD.
func AppendQuoted[T Text](dst []byte, text T) []byte {
	const hex = "0123456789ABCDEF"
	dst = append(dst, '"')
	for {
		n := plainASCII(text)
		dst = append(dst, text[:n]...)
		text = text[n:]
		if len(text) == 0 {
			return append(dst, '"')
		}
		r, size := decodeRune(text)
		if r >= utf8.RuneSelf {
			dst = utf8.AppendRune(dst, r)
		} else if i := strings.IndexByte(escaped, text[0]); i >= 0 {
			dst = append(dst, '\\', escapeLetters[i])
		} else {
			dst = append(dst, '\\', 'u', '0', '0', hex[r>>4], hex[r&15])
		}
		text = text[size:]
	}
}

// plainASCII returns the number of ASCII bytes at the start of text that need no escape.
func plainASCII[T Text](text T) int {
	n := 0
	for ; n+8 <= len(text); n += 8 {
		word := loadWord(text[n : n+8])
		if other := specialBytes(word) | word&highBits; other != 0 {
			return n + bits.TrailingZeros64(other)/8
		}
	}
	for n < len(text) && text[n] < utf8.RuneSelf && !isSpecial(text[n]) {
		n++
	}
	return n
}

// Unquote returns the content of a valid JSON string, and any other valid value as it is. It allocates only
// if the string has escapes. Half of a surrogate pair becomes U+FFFD.
func Unquote[T Text](value T) T {
	if value[0] != '"' {
		return value
	}
	content := value[1 : len(value)-1]
	if skipUnescaped(value, 1) == len(value)-1 {
		return content
	}
	return unescape(content)
}

// unescape takes the content of a valid string.
func unescape[T Text](content T) T {
	out := make([]byte, 0, len(content))
	for {
		n := skipUnescaped(content, 0)
		out = append(out, content[:n]...)
		r, size := decodeEscape(content[n:])
		if size == 0 {
			return T(out)
		}
		out = utf8.AppendRune(out, r)
		content = content[n+size:]
	}
}

// decodeEscape reads the escape sequence at the start of text. The size is 0 if there is no valid one.
func decodeEscape[T Text](text T) (r rune, size int) {
	if len(text) < 2 || text[0] != '\\' {
		return 0, 0
	}
	if i := strings.IndexByte(escapeLetters, text[1]); i >= 0 {
		return rune(escaped[i]), 2
	}
	high, ok := decodeCodeUnit(text)
	if !ok {
		return 0, 0
	}
	if utf16.IsSurrogate(high) {
		low, _ := decodeCodeUnit(text[codeUnitSize:])
		if pair := utf16.DecodeRune(high, low); pair != utf8.RuneError {
			return pair, 2 * codeUnitSize
		}
	}
	return high, codeUnitSize
}

const codeUnitSize = len(`\u0000`)

func decodeCodeUnit[T Text](text T) (unit rune, ok bool) {
	if len(text) < codeUnitSize || text[0] != '\\' || text[1] != 'u' {
		return 0, false
	}
	for i := 2; i < codeUnitSize; i++ {
		switch c := rune(text[i]); {
		case '0' <= c && c <= '9':
			unit = unit<<4 | (c - '0')
		case 'a' <= c && c <= 'f':
			unit = unit<<4 | (c - 'a' + 10)
		case 'A' <= c && c <= 'F':
			unit = unit<<4 | (c - 'A' + 10)
		default:
			return 0, false
		}
	}
	return unit, true
}

// Marshal is json.Marshal that leaves <, > and & as they are, because the text is not put into HTML.
func Marshal(v any) ([]byte, error) {
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		return nil, err
	}
	return bytes.TrimSuffix(out.Bytes(), []byte("\n")), nil
}

// MarshalVerbatim is Marshal that also leaves U+2028 and U+2029 as they are, so that the strings of a json.RawMessage keep their bytes.
// Stored texts, such as the canonical form of a schema, depend on Marshal's escapes for these two.
func MarshalVerbatim(v any) ([]byte, error) {
	return jsonv2.Marshal(v, json.DefaultOptionsV1(), jsontext.EscapeForHTML(false), jsontext.EscapeForJS(false))
}
