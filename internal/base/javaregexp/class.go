// SPDX-License-Identifier: Apache-2.0

package javaregexp

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// set is a set of characters: sorted ranges that do not overlap. Java's
// classes can be joined, intersected and nested, which .NET's cannot, so they
// are worked out here.
type set [][2]rune

func (s set) has(c rune) bool {
	return slices.ContainsFunc(s, func(r [2]rune) bool { return r[0] <= c && c <= r[1] })
}

func (s set) or(more set) set {
	all := slices.Concat(s, more)
	slices.SortFunc(all, func(a, b [2]rune) int { return int(a[0] - b[0]) })
	var out set
	for _, r := range all {
		if n := len(out); n > 0 && r[0] <= out[n-1][1]+1 {
			out[n-1][1] = max(out[n-1][1], r[1])
		} else {
			out = append(out, r)
		}
	}
	return out
}

func (s set) not() set {
	var out set
	next := rune(0)
	for _, r := range s {
		if r[0] > next {
			out = append(out, [2]rune{next, r[0] - 1})
		}
		next = r[1] + 1
	}
	if next <= unicode.MaxRune {
		out = append(out, [2]rune{next, unicode.MaxRune})
	}
	return out
}

func (s set) and(other set) set { return s.not().or(other.not()).not() }

// String is the set in the syntax of regexp2.
func (s set) String() string {
	char := func(c rune) string {
		switch {
		case (c < 0x80 && (unicode.IsLetter(c) || unicode.IsDigit(c))) || c > 0xFFFF:
			return string(c)
		default:
			return fmt.Sprintf(`\u%04x`, c)
		}
	}
	if len(s) == 0 {
		return `(?!)`
	}
	if len(s) == 1 && s[0][0] == s[0][1] {
		return char(s[0][0])
	}
	var b strings.Builder
	b.WriteByte('[')
	for _, r := range s {
		b.WriteString(char(r[0]))
		if r[1] > r[0] {
			b.WriteString("-" + char(r[1]))
		}
	}
	b.WriteByte(']')
	return b.String()
}

// chars is a set from pairs of first and last characters.
func chars(pairs string) set {
	var s set
	for r := []rune(pairs); len(r) > 0; r = r[2:] {
		s = s.or(set{{r[0], r[1]}})
	}
	return s
}

var (
	everything = set{{0, unicode.MaxRune}}
	lineEnds   = chars("\n\n\r\r\u0085\u0085\u2028\u2029")

	// Java's shorthands are those of ASCII.
	shorthands = map[rune]set{
		'd': chars("09"), 'w': chars("azAZ09__"), 's': chars("\t\r  "),
		'h': chars("\t\t  \u00a0\u00a0\u1680\u1680\u180e\u180e\u2000\u200a\u202f\u202f\u205f\u205f\u3000\u3000"),
		'v': chars("\n\r\u0085\u0085\u2028\u2029"),
	}
	controls = map[rune]rune{'t': '\t', 'n': '\n', 'r': '\r', 'f': '\f', 'a': 7, 'e': 27}
	posix    = map[string]set{
		"Lower": chars("az"), "Upper": chars("AZ"), "ASCII": chars("\x00\x7f"), "Alpha": chars("azAZ"), "Digit": chars("09"),
		"Alnum": chars("azAZ09"), "Punct": chars("!/:@[`{~"), "Graph": chars("!~"), "Print": chars(" ~"), "Blank": chars("\t\t  "),
		"Cntrl": chars("\x00\x1f\x7f\x7f"), "XDigit": chars("09afAF"), "Space": chars("\t\r  "),
	}
	binary = map[string][]*unicode.RangeTable{
		"ALPHABETIC": {unicode.L, unicode.Nl, unicode.Other_Alphabetic}, "IDEOGRAPHIC": {unicode.Ideographic}, "LETTER": {unicode.L},
		"LOWERCASE": {unicode.Ll, unicode.Other_Lowercase}, "UPPERCASE": {unicode.Lu, unicode.Other_Uppercase}, "TITLECASE": {unicode.Lt},
		"PUNCTUATION": {unicode.P}, "CONTROL": {unicode.Cc}, "WHITE_SPACE": {unicode.White_Space}, "DIGIT": {unicode.Nd}, "HEX_DIGIT": {unicode.Hex_Digit},
	}
)

// table is a set of the Unicode database.
func table(tables ...*unicode.RangeTable) set {
	var s set
	add := func(first, last, stride rune) {
		if stride == 1 {
			s = append(s, [2]rune{first, last})
			return
		}
		for c := first; c <= last; c += stride {
			s = append(s, [2]rune{c, c})
		}
	}
	for _, t := range tables {
		for _, r := range t.R16 {
			add(rune(r.Lo), rune(r.Hi), rune(r.Stride))
		}
		for _, r := range t.R32 {
			add(rune(r.Lo), rune(r.Hi), rune(r.Stride))
		}
	}
	return s.or(nil)
}

// cases adds the other case of letters where flag i asks for it: of ASCII
// letters only, unless flag u is there as well.
func (p *parser) cases(s set) set {
	if !p.flags.i {
		return s
	}
	limit := rune(0x7f)
	if p.flags.u {
		limit = unicode.MaxRune
	}
	var others set
	for _, r := range s {
		for c := r[0]; c <= min(r[1], limit); c++ {
			for f := unicode.SimpleFold(c); f != c; f = unicode.SimpleFold(f) {
				if f <= limit {
					others = append(others, [2]rune{f, f})
				}
			}
		}
	}
	return s.or(others)
}

// class reads what follows an opening bracket, up to the closing one.
func (p *parser) class() (set, error) {
	negated := p.take("^")
	all := everything
	var part set
	begun := false
	for {
		p.skip()
		if !p.more() {
			return nil, p.wrong("Unclosed character class")
		}
		switch {
		case p.peek() == ']' && begun:
			p.at++
			all = all.and(part)
			if negated {
				all = all.not()
			}
			return all, nil
		case p.take("&&"):
			if begun {
				all, part = all.and(part), nil
			}
			if p.peek() == ']' {
				return nil, p.wrong("Bad class syntax")
			}
		case p.take("["):
			inner, err := p.class()
			if err != nil {
				return nil, err
			}
			part = part.or(inner)
		case p.take(`\Q`):
			for p.more() && !p.take(`\E`) {
				c := p.next()
				part = part.or(p.cases(set{{c, c}}))
			}
		default:
			s, err := p.span()
			if err != nil {
				return nil, err
			}
			part = part.or(s)
		}
		begun = true
	}
}

// span reads a character, a range of them or an escape within a class.
func (p *parser) span() (set, error) {
	one := func() (set, error) {
		if p.take(`\`) {
			return p.classEscape()
		}
		c := p.next()
		return set{{c, c}}, nil
	}
	first, err := one()
	single := func(s set) bool { return len(s) == 1 && s[0][0] == s[0][1] }
	if err != nil || !single(first) || p.peek() != '-' || p.at+1 >= len(p.in) || strings.ContainsRune("][", p.in[p.at+1]) {
		return p.cases(first), err
	}
	p.at++
	last, err := one()
	if err != nil {
		return nil, err
	}
	if !single(last) || last[0][0] < first[0][0] {
		return nil, p.wrong("Illegal character range")
	}
	return p.cases(set{{first[0][0], last[0][0]}}), nil
}

// classEscape reads what follows a backslash and stands for characters.
func (p *parser) classEscape() (set, error) {
	if !p.more() {
		return nil, p.wrong("Unexpected internal error")
	}
	c := p.next()
	if s, ok := shorthands[c]; ok {
		return s, nil
	}
	if s, ok := shorthands[unicode.ToLower(c)]; ok {
		return s.not(), nil
	}
	if ctl, ok := controls[c]; ok {
		return set{{ctl, ctl}}, nil
	}
	switch c {
	case 'p', 'P':
		s, err := p.property()
		if c == 'P' {
			s = s.not()
		}
		return s, err
	case 'x':
		if p.take("{") {
			from := p.at
			for p.more() && p.peek() != '}' {
				p.at++
			}
			p.at++
			return p.number(string(p.in[from:min(p.at-1, len(p.in))]), 16)
		}
		return p.digits(2, 16)
	case 'u':
		return p.digits(4, 16)
	case '0':
		from := p.at
		for n := 0; p.peek() >= '0' && p.peek() <= '7' && (n < 2 || (n == 2 && p.in[from] <= '3')); n++ {
			p.at++
		}
		return p.number(string(p.in[from:p.at]), 8)
	case 'c':
		c := p.next()
		return set{{c ^ 64, c ^ 64}}, nil
	}
	if c < 0x80 && (unicode.IsLetter(c) || unicode.IsDigit(c)) {
		return nil, p.wrong("Illegal/unsupported escape sequence")
	}
	return p.cases(set{{c, c}}), nil
}

func (p *parser) digits(n, base int) (set, error) {
	from := p.at
	p.at = min(p.at+n, len(p.in))
	if p.at-from < n {
		return nil, p.wrong("Illegal escape sequence")
	}
	return p.number(string(p.in[from:p.at]), base)
}

func (p *parser) number(s string, base int) (set, error) {
	n, err := strconv.ParseUint(s, base, 32)
	if err != nil || n > unicode.MaxRune {
		return nil, p.wrong("Illegal escape sequence")
	}
	return set{{rune(n), rune(n)}}, nil
}

// property reads the name after \p: one letter, or more in braces.
func (p *parser) property() (set, error) {
	name := string(p.next())
	if name == "{" {
		from := p.at
		for p.more() && p.peek() != '}' {
			p.at++
		}
		if !p.more() {
			return nil, p.wrong("Unclosed character family")
		}
		name = string(p.in[from:p.at])
		p.at++
	}
	if s, ok := posix[name]; ok {
		return s, nil
	}
	if _, value, ok := strings.Cut(name, "="); ok {
		name = value
	}
	name = strings.TrimPrefix(strings.TrimPrefix(name, "Is"), "java")
	if t, ok := unicode.Categories[name]; ok {
		return table(t), nil
	}
	if t, ok := binary[strings.ToUpper(name)]; ok {
		return table(t...), nil
	}
	for script, t := range unicode.Scripts {
		if strings.EqualFold(script, name) {
			return table(t), nil
		}
	}
	return nil, p.wrong("Unknown character property {%s}", name)
}
