// SPDX-License-Identifier: Apache-2.0

package expr

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A lexer cuts text into tokens. After its first error it is at the end.
type lexer struct {
	text  string
	token string // as written; empty at the end
	start int
	err   error
}

func (l *lexer) fail(format string, args ...any) {
	if l.err == nil {
		l.err = fmt.Errorf("at character %d: %s", utf8.RuneCountInString(l.text[:l.start])+1, fmt.Sprintf(format, args...))
	}
	l.token, l.start = "", len(l.text)
}

func (l *lexer) expected(what string) {
	switch l.token {
	case "":
		l.fail("expected %s, found the end", what)
	case "=":
		l.fail("write == to compare")
	case "“", "”", "‘", "’", "„":
		l.fail(`write a straight quote (") instead of %s`, l.token)
	default:
		l.fail("expected %s, found %.40s", what, l.token)
	}
}

func (l *lexer) accept(token string) bool {
	if l.token != token {
		return false
	}
	l.advance()
	return true
}

func (l *lexer) require(token string) {
	if !l.accept(token) {
		l.expected(token)
	}
}

// advance moves to the next token and returns the one before it.
func (l *lexer) advance() string {
	previous := l.token
	rest := strings.TrimLeftFunc(l.text[l.start+len(l.token):], unicode.IsSpace)
	l.start = len(l.text) - len(rest)
	if n := tokenLength(rest); n <= len(rest) {
		l.token = rest[:n]
	} else {
		l.fail("the quote is not closed")
	}
	return previous
}

func tokenLength(text string) int {
	first, n := utf8.DecodeRuneInString(text)
	switch {
	case isString(text):
		for ; n < len(text) && text[n] != text[0]; n++ {
			if text[n] == '\\' {
				n++
			}
		}
		return n + 1
	case isNumber(text):
		for n < len(text) && continuesNumber(text[n-1], text[n]) {
			n++
		}
	case inName(first):
		return len(text) - len(strings.TrimLeftFunc(text, inName))
	case len(text) > 1 && slices.Contains([]string{"==", "!=", "<=", ">=", "&&", "||", "??"}, text[:2]):
		return 2
	}
	return n
}

func continuesNumber(previous, c byte) bool {
	if c == '-' || c == '+' {
		return previous == 'e' || previous == 'E'
	}
	return strings.IndexByte("0123456789.eE", c) >= 0
}

func inName(r rune) bool {
	return r == '_' || r == '$' || r == '@' || unicode.IsLetter(r) || unicode.IsDigit(r) || unicode.IsMark(r)
}

func isString(token string) bool { return token != "" && (token[0] == '"' || token[0] == '\'') }
func isNumber(token string) bool { return token != "" && token[0]-'0' <= 9 }

func isName(token string) bool {
	return token != "" && !isNumber(token) && strings.TrimLeftFunc(token, inName) == ""
}

// unquote keeps an unknown escape as it is, so that "\d+" needs no second backslash.
func unquote(token string) string {
	var text strings.Builder
	for rest := token[1 : len(token)-1]; rest != ""; {
		r, _, tail, err := strconv.UnquoteChar(rest, token[0])
		if err != nil || strings.HasPrefix(rest, `\b`) {
			r, tail = rune(rest[0]), rest[1:]
		}
		text.WriteRune(r)
		rest = tail
	}
	return text.String()
}
