// SPDX-License-Identifier: Apache-2.0

// Package avroname makes the names of schemas and fields valid in Avro, in the ways that Debezium offers.
package avroname

import (
	"fmt"
	"strings"
	"unicode/utf16"

	"gregor/connect"
)

// Mode says how names are adjusted. The zero value keeps them.
type Mode string

// The modes.
const (
	None       Mode = "none"
	Underscore Mode = "avro"
	Unicode    Mode = "avro_unicode"
)

// Setting defines a property whose value is a Mode. what names the things that it renames.
func Setting(name, what string) connect.Setting {
	return connect.Setting{
		Name: name, Default: string(None), OneOf: []string{string(None), string(Underscore), string(Unicode)},
		Doc: "What replaces a character that Avro forbids in the names of " + what + ": nothing, an underscore, or its code as in _u002d.",
	}
}

// Schema adjusts the name of a schema, which may contain dots.
func (m Mode) Schema(name string) string { return m.adjust(name, true) }

// Field adjusts the name of a field.
func (m Mode) Field(name string) string { return m.adjust(name, false) }

func (m Mode) adjust(name string, allowDots bool) string {
	if m != Underscore && m != Unicode {
		return name
	}
	var out strings.Builder
	for i, c := range utf16.Encode([]rune(name)) {
		isLetter := ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z')
		isDigit := '0' <= c && c <= '9'
		switch {
		case isLetter, i > 0 && (isDigit || (c == '.' && allowDots)):
			out.WriteRune(rune(c))
		case m == Unicode && c <= 0xff:
			fmt.Fprintf(&out, "_u00%x", c)
		case m == Unicode:
			fmt.Fprintf(&out, "_u%x", c)
		case isDigit:
			fmt.Fprintf(&out, "_%c", c)
		default:
			out.WriteByte('_')
		}
	}
	return out.String()
}
