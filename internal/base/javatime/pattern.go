// SPDX-License-Identifier: Apache-2.0

// Package javatime formats and parses times by the patterns of Java's
// SimpleDateFormat and of Joda-Time, in US English and the Gregorian calendar.
//
// It does not use the layouts of package time, or a library that translates a
// pattern into one. A layout cannot quote text, so a literal 1 or Jan would become
// a field, and it does not ignore the text after a time.
package javatime

import (
	"fmt"
	"slices"
	"strings"
)

// Pattern is a compiled pattern. It may be used by several goroutines.
type Pattern struct {
	source string
	parts  []part
}

// A part is a run of one pattern letter, or literal text.
type part struct {
	letter  byte // 0 for a literal
	count   int
	literal string

	followsPoint bool // The part before is a point or a comma.
	lacksHalfDay bool // The pattern has no AM or PM.
	countsMillis bool // S is a number of milliseconds, however many digits it has.
}

// Fields that only Joda has get letters that SimpleDateFormat does not use.
const (
	isoWeekYear = 'x'
	isoWeek     = 'v'
	century     = 'C'
	fraction    = 'f'
	jodaZone    = 'O'
)

const javaLetters = "GyYMLwWDdFEuaHkKhmsSzZX"

// Compile reads a pattern of java.text.SimpleDateFormat.
func Compile(pattern string) (*Pattern, error) {
	return compile(pattern, javaLetters, javaLetters, isLetter)
}

// CompileLenient is Compile, except that a letter without a meaning is literal text.
func CompileLenient(pattern string) (*Pattern, error) {
	return compile(pattern, javaLetters, javaLetters, func(c byte) bool { return strings.IndexByte(javaLetters, c) >= 0 })
}

// CompileJoda reads a pattern of Joda-Time, in which Y is the plain year, weeks
// are those of ISO 8601 and S is a fraction of a second.
func CompileJoda(pattern string) (*Pattern, error) {
	return compile(pattern, "GCYxweEyDMdaKhHkmsSzZ", "GCyxvuEyDMdaKhHkmsfzO", isLetter)
}

// compile gives each of the letters the meaning at the same index. A character that is not reserved is literal text.
func compile(pattern, letters, meanings string, isReserved func(byte) bool) (*Pattern, error) {
	p := &Pattern{source: pattern}
	quoted := false
	for rest := pattern; rest != ""; {
		c, n := rest[0], 1
		switch {
		case strings.HasPrefix(rest, "''"):
			p.parts, n = append(p.parts, part{literal: "'"}), 2
		case c == '\'':
			quoted = !quoted
		case quoted || !isReserved(c):
			p.parts = append(p.parts, part{literal: rest[:1]})
		default:
			n = len(rest) - len(strings.TrimLeft(rest, rest[:1]))
			i := strings.IndexByte(letters, c)
			if i < 0 || (c == 'X' && n > 3) {
				return nil, fmt.Errorf("%s has no meaning in the date pattern %q; put literal text in single quotes", rest[:n], pattern)
			}
			p.parts = append(p.parts, part{letter: meanings[i], count: n})
		}
		rest = rest[n:]
	}
	if quoted {
		return nil, fmt.Errorf("a quote is not closed in the date pattern %q", pattern)
	}

	lacksHalfDay := !slices.ContainsFunc(p.parts, func(p part) bool { return p.letter == 'a' })
	for i := range p.parts {
		p.parts[i].lacksHalfDay = lacksHalfDay
		p.parts[i].followsPoint = i > 0 && (p.parts[i-1].literal == "." || p.parts[i-1].literal == ",")
	}
	return p, nil
}

// WithJavaNumbers returns a copy that reads and writes numbers as SimpleDateFormat does, even where that gives another time:
// S always counts milliseconds, and 12 in hh is midnight unless the text has a PM.
func (p *Pattern) WithJavaNumbers() *Pattern {
	parts := slices.Clone(p.parts)
	for i := range parts {
		parts[i].countsMillis, parts[i].lacksHalfDay = true, false
	}
	return &Pattern{source: p.source, parts: parts}
}

func isLetter(c byte) bool { return 'a' <= c|0x20 && c|0x20 <= 'z' }

func (p part) numeric() bool {
	switch p.letter {
	case 0, 'G', 'E', 'a', 'z', 'Z', 'X', jodaZone:
		return false
	case 'M', 'L':
		return p.count < 3
	}
	return true
}

func (p part) shortYear() bool {
	return p.count == 2 && (p.letter == 'y' || p.letter == 'Y' || p.letter == isoWeekYear)
}
