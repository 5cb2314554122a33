// SPDX-License-Identifier: Apache-2.0

package javaregexp

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
)

// Inline flags of Java. Only m reaches regexp2, which means the same by it; the
// others change what is written for characters.
type flags struct {
	i, m, s, x, d, u bool
}

// parser writes the .NET form of an expression while it reads it.
type parser struct {
	in    []rune
	at    int
	out   strings.Builder
	flags flags
	names map[string]int
	// opened counts capturing groups so far; Java numbers named ones with the
	// others, .NET after them, so that all are written without names.
	opened int
	refs   int // the greatest group that is referred to
	groups int // how many there are, once that is known
}

func translate(source string) (expression string, groups map[string]int, err error) {
	p := &parser{in: []rune(source)}
	err = p.all()
	// Only after the first pass is it known which groups are missing.
	if err == nil && p.refs > p.opened {
		p = &parser{in: p.in, groups: p.opened}
		err = p.all()
	}
	return p.out.String(), p.names, err
}

func (p *parser) all() error {
	p.names = map[string]int{}
	if err := p.alternatives(); err != nil {
		return err
	}
	if p.more() {
		return p.wrong("Unmatched closing ')'")
	}
	return nil
}

func (p *parser) wrong(format string, args ...any) error {
	return fmt.Errorf("%s near index %d in %q", fmt.Sprintf(format, args...), p.at, string(p.in))
}

func (p *parser) more() bool { return p.at < len(p.in) }

// peek is the next character, 0 at the end.
func (p *parser) peek() rune {
	if p.more() {
		return p.in[p.at]
	}
	return 0
}

// next goes past a character, which is 0 at the end.
func (p *parser) next() rune {
	c := p.peek()
	p.at = min(p.at+1, len(p.in))
	return c
}

// take goes past a string if it comes next.
func (p *parser) take(s string) bool {
	if !strings.HasPrefix(string(p.in[p.at:min(len(p.in), p.at+len(s))]), s) {
		return false
	}
	p.at += len(s)
	return true
}

// skip goes past blanks and comments where flag x allows them.
func (p *parser) skip() {
	for p.flags.x && p.more() {
		switch c := p.peek(); {
		case strings.ContainsRune(" \t\n\v\f\r", c):
			p.at++
		case c == '#':
			for p.more() && !lineEnds.has(p.peek()) {
				p.at++
			}
		default:
			return
		}
	}
}

// alternatives reads up to a closing parenthesis or the end. Flags that are
// set within last until there.
func (p *parser) alternatives() error {
	outer := p.flags
	defer func() { p.flags = outer }()
	for {
		p.skip()
		switch {
		case !p.more() || p.peek() == ')':
			return nil
		case p.peek() == '|':
			p.at++
			p.out.WriteByte('|')
		default:
			start := p.out.Len()
			// A quantifier after \E belongs to the last character.
			if p.take(`\Q`) {
				for p.more() && !p.take(`\E`) {
					start = p.out.Len()
					p.literal(p.next())
				}
			} else if err := p.atom(); err != nil {
				return err
			}
			if err := p.quantifier(start); err != nil {
				return err
			}
		}
	}
}

// atom reads what a quantifier may follow.
func (p *parser) atom() error {
	switch c := p.next(); c {
	case '(':
		return p.group()
	case '[':
		s, err := p.class()
		if err != nil {
			return err
		}
		p.out.WriteString(s.String())
	case '\\':
		return p.escape()
	case '.':
		switch {
		case p.flags.s:
			p.out.WriteString(everything.String())
		case p.flags.d:
			p.out.WriteString(set{{'\n', '\n'}}.not().String())
		default:
			p.out.WriteString(lineEnds.not().String())
		}
	case '^', '$':
		p.out.WriteRune(c)
	case '*', '+', '?':
		return p.wrong("Dangling meta character '%c'", c)
	case '{':
		return p.wrong("Illegal repetition")
	default:
		p.literal(c)
	}
	return nil
}

// literal writes a character that stands for itself.
func (p *parser) literal(c rune) { p.out.WriteString(p.cases(set{{c, c}}).String()) }

// quantifier reads how often the atom may come that was written from start on.
func (p *parser) quantifier(start int) error {
	p.skip()
	from := p.at
	switch c := p.peek(); c {
	case '*', '+', '?':
		p.at++
	case '{':
		p.at++
		for unicode.IsDigit(p.peek()) || p.peek() == ',' {
			p.at++
		}
		if n := string(p.in[from+1 : p.at]); p.peek() != '}' || n == "" || n[0] == ',' || strings.Count(n, ",") > 1 {
			return p.wrong("Illegal repetition")
		}
		p.at++
	default:
		return nil
	}
	count := string(p.in[from:p.at])
	if p.take("?") {
		count += "?"
	} else if p.take("+") { // possessive: what it took is not given back
		atom := p.out.String()
		p.out.Reset()
		p.out.WriteString(atom[:start] + "(?>" + atom[start:] + count + ")")
		return nil
	}
	p.out.WriteString(count)
	return nil
}

// group reads what follows an opening parenthesis.
func (p *parser) group() error {
	outer := p.flags
	defer func() { p.flags = outer }()
	open := "("
	switch {
	case !p.take("?"):
		p.opened++
	case p.take(":"), p.take("="), p.take("!"), p.take(">"), p.take("<="), p.take("<!"):
		open = "(?" + string(p.in[p.at-1])
		if p.in[p.at-2] == '<' {
			open = "(?<" + string(p.in[p.at-1])
		}
	case p.take("<"):
		name, err := p.name()
		if err != nil {
			return err
		}
		if p.names[name] != 0 {
			return p.wrong("Named capturing group <%s> is already defined", name)
		}
		p.opened++
		p.names[name] = p.opened
	default:
		whole, err := p.inlineFlags()
		if err != nil {
			return err
		}
		if whole { // (?i) holds for the rest of the group around it
			outer = p.flags
			return nil
		}
		open = "(?:"
	}
	p.out.WriteString(open)
	if p.flags.m != outer.m {
		p.out.WriteString(p.multiline())
	}
	if err := p.alternatives(); err != nil {
		return err
	}
	if !p.more() {
		return p.wrong("Unclosed group")
	}
	p.at++
	p.out.WriteByte(')')
	return nil
}

func (p *parser) multiline() string {
	if p.flags.m {
		return "(?m)"
	}
	return "(?-m)"
}

// inlineFlags reads (?ims-x) and (?i: up to its last sign, and reports which.
func (p *parser) inlineFlags() (whole bool, err error) {
	on, was := true, p.flags.m
	known := map[rune]*bool{'i': &p.flags.i, 'm': &p.flags.m, 's': &p.flags.s, 'x': &p.flags.x, 'd': &p.flags.d, 'u': &p.flags.u}
	for {
		switch c := p.next(); {
		case known[c] != nil:
			*known[c] = on
		case c == '-':
			on = false
		case c == ':':
			return false, nil
		case c == ')':
			if p.flags.m != was {
				p.out.WriteString(p.multiline())
			}
			return true, nil
		case c == 'U':
			return false, p.wrong("flag U is not supported")
		default:
			return false, p.wrong("Unknown inline modifier")
		}
	}
}

// name reads up to the > after a group's name.
func (p *parser) name() (string, error) {
	from := p.at
	for c := p.peek(); c < 0x80 && (unicode.IsLetter(c) || (unicode.IsDigit(c) && p.at > from)); c = p.peek() {
		p.at++
	}
	name := string(p.in[from:p.at])
	if name == "" || !p.take(">") {
		return "", p.wrong("capturing group name does not start with a Latin letter or lacks its '>'")
	}
	return name, nil
}

// escape reads what follows a backslash outside of a class.
func (p *parser) escape() error {
	c := p.peek()
	switch {
	case strings.ContainsRune("bBAGzZ", c) && p.more():
		p.at++
		if c == 'b' && p.peek() == '{' {
			return p.wrong("\\b{ is not supported")
		}
		p.out.WriteString(`\` + string(c))
	case c == 'R':
		p.at++
		p.out.WriteString(`(?:\r\n|` + lineEnds.String() + `)`)
	case c == 'X':
		p.at++
		p.out.WriteString(`(?>\r\n|\P{M}\p{M}*|\p{M}+)`)
	case c == 'k':
		p.at++
		if !p.take("<") {
			return p.wrong("\\k is not followed by '<' for named capturing group")
		}
		name, err := p.name()
		if err != nil {
			return err
		}
		if p.names[name] == 0 {
			return p.wrong("named capturing group <%s> does not exist", name)
		}
		p.reference(p.names[name])
	case c >= '1' && c <= '9':
		// More digits belong to the number only while there are so many groups.
		n := 0
		for d := p.peek(); d >= '0' && d <= '9' && (n == 0 || n*10+int(d-'0') <= p.opened); d = p.peek() {
			n = n*10 + int(d-'0')
			p.at++
		}
		p.reference(n)
	default:
		s, err := p.classEscape()
		if err != nil {
			return err
		}
		p.out.WriteString(s.String())
	}
	return nil
}

func (p *parser) reference(n int) {
	p.refs = max(p.refs, n)
	if p.groups > 0 && n > p.groups {
		// A reference to a group that is not there matches nothing.
		p.out.WriteString("(?!)")
		return
	}
	flag := ""
	if p.flags.i {
		flag = "i"
	}
	p.out.WriteString("(?" + flag + `:\` + strconv.Itoa(n) + ")")
}
