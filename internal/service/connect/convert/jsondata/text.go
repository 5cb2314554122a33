// SPDX-License-Identifier: Apache-2.0

// Package jsondata reads and writes Connect's values and schemas as Kafka's
// JsonConverter does (connect/json/JsonConverter.java), without a tree in between.
package jsondata

import (
	"errors"
	"fmt"
	"unicode/utf8"

	"gregor/internal/base/jsontext"
	"gregor/internal/base/textfile"
	"gregor/internal/service/connect/convert/values"
)

// Text returns a JSON document as UTF-8 without a byte-order mark.
func Text(b []byte) (string, error) {
	if len(b) >= 5 && b[0] == 0 && b[1] == 0 {
		return "", errors.New("not JSON: the data begins like that of a schema registry serializer, which needs AvroConverter, ProtobufConverter or JsonSchemaConverter")
	}
	b, err := textfile.Decode(b)
	if err != nil {
		return "", fmt.Errorf("not JSON: %w", err)
	}
	if !utf8.Valid(b) {
		return "", errors.New("not JSON: the data is not valid UTF-8")
	}
	return string(textfile.TrimMark(b)), nil // iconv keeps the mark of its input after the one that it writes.
}

type scanner = jsontext.Scanner[string]

// newScanner allows leading zeros, as Kafka does.
//
// Differs from Kafka: its users refuse what follows the value, where Kafka drops it.
func newScanner(text string) scanner {
	return scanner{Text: text, MaxDepth: values.MaxDepth, LeadingZeros: true}
}
