// SPDX-License-Identifier: Apache-2.0

package javaregexp

import (
	"fmt"
	"slices"
	"strings"
)

// Groups is the number of capturing groups, as Matcher.groupCount.
func (p *Pattern) Groups() int { return len(p.part.GetGroupNumbers()) - 1 }

// ReplaceAll replaces every match, as String.replaceAll: $1 and ${name} in the replacement stand for
// groups, and a backslash before a character for that character.
func (p *Pattern) ReplaceAll(s, replacement string) (string, error) {
	return p.replace(s, replacement, true)
}

// ReplaceFirst replaces the first match, as String.replaceFirst.
func (p *Pattern) ReplaceFirst(s, replacement string) (string, error) {
	return p.replace(s, replacement, false)
}

func (p *Pattern) replace(s, replacement string, all bool) (string, error) {
	var out strings.Builder
	text, from := []rune(s), 0
	m, err := p.part.FindRunesMatch(text)
	for ; m != nil && err == nil; m, err = p.part.FindNextMatch(m) {
		out.WriteString(string(text[from:m.Index]))
		group := func(n int) string { return m.GroupByNumber(n).String() }
		if err := p.expand(&out, []rune(replacement), group); err != nil {
			return "", err
		}
		from = m.Index + m.Length
		if !all {
			break
		}
	}
	if err != nil {
		return "", p.slow(s)
	}
	out.WriteString(string(text[from:]))
	return out.String(), nil
}

// expand writes the replacement of one match.
func (p *Pattern) expand(out *strings.Builder, replacement []rune, group func(n int) string) error {
	wrong := func(format string, args ...any) error {
		return fmt.Errorf("%s in the replacement %q", fmt.Sprintf(format, args...), string(replacement))
	}
	for at := 0; at < len(replacement); at++ {
		c := replacement[at]
		if c != '$' && c != '\\' {
			out.WriteRune(c)
			continue
		}
		at++
		if at == len(replacement) {
			return wrong("nothing follows the last %c", c)
		}
		next := replacement[at]
		switch {
		case c == '\\':
			out.WriteRune(next)
		case next == '{':
			length := slices.Index(replacement[at:], '}')
			if length < 0 {
				return wrong("a group's name lacks its }")
			}
			name := string(replacement[at+1 : at+length])
			if p.names[name] == 0 {
				return wrong("no group has the name %q", name)
			}
			out.WriteString(group(p.names[name]))
			at += length
		case next >= '0' && next <= '9':
			n := int(next - '0')
			if n > p.Groups() {
				return wrong("no group has the number %d", n)
			}
			// Further digits belong to the number while there are so many groups.
			for at+1 < len(replacement) && replacement[at+1] >= '0' && replacement[at+1] <= '9' {
				more := n*10 + int(replacement[at+1]-'0')
				if more > p.Groups() {
					break
				}
				n, at = more, at+1
			}
			out.WriteString(group(n))
		default:
			return wrong("a group's number must follow $")
		}
	}
	return nil
}
