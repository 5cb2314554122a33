// SPDX-License-Identifier: Apache-2.0

package jsontext

import "math/bits"

// The functions of this file are the grammar. They take an index and return the index after what they
// skip, or that of the first wrong byte. They keep their state in arguments, which stay in registers, and
// report a failure as a number, so that refusing a text allocates nothing.

// expectation is what a text lacks at the index of a failure.
type expectation uint8

const (
	nothing expectation = iota
	aValue
	aString
	aColon
	aQuote
	anEscape
	aCommaOrBrace
	aCommaOrBracket
	lessDepth
)

var expectationNames = [...]string{
	aValue:          "a value",
	aString:         "a string",
	aColon:          "':'",
	aQuote:          `'"'`,
	anEscape:        "a valid escape sequence",
	aCommaOrBrace:   commaOr('}'),
	aCommaOrBracket: commaOr(']'),
}

// Valid reports whether text is one JSON value, as json.Valid does.
func Valid[T Text](text T) bool {
	end, missing := skipValue(text, skipSpace(text, 0), DefaultMaxDepth, false)
	return missing == nothing && skipSpace(text, end) == len(text)
}

// at returns the byte at i, or 0 beyond the end.
func at[T Text](text T, i int) byte {
	if uint(i) < uint(len(text)) {
		return text[i]
	}
	return 0
}

func isSpace(c byte) bool { return c == ' ' || c == '\n' || c == '\t' || c == '\r' }

func skipSpace[T Text](text T, i int) int {
	for i < len(text) && text[i] <= ' ' && isSpace(text[i]) {
		i++
	}
	return i
}

func hasWord[T Text](text T, i int, word string) bool {
	return len(text)-i >= len(word) && string(text[i:i+len(word)]) == word
}

// skipValue allows objects and arrays to be nested levels deep.
func skipValue[T Text](text T, i, levels int, leadingZeros bool) (int, expectation) {
	switch c := at(text, i); {
	case c == '"':
		return skipRestOfString(text, i+1)
	case c == '{' || c == '[':
		return skipContainer(text, i, levels, leadingZeros)
	case c == 't' && hasWord(text, i, "true"), c == 'n' && hasWord(text, i, "null"):
		return i + len("true"), nothing
	case c == 'f' && hasWord(text, i, "false"):
		return i + len("false"), nothing
	}
	end, _, ok := skipNumber(text, i, leadingZeros)
	if !ok {
		return end, aValue
	}
	return end, nothing
}

// skipContainer skips the object or array that begins at i.
func skipContainer[T Text](text T, i, levels int, leadingZeros bool) (int, expectation) {
	if levels <= 0 {
		return i, lessDepth
	}
	closing, separator := byte(']'), aCommaOrBracket
	if text[i] == '{' {
		closing, separator = '}', aCommaOrBrace
	}
	i = skipSpace(text, i+1)
	if at(text, i) == closing {
		return i + 1, nothing
	}
	for {
		var missing expectation
		if closing == '}' {
			if at(text, i) != '"' {
				return i, aString
			}
			i, missing = skipRestOfString(text, i+1)
			if missing != nothing {
				return i, missing
			}
			i = skipSpace(text, i)
			if at(text, i) != ':' {
				return i, aColon
			}
			i = skipSpace(text, i+1)
		}
		// Most values are strings, and this saves them a call.
		if at(text, i) == '"' {
			i, missing = skipRestOfString(text, i+1)
		} else {
			i, missing = skipValue(text, i, levels-1, leadingZeros)
		}
		if missing != nothing {
			return i, missing
		}
		i = skipSpace(text, i)
		switch at(text, i) {
		case closing:
			return i + 1, nothing
		case ',':
			i = skipSpace(text, i+1)
		default:
			return i, separator
		}
	}
}

// skipRestOfString begins inside a string and ends after its closing quote.
func skipRestOfString[T Text](text T, i int) (int, expectation) {
	for {
		i = skipUnescaped(text, i)
		switch at(text, i) {
		case '"':
			return i + 1, nothing
		case '\\':
			_, size := decodeEscape(text[i:])
			if size == 0 {
				return i, anEscape
			}
			i += size
		default:
			return i, aQuote
		}
	}
}

// Eight bytes are tested at once as a word. Multiplying a byte by ones repeats it in each byte of the word.
const (
	ones     = 0x0101010101010101
	highBits = 0x80 * ones
)

// specialBytes sets the high bit of the first quote, backslash or control character of a word. Later bytes
// may be marked wrongly, because a subtraction borrows from them.
func specialBytes(word uint64) uint64 {
	// With bit 1 flipped, a quote and the control characters are exactly the bytes up to a space.
	quoteOrControl := (word ^ 2*ones) - (' '+1)*ones
	backslash := (word ^ '\\'*ones) - ones
	return (quoteOrControl | backslash) &^ word & highBits
}

func isSpecial(c byte) bool { return c < ' ' || c == '"' || c == '\\' }

// loadWord compiles to one instruction.
func loadWord[T Text](b T) uint64 {
	_ = b[7]
	return uint64(b[0]) | uint64(b[1])<<8 | uint64(b[2])<<16 | uint64(b[3])<<24 |
		uint64(b[4])<<32 | uint64(b[5])<<40 | uint64(b[6])<<48 | uint64(b[7])<<56
}

// skipUnescaped stops at the first quote, backslash or control character.
func skipUnescaped[T Text](text T, i int) int {
	for ; i+8 <= len(text); i += 8 {
		if special := specialBytes(loadWord(text[i : i+8])); special != 0 {
			return i + bits.TrailingZeros64(special)/8
		}
	}
	for i < len(text) && !isSpecial(text[i]) {
		i++
	}
	return i
}

func skipNumber[T Text](text T, i int, leadingZeros bool) (end int, integral, ok bool) {
	if at(text, i) == '-' {
		i++
	}
	if at(text, i) == '0' && !leadingZeros {
		i, ok = i+1, true
	} else {
		i, ok = skipDigits(text, i)
	}
	wholeEnd := i
	if ok && at(text, i) == '.' {
		i, ok = skipDigits(text, i+1)
	}
	if c := at(text, i); ok && (c == 'e' || c == 'E') {
		i++
		if sign := at(text, i); sign == '+' || sign == '-' {
			i++
		}
		i, ok = skipDigits(text, i)
	}
	return i, i == wholeEnd, ok
}

func skipDigits[T Text](text T, start int) (end int, ok bool) {
	end = start
	for end < len(text) && text[end]-'0' <= 9 {
		end++
	}
	return end, end > start
}
