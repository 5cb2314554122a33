// SPDX-License-Identifier: Apache-2.0

package record

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/bits"
	"strings"
)

// isJSON is json.Valid, which would take most of the time of a search, by recursive descent. The skip
// functions return the index after what they skip, or an index beyond the text if it is not valid.
func isJSON(text []byte) bool {
	t := jsonText(text)
	return t.skipSpace(t.skipValue(t.skipSpace(0), 0)) == len(t)
}

type jsonText []byte

const (
	invalidJSON  = math.MaxInt / 2
	maxJSONDepth = 10000 // as in encoding/json
)

func (t jsonText) at(i int) byte {
	if uint(i) < uint(len(t)) {
		return t[i]
	}
	return 0
}

func (t jsonText) skipSpace(i int) int {
	for i < len(t) && t[i] <= ' ' && (t[i] == ' ' || t[i] == '\n' || t[i] == '\r' || t[i] == '\t') {
		i++
	}
	return i
}

func (t jsonText) skipValue(i, depth int) int {
	switch t.at(i) {
	case '"':
		return t.skipString(i)
	case '{':
		return t.skipMembers(i+1, depth+1, '}', nil)
	case '[':
		return t.skipMembers(i+1, depth+1, ']', nil)
	case 't', 'f', 'n':
		for _, word := range [...]string{"true", "false", "null"} {
			if bytes.HasPrefix(t[i:], []byte(word)) {
				return i + len(word)
			}
		}
	}
	return t.skipNumber(i)
}

// skipMembers passes the fields of an object to a selection, if there is one.
func (t jsonText) skipMembers(i, depth int, end byte, s *selection) int {
	if depth > maxJSONDepth {
		return invalidJSON
	}
	i = t.skipSpace(i)
	if t.at(i) == end {
		return i + 1
	}
	for ; ; i = t.skipSpace(i + 1) {
		nameStart, nameEnd := i, i
		if end == '}' {
			nameEnd = t.skipString(i)
			i = t.skipSpace(nameEnd)
			if t.at(i) != ':' {
				return invalidJSON
			}
			i = t.skipSpace(i + 1)
		}
		switch {
		case s != nil:
			i = s.parseMember(t, t[nameStart:nameEnd], i, depth)
		case t.at(i) == '"':
			i = t.skipString(i)
		default:
			i = t.skipValue(i, depth)
		}
		i = t.skipSpace(i)
		if t.at(i) == end {
			return i + 1
		}
		if t.at(i) != ',' {
			return invalidJSON
		}
	}
}

func (t jsonText) skipString(i int) int {
	if t.at(i) != '"' {
		return invalidJSON
	}
	for i++; ; i = t.skipEscape(i) {
		for ; i+8 <= len(t); i += 8 {
			// With bit 1 flipped, a quote and the control characters are the bytes up to a space.
			word := binary.LittleEndian.Uint64(t[i : i+8 : i+8])
			if special := ((word ^ 2*ones - 0x21*ones) | (word ^ '\\'*ones - ones)) &^ word & highBits; special != 0 {
				i += bits.TrailingZeros64(special) / 8
				if t[i] == '"' {
					return i + 1
				}
				break
			}
		}
		for i < len(t) && t[i] != '"' && t[i] != '\\' && t[i] >= ' ' {
			i++
		}
		if t.at(i) == '"' {
			return i + 1
		}
		if t.at(i) != '\\' {
			return invalidJSON
		}
	}
}

func (t jsonText) skipEscape(i int) int {
	switch c := t.at(i + 1); {
	case strings.IndexByte(`"\/bfnrt`, c) >= 0:
		return i + 2
	case c == 'u' && i+6 <= len(t) && len(bytes.TrimLeft(t[i+2:i+6], "0123456789abcdefABCDEF")) == 0:
		return i + 6
	}
	return invalidJSON
}

func (t jsonText) skipNumber(i int) int {
	if t.at(i) == '-' {
		i++
	}
	if t.at(i) == '0' {
		i++
	} else {
		i = t.skipDigits(i)
	}
	if t.at(i) == '.' {
		i = t.skipDigits(i + 1)
	}
	if t.at(i) != 'e' && t.at(i) != 'E' {
		return i
	}
	i++
	if t.at(i) == '+' || t.at(i) == '-' {
		i++
	}
	return t.skipDigits(i)
}

func (t jsonText) skipDigits(start int) int {
	i := start
	for t.at(i)-'0' <= 9 {
		i++
	}
	if i == start {
		return invalidJSON
	}
	return i
}
