// SPDX-License-Identifier: Apache-2.0

// Package plural makes the words of a message agree with a number.
package plural

import "fmt"

// Integer is the type of a count.
type Integer interface{ ~int | ~int32 | ~int64 }

// Noun returns a noun that has a regular plural in the form for n: "topic" or "topics".
func Noun[N Integer](n N, noun string) string { return choose(n, noun, noun+"s") }

// Count returns n with a noun that has a regular plural: "1 topic" or "3 topics".
func Count[N Integer](n N, noun string) string { return Phrase(n, noun, noun+"s") }

// Phrase returns n with one of two forms: "1 topic is" or "3 topics are".
func Phrase[N Integer](n N, one, many string) string {
	return fmt.Sprintf("%d %s", n, choose(n, one, many))
}

func choose[N Integer](n N, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}
