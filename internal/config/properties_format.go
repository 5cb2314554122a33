// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf16"
)

// FormatProperties returns a properties file in ASCII, from which Java and ParseProperties read the same
// values. They must be UTF-8.
func FormatProperties(values map[string]string) []byte {
	var out []byte
	for _, name := range slices.Sorted(maps.Keys(values)) {
		out = append(appendEscaped(out, name, `\ =:#!`), '=')
		out = append(appendEscaped(out, values[name], `\`), '\n')
	}
	return out
}

func appendEscaped(out []byte, s, special string) []byte {
	for i, c := range utf16.Encode([]rune(s)) {
		switch {
		case c == '\n':
			out = append(out, `\n`...)
		case c < ' ' || c > '~':
			out = fmt.Appendf(out, `\u%04x`, c)
		case strings.ContainsRune(special, rune(c)) || (c == ' ' && i == 0):
			out = append(out, '\\', byte(c))
		default:
			out = append(out, byte(c))
		}
	}
	return out
}
