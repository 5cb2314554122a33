// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"bytes"

	"gregor/internal/base/lazyregexp"
)

var stringOrComment = lazyregexp.New(`"(?:[^"\\]|\\.)*"?|//.*|/\*(?s:.*?)(?:\*/|$)`)

// WithoutComments removes the comments that Avro's Java tools allow in JSON. Lines keep their numbers.
func WithoutComments(text []byte) []byte {
	return stringOrComment().ReplaceAllFunc(text, func(match []byte) []byte {
		if match[0] == '"' {
			return match
		}
		return append(bytes.Repeat([]byte("\n"), bytes.Count(match, []byte("\n"))), ' ')
	})
}
