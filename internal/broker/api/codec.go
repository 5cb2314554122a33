// SPDX-License-Identifier: Apache-2.0

package api

import (
	"errors"
	"math"

	"gregor/internal/protocol/fields"
)

var errMalformed = errors.New("malformed body")

// bodyReader reads a request's body, whose strings and arrays have two encodings: the
// flexible versions (KIP-482) have lengths as varints, and tagged fields.
type bodyReader struct {
	fields.Reader
	flexible bool
}

func newBodyReader(body []byte, flexible bool) bodyReader {
	return bodyReader{fields.Reader{B: body}, flexible}
}

// length reads the length of an array or a byte field; -1 means null.
func (c *bodyReader) length() int {
	if c.flexible {
		return c.Uvarint32() - 1
	}
	return int(c.Int32())
}

// requiredString reads a string that must not be null.
func (c *bodyReader) requiredString() []byte {
	s := c.nullableString()
	if s == nil {
		c.Fail()
	}
	return s
}

// nullableString reads a string; nil if it is null. As in Kafka, strings have at most 32,767 bytes
// in flexible versions too.
func (c *bodyReader) nullableString() []byte {
	if !c.flexible {
		return c.takeNullable(int(c.Int16()))
	}
	n := c.Uvarint32() - 1
	if n > math.MaxInt16 {
		c.Fail()
	}
	return c.takeNullable(n)
}

// nullableBytes reads a byte field or records; nil if they are null.
func (c *bodyReader) nullableBytes() []byte { return c.takeNullable(c.length()) }

// noBytes is an empty string or byte field, which differs from null.
var noBytes = make([]byte, 0)

// takeNullable reads n bytes; nil if n is -1.
func (c *bodyReader) takeNullable(n int) []byte {
	if n == -1 || c.Bad {
		return nil
	}
	if n == 0 {
		return noBytes
	}
	return c.Take(n)
}

// arrayLength reads the length of an array, which must not be null, and whose elements have
// at least size bytes each.
func (c *bodyReader) arrayLength(size int) int {
	n := c.length()
	if n < 0 {
		c.Fail()
		return 0
	}
	return c.Elements(uint64(n), size)
}

// tags reads the tagged fields that end a structure in flexible versions.
func (c *bodyReader) tags(known func(tag int, content *fields.Reader)) {
	if c.flexible {
		c.Tags(known)
	}
}

// The following functions append fields of a response.

func appendArrayLength(b []byte, flexible bool, n int) []byte {
	if flexible {
		return fields.AppendCompactLength(b, n)
	}
	return fields.AppendInt32(b, int32(n))
}

func appendString[S string | []byte](b []byte, flexible bool, s S) []byte {
	if flexible {
		return fields.AppendCompactString(b, s)
	}
	return fields.AppendString(b, s)
}

func appendNullableString(b []byte, flexible bool, s *string) []byte {
	if s != nil {
		return appendString(b, flexible, *s)
	}
	if flexible {
		return append(b, 0)
	}
	return fields.AppendInt16(b, -1)
}

// appendLeader appends a tagged field of type LeaderIdAndEpoch (KIP-951).
func appendLeader(b []byte, tag byte, l Leader) []byte {
	b = append(b, tag, 9)
	b = fields.AppendInt32(b, l.Node)
	b = fields.AppendInt32(b, l.Epoch)
	return append(b, 0)
}

// appendNodeEndpoints appends the tagged fields of a response: field 0, NodeEndpoints (KIP-951),
// with each leader once, or none.
func appendNodeEndpoints(b []byte, leaders []Leader) []byte {
	n := 0
	for i, l := range leaders {
		if l.Node >= 0 && l.Host != "" && !seenNode(leaders[:i], l.Node) {
			n++
		}
	}
	if n == 0 {
		return append(b, 0)
	}
	b = append(b, 1, 0)
	content := fields.AppendCompactLength(nil, n)
	for i, l := range leaders {
		if l.Node >= 0 && l.Host != "" && !seenNode(leaders[:i], l.Node) {
			content = fields.AppendInt32(content, l.Node)
			content = appendString(content, true, l.Host)
			content = fields.AppendInt32(content, l.Port)
			content = appendNullableString(content, true, l.Rack)
			content = append(content, 0)
		}
	}
	return fields.AppendBytes(b, content)
}

// seenNode tells whether the endpoint of a node is among leaders.
func seenNode(leaders []Leader, node int32) bool {
	for _, l := range leaders {
		if l.Node == node && l.Host != "" {
			return true
		}
	}
	return false
}
