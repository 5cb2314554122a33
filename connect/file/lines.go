// SPDX-License-Identifier: Apache-2.0

package file

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// splitter cuts a chunk of a file into lines and multiline records. Lines end with LF, CRLF or CR, as in
// Kafka's FileStreamSourceTask.
type splitter struct {
	raw      string
	charset  charset
	maxBytes int
	start    *regexp.Regexp // of multiline records, or nil

	endsLine   bool // the end of raw ends a line
	endsRecord bool // no more lines will join the last record

	at        int // the bytes consumed
	lf, cr    int // the next of each, if above at
	validUTF8 int // records up to here need no decoding
}

// piece is a record before decoding.
type piece struct {
	raw       string
	continued bool // cut at maxBytes
}

// validate checks all complete lines at once, which is faster than one by one.
func (s *splitter) validate() {
	if end := strings.LastIndexByte(s.raw, '\n') + 1; s.charset.encoding == nil && utf8.ValidString(s.raw[:end]) {
		s.validUTF8 = end
	}
}

// skipLF consumes the second half of a CRLF.
func (s *splitter) skipLF() {
	if strings.HasPrefix(s.raw[s.at:], s.charset.lf) {
		s.at += len(s.charset.lf)
	}
}

func (s *splitter) line() (piece, bool) {
	if s.lf <= s.at {
		s.lf = s.charset.index(s.raw, s.at, s.charset.lf)
	}
	if s.cr <= s.at {
		s.cr = s.charset.index(s.raw, s.at, s.charset.cr)
	}
	from := s.at
	end := min(s.lf, s.cr)
	unit := len(s.charset.lf)
	switch {
	case end-from >= s.maxBytes+unit:
		s.at = s.charset.boundary(s.raw, from+s.maxBytes)
		return piece{s.raw[from:s.at], true}, true
	case end < len(s.raw):
		s.at = end + unit
		if end == s.cr {
			s.skipLF()
		}
	case s.endsLine && from < end:
		s.at = end
	default:
		return piece{}, false
	}
	return piece{raw: s.raw[from:end]}, true
}

// next returns the next complete record.
func (s *splitter) next() (piece, bool) {
	if s.start == nil {
		return s.line()
	}
	begin := *s
	first, ok := s.line()
	if !ok || first.continued {
		return first, ok
	}
	lines := append(make([]string, 0, 8), first.raw)
	for {
		before := *s
		line, ok := s.line()
		if !ok && !s.endsRecord {
			*s = begin
			return piece{}, false
		}
		text, _ := s.charset.decode(line.raw)
		complete := !ok || s.start.MatchString(text)
		if complete || line.continued || s.at-begin.at > s.maxBytes {
			*s = before
			return piece{strings.Join(lines, s.charset.lf), !complete}, true
		}
		lines = append(lines, line.raw)
	}
}
