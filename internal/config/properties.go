// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"gregor/internal/base/textfile"
)

// maxPropertiesBytes is the largest accepted properties file; Kafka's own have a few KiB, and one
// with PEM keys is still far smaller.
const maxPropertiesBytes = 16 << 20

// Assignment is one key = value of a properties file and the line it began on.
type Assignment struct {
	Key, Value string
	Line       int
}

// ParseProperties reads the format of Java's properties files:
//
//	# comment          ! comment
//	key = value        key: value        key value
//	long = first, \
//	       second      a backslash joins the next line, without its indent
//	\u0041 \t \n \r \f \= \: \\          escapes, in keys and values
//
// If a key is repeated, the last value is used. ${…} is not changed; config providers resolve it.
//
// Differs from Kafka: a file that is valid UTF-8 is read as UTF-8, which is
// what editors write, and UTF-16 as such; a byte-order mark is no part of the
// first key. Any other file is read as ISO 8859-1, as Java does.
//
// The package magiconair/properties is not used because it reads each file through a goroutine,
// which it leaves behind if the file is malformed.
func ParseProperties(data []byte) ([]Assignment, error) {
	if len(data) > maxPropertiesBytes {
		return nil, fmt.Errorf("%d bytes are more than a properties file may have (%d)", len(data), maxPropertiesBytes)
	}
	data, err := textfile.Decode(data)
	if err != nil {
		return nil, err
	}
	text := string(data)
	if !utf8.ValidString(text) {
		var b strings.Builder
		for _, c := range data {
			b.WriteRune(rune(c))
		}
		text = b.String()
	}
	var out []Assignment
	for number := 1; text != ""; {
		first := number
		var logical string
		logical, text, number = logicalLine(text, number)
		if logical == "" {
			continue
		}
		a, err := assignment(logical)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", first, err)
		}
		a.Line = first
		out = append(out, a)
	}
	return out, nil
}

const blanks = " \t\f"

// logicalLine removes one line with its continuation lines from the text; it is "" for blank lines
// and comments.
func logicalLine(text string, number int) (logical, rest string, next int) {
	line, rest, next := naturalLine(text, number)
	line = strings.TrimLeft(line, blanks)
	if line == "" || line[0] == '#' || line[0] == '!' {
		return "", rest, next
	}
	if !continues(line) {
		return line, rest, next
	}
	var b strings.Builder
	for continues(line) {
		b.WriteString(line[:len(line)-1])
		line, rest, next = naturalLine(rest, next)
		line = strings.TrimLeft(line, blanks)
	}
	b.WriteString(line)
	return b.String(), rest, next
}

// naturalLine ends at \n, \r or \r\n.
func naturalLine(text string, number int) (line, rest string, next int) {
	end := strings.IndexAny(text, "\r\n")
	if end < 0 {
		return text, "", number + 1
	}
	line, rest = text[:end], text[end+1:]
	if text[end] == '\r' && strings.HasPrefix(rest, "\n") {
		rest = rest[1:]
	}
	return line, rest, number + 1
}

// continues tells whether a line ends in an odd number of backslashes.
func continues(line string) bool {
	return (len(line)-len(strings.TrimRight(line, `\`)))%2 == 1
}

// assignment splits a logical line at the first =, : or blank that is not escaped.
func assignment(line string) (Assignment, error) {
	end := 0
	for end < len(line) && !strings.ContainsRune("=:"+blanks, rune(line[end])) {
		if line[end] == '\\' {
			end++
		}
		end++
	}
	end = min(end, len(line))
	value := strings.TrimLeft(line[end:], blanks)
	if value != "" && (value[0] == '=' || value[0] == ':') {
		value = strings.TrimLeft(value[1:], blanks)
	}
	key, err := unescape(line[:end])
	if err != nil {
		return Assignment{}, err
	}
	value, err = unescape(value)
	return Assignment{Key: key, Value: value}, err
}

func unescape(s string) (string, error) {
	if !strings.Contains(s, `\`) {
		return s, nil
	}
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] != '\\' || i+1 == len(s) {
			if s[i] != '\\' {
				b.WriteByte(s[i])
			}
			continue
		}
		i++
		switch s[i] {
		case 't':
			b.WriteByte('\t')
		case 'n':
			b.WriteByte('\n')
		case 'r':
			b.WriteByte('\r')
		case 'f':
			b.WriteByte('\f')
		case 'u':
			r, ok := unicodeEscape(s[i:])
			if !ok {
				return "", fmt.Errorf(`malformed \uxxxx escape at byte %d of the name or value; write a backslash as \\`, i)
			}
			i += 4
			// Java writes characters above \uffff as two escapes.
			if low, ok := unicodeEscape(strings.TrimPrefix(s[i+1:], `\`)); ok && utf16.IsSurrogate(r) && s[i+1] == '\\' {
				if both := utf16.DecodeRune(r, low); both != utf8.RuneError {
					r, i = both, i+6
				}
			}
			b.WriteRune(r)
		default:
			b.WriteByte(s[i])
		}
	}
	return b.String(), nil
}

// unicodeEscape reads uxxxx, the part of an escape after its backslash.
func unicodeEscape(s string) (r rune, ok bool) {
	if len(s) < 5 || s[0] != 'u' {
		return 0, false
	}
	n, err := strconv.ParseUint(s[1:5], 16, 16)
	return rune(n), err == nil
}

// Last maps each key to its last value.
func Last(assignments []Assignment) map[string]string {
	out := make(map[string]string, len(assignments))
	for _, a := range assignments {
		out[a.Key] = a.Value
	}
	return out
}
