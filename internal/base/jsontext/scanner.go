// SPDX-License-Identifier: Apache-2.0

// Package jsontext scans and quotes JSON (RFC 8259) without building a tree.
//
// It is for the paths that handle every record. There the standard package of the same name is too slow, as
// BenchmarkBesideTheStandardPackage shows, and its decoder can neither read a string without a copy nor go back.
// Nothing here checks that a text is UTF-8: callers do that once, with utf8.Valid.
package jsontext

import (
	"fmt"
	"strconv"
	"unicode/utf8"
)

// Text is JSON in either of Go's forms, so that no caller has to copy its input.
type Text interface{ string | []byte }

// DefaultMaxDepth is the limit of encoding/json.
const DefaultMaxDepth = 10_000

// DepthError refuses objects and arrays that are nested more deeply than its value.
type DepthError int

func (e DepthError) Error() string { return fmt.Sprintf("nested more than %d levels deep", int(e)) }

// SyntaxError says where a text stops being the JSON that its reader expects.
type SyntaxError struct {
	Expected string
	Offset   int
	Found    rune // It is endOfText if the text ends at Offset.
}

const endOfText = -1

func (e *SyntaxError) Error() string {
	if e.Found == endOfText {
		return fmt.Sprintf("expected %s, found the end of the JSON", e.Expected)
	}
	return fmt.Sprintf("expected %s at byte %d of the JSON, found %q", e.Expected, e.Offset, e.Found)
}

// Scanner reads values in the order of the text. Each method skips the white space before what it reads,
// and returns parts of Text where it can.
//
// Pos never exceeds the length of Text. After an error the scanner must not be used further, but a copy
// of it is a bookmark: assigning the copy back allows reading the same value in another way.
type Scanner[T Text] struct {
	Text T
	Pos  int
	// Depth is the number of objects and arrays that are open at Pos.
	Depth int
	// MaxDepth limits Depth, and with it the stack. Zero stands for DefaultMaxDepth.
	MaxDepth int
	// LeadingZeros allows numbers such as 007, which Kafka's JsonConverter reads.
	LeadingZeros bool
}

// Peek skips white space and returns the next byte, or 0 at the end.
func (s *Scanner[T]) Peek() byte {
	text := s.Text
	for i := s.Pos; i < len(text); i++ {
		if c := text[i]; c > ' ' || !isSpace(c) {
			s.Pos = i
			return c
		}
	}
	s.Pos = len(text)
	return 0
}

// Accept reads c if it is the next byte.
func (s *Scanner[T]) Accept(c byte) bool {
	if s.Peek() != c {
		return false
	}
	s.Pos++
	return true
}

// Word reads word, such as null, if the text continues with it.
func (s *Scanner[T]) Word(word string) bool {
	if s.Peek() != word[0] || !hasWord(s.Text, s.Pos, word) {
		return false
	}
	s.Pos += len(word)
	return true
}

// AtEnd reports whether only white space is left.
func (s *Scanner[T]) AtEnd() bool {
	s.Peek()
	return s.Pos == len(s.Text)
}

// End returns an error unless only white space is left.
func (s *Scanner[T]) End() error {
	if !s.AtEnd() {
		return s.Expected("the end")
	}
	return nil
}

// Expected returns the error that what is missing at Pos.
func (s *Scanner[T]) Expected(what string) error {
	found := rune(endOfText)
	if s.Pos < len(s.Text) {
		found, _ = decodeRune(s.Text[s.Pos:])
	}
	return &SyntaxError{Expected: what, Offset: s.Pos, Found: found}
}

// Array reads an array. It calls element to read each element.
func (s *Scanner[T]) Array(element func() error) error { return s.sequence('[', ']', element) }

// Object reads an object. It calls member to read the value of each member.
func (s *Scanner[T]) Object(member func(name T) error) error {
	return s.Members(func() error {
		name, err := s.Name()
		if err != nil {
			return err
		}
		return member(name)
	})
}

// Members is Object for callers that need to know where a member begins: member reads the Name too.
func (s *Scanner[T]) Members(member func() error) error { return s.sequence('{', '}', member) }

func (s *Scanner[T]) sequence(opening, closing byte, item func() error) error {
	if !s.Accept(opening) {
		return s.Expected(strconv.QuoteRune(rune(opening)))
	}
	s.Depth++
	if s.Depth > s.maxDepth() {
		return DepthError(s.maxDepth())
	}
	for more := s.Peek() != closing; more; more = s.Accept(',') {
		if err := item(); err != nil {
			return err
		}
	}
	if !s.Accept(closing) {
		return s.Expected(commaOr(closing))
	}
	s.Depth--
	return nil
}

func commaOr(closing byte) string {
	if closing == '}' {
		return "',' or '}'"
	}
	return "',' or ']'"
}

func (s *Scanner[T]) maxDepth() int {
	if s.MaxDepth == 0 {
		return DefaultMaxDepth
	}
	return s.MaxDepth
}

// Name reads the name of a member and the colon after it.
func (s *Scanner[T]) Name() (T, error) {
	name, err := s.ReadString()
	if err != nil {
		return name, err
	}
	if !s.Accept(':') {
		return name, s.Expected("':'")
	}
	return name, nil
}

// ReadString reads a string and returns its content. It allocates only if the string has escapes.
func (s *Scanner[T]) ReadString() (content T, err error) {
	if s.Peek() != '"' {
		return content, s.Expected("a string")
	}
	start := s.Pos + 1
	plainEnd := skipUnescaped(s.Text, start)
	if at(s.Text, plainEnd) == '"' {
		s.Pos = plainEnd + 1
		return s.Text[start:plainEnd], nil
	}
	end, missing := skipRestOfString(s.Text, plainEnd)
	s.Pos = end
	if missing != nothing {
		return content, s.fail(missing)
	}
	return unescape(s.Text[start : end-1]), nil
}

// Number reads a number. It is integral if it has neither a fraction nor an exponent. The error says that
// what was expected.
func (s *Scanner[T]) Number(what string) (text T, integral bool, err error) {
	s.Peek()
	start := s.Pos
	end, integral, ok := skipNumber(s.Text, start, s.LeadingZeros)
	s.Pos = end
	if !ok {
		return text, false, s.Expected(what)
	}
	return s.Text[start:end], integral, nil
}

// Skip checks the next value and passes over it.
func (s *Scanner[T]) Skip() error {
	_, err := s.Raw()
	return err
}

// Raw checks the next value and returns its text.
func (s *Scanner[T]) Raw() (text T, err error) {
	s.Peek()
	start := s.Pos
	end, missing := skipValue(s.Text, start, s.maxDepth()-s.Depth, s.LeadingZeros)
	s.Pos = end
	if missing != nothing {
		return text, s.fail(missing)
	}
	return s.Text[start:end], nil
}

func (s *Scanner[T]) fail(missing expectation) error {
	if missing == lessDepth {
		return DepthError(s.maxDepth())
	}
	return s.Expected(expectationNames[missing])
}

// decodeRune is utf8.DecodeRune for both forms of text. The conversion is short enough to stay on the stack.
func decodeRune[T Text](text T) (r rune, size int) {
	return utf8.DecodeRuneInString(string(text[:min(len(text), utf8.UTFMax)]))
}
