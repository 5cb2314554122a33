// SPDX-License-Identifier: Apache-2.0

// Package javaregexp matches Java's regular expressions (those of
// java.util.regex.Pattern), which Kafka's tools take for topics. Go's own have
// no look-around, no back references and no possessive quantifiers, and no Go
// library reads Java's syntax: each gives some of its escapes and classes
// another meaning, and would select other topics without an error.
//
// An expression is translated once into the syntax of regexp2, which has all
// of these in the .NET form: parse.go reads the structure, class.go what stands
// between square brackets.
//
// Not known are \N{name}, \b{g} and Unicode blocks (\p{InGreek}).
package javaregexp

import (
	"fmt"
	"time"

	"github.com/dlclark/regexp2"
)

// matchTimeout is how long one match may take: nested repetitions can need more
// time than anybody has.
const matchTimeout = time.Second

// Pattern is a compiled expression. It may be used by several goroutines.
type Pattern struct {
	source      string
	whole, part *regexp2.Regexp
	names       map[string]int // of capturing groups, with their numbers
}

// Compile reads an expression; the error says what is wrong and where.
func Compile(source string) (*Pattern, error) {
	translated, names, err := translate(source)
	if err != nil {
		return nil, err
	}
	p := &Pattern{source: source, names: names}
	for _, c := range []struct {
		to   **regexp2.Regexp
		text string
	}{{&p.whole, `\A(?:` + translated + `)\z`}, {&p.part, translated}} {
		if *c.to, err = regexp2.Compile(c.text, regexp2.None); err != nil {
			return nil, fmt.Errorf("%q: %w", source, err)
		}
		(*c.to).MatchTimeout = matchTimeout
	}
	return p, nil
}

// MustCompile is Compile for an expression that is known to be right.
func MustCompile(source string) *Pattern {
	p, err := Compile(source)
	if err != nil {
		panic(err)
	}
	return p
}

// String is the expression as it was written.
func (p *Pattern) String() string { return p.source }

// Match reports whether the expression matches all of s, as String.matches.
func (p *Pattern) Match(s string) (bool, error) {
	ok, err := p.whole.MatchString(s)
	if err != nil {
		return false, p.slow(s)
	}
	return ok, nil
}

// Split cuts s at every match, as Pattern.split: empty strings at the end are
// dropped, and so is one at the beginning that a match without length leaves.
func (p *Pattern) Split(s string) ([]string, error) {
	var parts []string
	text, from := []rune(s), 0
	m, err := p.part.FindRunesMatch(text)
	for ; m != nil && err == nil; m, err = p.part.FindNextMatch(m) {
		if m.Index+m.Length > 0 {
			parts, from = append(parts, string(text[from:m.Index])), m.Index+m.Length
		}
	}
	if err != nil {
		return nil, p.slow(s)
	}
	if from == 0 {
		return []string{s}, nil
	}
	parts = append(parts, string(text[from:]))
	for len(parts) > 0 && parts[len(parts)-1] == "" {
		parts = parts[:len(parts)-1]
	}
	return parts, nil
}

func (p *Pattern) slow(s string) error {
	return fmt.Errorf("the regular expression %q takes more than %s to match %.100q: simplify repetitions within repetitions", p.source, matchTimeout, s)
}
