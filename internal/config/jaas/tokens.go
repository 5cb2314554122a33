// SPDX-License-Identifier: Apache-2.0

package jaas

import "strings"

type kind int8

const (
	end kind = iota
	// word is a name or a quoted text.
	word
	// other is a single character, or a number.
	other
	// unclosed is a quoted text without its end.
	unclosed
)

type token struct {
	kind kind
	text string
}

// tokens splits a text as Java's StreamTokenizer does with the settings of Kafka's JaasConfig.
type tokens struct {
	text  []rune
	at    int
	start int // of the last token
}

func (t *tokens) peek(ahead int) rune {
	if i := t.at + ahead; i < len(t.text) {
		return t.text[i]
	}
	return -1
}

func isDigit(c rune) bool { return (c >= '0' && c <= '9') || c == '.' || c == '-' }

func isLetter(c rune) bool {
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || c == '$' || c == '-' || c >= 160
}

func (t *tokens) next() token {
	t.skip()
	t.start = t.at
	c := t.peek(0)
	switch {
	case c < 0:
		return token{kind: end}
	case isDigit(c):
		return t.number()
	case isLetter(c):
		for isLetter(t.peek(0)) || isDigit(t.peek(0)) {
			t.at++
		}
		return token{word, string(t.text[t.start:t.at])}
	case c == '"' || c == '\'':
		return t.quoted(c)
	}
	t.at++
	return token{other, string(c)}
}

// skip passes over blanks and comments. A single slash begins a comment too.
func (t *tokens) skip() {
	for {
		switch c := t.peek(0); {
		case c >= 0 && c <= ' ':
			t.at++
		case c == '/' && t.peek(1) == '*':
			t.at += 2
			for t.peek(0) >= 0 && (t.peek(0) != '*' || t.peek(1) != '/') {
				t.at++
			}
			t.at = min(t.at+2, len(t.text))
		case c == '/':
			for t.peek(0) >= 0 && t.peek(0) != '\n' && t.peek(0) != '\r' {
				t.at++
			}
		default:
			return
		}
	}
}

// number reads what begins with a digit, a point or a sign. Its text does not matter, because it is
// valid nowhere.
func (t *tokens) number() token {
	t.at++
	if t.text[t.start] == '-' && (!isDigit(t.peek(0)) || t.peek(0) == '-') {
		return token{other, "-"}
	}
	for isDigit(t.peek(0)) && t.peek(0) != '-' {
		t.at++
	}
	return token{kind: other}
}

// quoted reads up to the closing quote.
// Differs from Kafka: a quote that is not closed on its line is an error. Java ends the text there,
// and a password would be cut without a word.
func (t *tokens) quoted(quote rune) token {
	var b strings.Builder
	for t.at++; ; t.at++ {
		switch c := t.peek(0); c {
		case -1, '\n', '\r':
			return token{kind: unclosed}
		case quote:
			t.at++
			return token{word, b.String()}
		case '\\':
			t.at++
			if t.peek(0) < 0 {
				return token{kind: unclosed}
			}
			b.WriteRune(t.escaped())
		default:
			b.WriteRune(c)
		}
	}
}

var escapes = map[rune]rune{'a': 7, 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t', 'v': '\v'}

// escaped returns the character that follows a backslash, or that up to three octal digits stand
// for, and stays on the last one read.
func (t *tokens) escaped() rune {
	c := t.peek(0)
	if e, ok := escapes[c]; ok {
		return e
	}
	octal := func(c rune) bool { return c >= '0' && c <= '7' }
	if !octal(c) {
		return c
	}
	n, most := c-'0', 2
	if c <= '3' {
		most = 3
	}
	for i := 1; i < most && octal(t.peek(1)); i++ {
		t.at++
		n = n<<3 + t.peek(0) - '0'
	}
	return n
}
