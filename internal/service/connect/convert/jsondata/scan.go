// SPDX-License-Identifier: Apache-2.0

// Package jsondata reads and writes Connect's values and schemas as Kafka's
// JsonConverter does (connect/json/JsonConverter.java), without a tree in between.
package jsondata

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"gregor/internal/base/textfile"
	"gregor/internal/service/connect/convert/values"
)

// Text returns a JSON document as UTF-8 without a byte-order mark.
func Text(b []byte) (string, error) {
	if len(b) >= 5 && b[0] == 0 && b[1] == 0 {
		return "", errors.New("not JSON: the data begins like that of a schema registry serializer, which needs AvroConverter, ProtobufConverter or JsonSchemaConverter")
	}
	if len(b) >= 2 && (b[0] >= 0xfe || b[0] == 0 || b[1] == 0) {
		var err error
		if b, err = textfile.Decode(b); err != nil {
			return "", fmt.Errorf("not JSON: %w", err)
		}
	}
	if !utf8.Valid(b) {
		return "", errors.New("not JSON: the data is not valid UTF-8")
	}
	return string(bytes.TrimPrefix(b, []byte("\ufeff"))), nil
}

// A scanner reads the syntax of JSON. The strings it returns are parts of text where possible.
type scanner struct {
	text       string
	pos, depth int
}

// peek skips white space and returns the next byte, or 0 at the end.
func (s *scanner) peek() byte {
	for ; s.pos < len(s.text); s.pos++ {
		if c := s.text[s.pos]; c > ' ' || c != ' ' && c != '\n' && c != '\t' && c != '\r' {
			return c
		}
	}
	return 0
}

func (s *scanner) accept(c byte) bool {
	if s.peek() != c {
		return false
	}
	s.pos++
	return true
}

func (s *scanner) word(w string) bool {
	if s.peek() != w[0] || !strings.HasPrefix(s.text[s.pos:], w) {
		return false
	}
	s.pos += len(w)
	return true
}

func (s *scanner) expected(what string) error {
	if s.pos >= len(s.text) {
		return fmt.Errorf("expected %s, found the end of the JSON", what)
	}
	found, _ := utf8.DecodeRuneInString(s.text[s.pos:])
	return fmt.Errorf("expected %s at byte %d of the JSON, found %q", what, s.pos, found)
}

// Differs from Kafka: what follows the value is an error and not dropped.
func (s *scanner) end() error {
	s.peek()
	if s.pos < len(s.text) {
		return s.expected("the end")
	}
	return nil
}

func (s *scanner) sequence(open, closing byte, item func() error) error {
	if !s.accept(open) {
		return s.expected(strconv.QuoteRune(rune(open)))
	}
	s.depth++
	if s.depth > values.MaxDepth {
		return values.ErrTooDeep
	}
	for first := true; !s.accept(closing); first = false {
		if !first && !s.accept(',') {
			return s.expected(fmt.Sprintf("',' or %q", closing))
		}
		if err := item(); err != nil {
			return err
		}
	}
	s.depth--
	return nil
}

func (s *scanner) array(element func() error) error { return s.sequence('[', ']', element) }

func (s *scanner) object(member func(name string) error) error {
	return s.sequence('{', '}', func() error {
		name, err := s.string()
		if err != nil {
			return err
		}
		if !s.accept(':') {
			return s.expected("':'")
		}
		return member(name)
	})
}

func (s *scanner) string() (string, error) {
	if !s.accept('"') {
		return "", s.expected("a string")
	}
	var unescaped []byte
	for {
		rest, n := s.text[s.pos:], 0
		for n < len(rest) && rest[n] >= ' ' && rest[n] != '"' && rest[n] != '\\' {
			n++
		}
		s.pos += n
		if n == len(rest) || rest[n] < ' ' {
			return "", s.expected(`'"'`)
		}
		if rest[n] == '"' {
			s.pos++
			if unescaped == nil {
				return rest[:n], nil
			}
			return string(unescaped) + rest[:n], nil
		}
		r, length := unescape(rest[n:])
		if length == 0 {
			return "", s.expected("a valid escape sequence")
		}
		unescaped = utf8.AppendRune(append(unescaped, rest[:n]...), r)
		s.pos += length
	}
}

// Each character of escaped is written as a backslash and the letter at the same index.
const (
	escaped       = "\"\\/\b\f\n\r\t"
	escapeLetters = `"\/bfnrt`
)

func unescape(text string) (r rune, length int) {
	if r, ok := codeUnit(text); ok {
		low, _ := codeUnit(text[6:])
		if pair := utf16.DecodeRune(r, low); pair != utf8.RuneError {
			return pair, 12
		}
		return r, 6
	}
	if len(text) > 1 {
		if i := strings.IndexByte(escapeLetters, text[1]); i >= 0 {
			return rune(escaped[i]), 2
		}
	}
	return 0, 0
}

func codeUnit(text string) (rune, bool) {
	if len(text) < 6 || text[:2] != `\u` {
		return 0, false
	}
	n, err := strconv.ParseUint(text[2:6], 16, 16)
	return rune(n), err == nil
}

// number allows leading zeros, as Kafka does.
func (s *scanner) number(what string) (text string, integral bool, err error) {
	s.peek()
	start := s.pos
	s.accept('-')
	ok := s.digits()
	whole := s.pos
	if ok && s.either('.', '.') {
		ok = s.digits()
	}
	if ok && s.either('e', 'E') {
		s.either('+', '-')
		ok = s.digits()
	}
	if !ok {
		return "", false, s.expected(what)
	}
	return s.text[start:s.pos], s.pos == whole, nil
}

func (s *scanner) either(a, b byte) bool {
	if s.pos == len(s.text) || s.text[s.pos] != a && s.text[s.pos] != b {
		return false
	}
	s.pos++
	return true
}

func (s *scanner) digits() bool {
	start := s.pos
	for s.pos < len(s.text) && s.text[s.pos]-'0' <= 9 {
		s.pos++
	}
	return s.pos > start
}

func (s *scanner) skip() (err error) {
	switch c := s.peek(); {
	case c == '{':
		return s.object(func(string) error { return s.skip() })
	case c == '[':
		return s.array(s.skip)
	case c == '"':
		_, err = s.string()
	case !s.word("null") && !s.word("true") && !s.word("false"):
		_, _, err = s.number("a value")
	}
	return err
}

// raw returns the text of the next value.
func (s *scanner) raw() (string, error) {
	s.peek()
	start := s.pos
	err := s.skip()
	return s.text[start:s.pos], err
}
