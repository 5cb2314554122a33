// SPDX-License-Identifier: Apache-2.0

package logevent

import (
	"slices"
	"unicode/utf8"

	"gregor/connect"
)

// Cutter is a connect.SourceTask whose records may be sent in pieces if they are too large for Kafka.
type Cutter interface {
	// Cut returns the keys and values of at most n pieces of a record of the last Read. The runtime
	// sets the other fields of the pieces.
	Cut(r connect.Record, n int) []connect.Record
}

// Continued returns headers with the header that every piece of a line has, except for the last piece.
func Continued(headers []connect.Header) []connect.Header {
	const key = "gregor.continued"
	if slices.ContainsFunc(headers, func(h connect.Header) bool { return h.Key == key }) {
		return headers
	}
	value := connect.Data{Schema: &connect.Schema{Kind: connect.KindString}, Value: "true"}
	return append(slices.Clip(headers), connect.Header{Key: key, Data: value})
}

// Cut does the work of a Cutter for a record whose value is a string, bytes or an Event.
func Cut(r connect.Record, n int) (pieces []connect.Record) {
	add := func(value any) {
		pieces = append(pieces, connect.Record{Key: r.Key, Value: connect.Data{Schema: r.Value.Schema, Value: value}})
	}

	switch whole := r.Value.Value.(type) {
	case string:
		for _, text := range CutText(whole, n) {
			add(text)
		}
	case []byte:
		for _, text := range CutText(whole, n) {
			add(text)
		}
	case connect.Struct:
		field := whole.Schema.Index("message")
		message, _ := whole.Values[field].(string)
		for _, text := range CutText(message, n) {
			values := slices.Clone(whole.Values)
			values[field] = text
			add(connect.Struct{Schema: whole.Schema, Values: values})
		}
	}
	return pieces
}

// CutText returns from 1 to n pieces of about the same size. A character of UTF-8 stays in one piece.
func CutText[T string | []byte](text T, n int) (pieces []T) {
	size := len(text)/n + utf8.UTFMax
	for len(text) > size {
		end := size
		for back := range utf8.UTFMax {
			if utf8.RuneStart(text[size-back]) {
				end -= back
				break
			}
		}
		pieces, text = append(pieces, text[:end]), text[end:]
	}
	return append(pieces, text)
}
