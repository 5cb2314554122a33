// SPDX-License-Identifier: Apache-2.0

// Package payload reads what the collector is sent: events in JSON, OTLP, and Prometheus remote write. It
// has no side effects, and its memory is bounded whatever the input is.
package payload

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"
)

// MaxDepth is how deep the objects and arrays of an event may be nested.
const MaxDepth = 32

// Member is a member of an event. Its fields point into the body, unless the name has escapes.
type Member struct {
	Name  []byte // without quotes and escapes
	Value []byte // JSON
	Text  []byte // name, colon and value, as they were sent
}

// Events calls visit for each event of a body, which has objects or arrays of objects, one after another.
// The slice is reused. An error names the event by its number.
//
// It does in one pass without allocations what takes encoding/json three.
func Events(body []byte, visit func([]Member) error) error {
	if !utf8.Valid(body) {
		return errors.New("the body is not valid UTF-8")
	}
	s := scanner{text: body, members: make([]Member, 0, 12)}
	number := 1
	event := func() bool {
		s.members = s.members[:0]
		if !s.take('{') {
			s.err = errors.New("expected a JSON object")
		} else if s.object(1) {
			s.err = visit(s.members)
			if s.err == nil {
				number++
				return true
			}
		}
		return false
	}
	for {
		var ok bool
		if s.take('[') {
			ok = s.list(']', event)
		} else {
			ok = event()
		}
		s.skipSpace()
		switch {
		case s.err != nil:
			return fmt.Errorf("event %d: %w", number, s.err)
		case !ok:
			return fmt.Errorf("event %d: invalid JSON at byte %d", number, s.at)
		case s.at == len(body):
			return nil
		}
	}
}

// Unquote returns the content of a valid JSON string, and any other value as it is.
func Unquote(value []byte) []byte {
	switch {
	case value[0] != '"':
		return value
	case bytes.IndexByte(value, '\\') < 0:
		return value[1 : len(value)-1]
	}
	var s string
	_ = json.Unmarshal(value, &s)
	return []byte(s)
}

// scanner checks the syntax of RFC 8259. Its methods return false at the first error.
type scanner struct {
	text    []byte
	at      int
	members []Member // of depth 1
	err     error    // if there is more to say than the position
}

func (s *scanner) peek() byte {
	if s.at < len(s.text) {
		return s.text[s.at]
	}
	return 0
}

func (s *scanner) skipSpace() {
	for c := s.peek(); c <= ' ' && (c == ' ' || c == '\n' || c == '\r' || c == '\t'); c = s.peek() {
		s.at++
	}
}

// next takes c if it is the next byte; take allows spaces before it.
func (s *scanner) next(c byte) bool {
	if s.peek() != c {
		return false
	}
	s.at++
	return true
}

func (s *scanner) take(c byte) bool {
	s.skipSpace()
	return s.next(c)
}

func (s *scanner) list(end byte, item func() bool) bool {
	if s.take(end) {
		return true
	}
	for item() {
		if !s.take(',') {
			return s.next(end)
		}
	}
	return false
}

func (s *scanner) object(depth int) bool {
	return s.list('}', func() bool {
		s.skipSpace()
		start := s.at
		if !s.next('"') || !s.restOfString() {
			return false
		}
		name := s.text[start:s.at]
		if !s.take(':') {
			return false
		}
		s.skipSpace()
		value := s.at
		ok := s.value(depth)
		if ok && depth == 1 {
			s.members = append(s.members, Member{Unquote(name), s.text[value:s.at], s.text[start:s.at]})
		}
		return ok
	})
}

func (s *scanner) value(depth int) bool {
	switch {
	case s.take('"'):
		return s.restOfString()
	case depth == MaxDepth && (s.peek() == '{' || s.peek() == '['):
		s.err = fmt.Errorf("nested more than %d levels deep", MaxDepth)
		return false
	case s.next('{'):
		return s.object(depth + 1)
	case s.next('['):
		return s.list(']', func() bool { return s.value(depth + 1) })
	}
	return s.word("true") || s.word("false") || s.word("null") || s.number()
}

func (s *scanner) word(w string) bool {
	if !bytes.HasPrefix(s.text[s.at:], []byte(w)) {
		return false
	}
	s.at += len(w)
	return true
}

func (s *scanner) number() bool {
	s.next('-')
	if !s.next('0') && !s.digits() || s.next('.') && !s.digits() {
		return false
	}
	if s.next('e') || s.next('E') {
		_ = s.next('+') || s.next('-')
		return s.digits()
	}
	return true
}

func (s *scanner) digits() bool {
	start := s.at
	for s.peek()-'0' <= 9 {
		s.at++
	}
	return s.at > start
}

func (s *scanner) restOfString() bool {
	for {
		text, at := s.text, s.at
		for at < len(text) && text[at] >= ' ' && text[at] != '"' && text[at] != '\\' {
			at++
		}
		s.at = at
		if !s.next('\\') {
			return s.next('"')
		}
		allowed, count := `"\/bfnrt`, 1
		if s.next('u') {
			allowed, count = "0123456789abcdefABCDEF", 4
		}
		for range count {
			if bytes.IndexByte([]byte(allowed), s.peek()) < 0 {
				return false
			}
			s.at++
		}
	}
}
