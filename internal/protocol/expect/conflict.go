// SPDX-License-Identifier: Apache-2.0

package expect

import "strings"

// Unknown is the last offset of a key if the broker has only established that it is not the expected one.
const Unknown int64 = -2

// Conflict is a condition that does not hold. Its text is the message of INVALID_UPDATE_VERSION, which clients parse, so the
// text never changes. It does not name the key, because messages end up in logs.
type Conflict struct {
	// Expected is an offset or None.
	Expected int64
	// Last is an offset, None or Unknown.
	Last int64
}

const (
	beforeExpected = "the condition " + Header + "="
	afterExpected  = " does not hold"
	beforeLast     = ": the key's last offset is "
)

func (c Conflict) Error() string {
	text := beforeExpected + string(Format(c.Expected)) + afterExpected
	if c.Last == Unknown {
		return text
	}
	return text + beforeLast + string(Format(c.Last))
}

// ParseConflict reads a message that ends with the text of a Conflict.
func ParseConflict(message string) (Conflict, bool) {
	_, message, _ = strings.Cut(message, beforeExpected)
	value, rest, found := strings.Cut(message, afterExpected)
	expected, err := Parse([]byte(value))
	if !found || err != nil {
		return Conflict{}, false
	}

	last, err := Parse([]byte(strings.TrimPrefix(rest, beforeLast)))
	if err != nil {
		last = Unknown
	}
	return Conflict{Expected: expected, Last: last}, true
}
