// SPDX-License-Identifier: Apache-2.0

package payload

// Senders pass on text that is not Unicode, such as a line in Latin-1 or a string that was cut inside an
// emoji. Protobuf's parsers refuse the whole request for it, and OTLP forbids sending that again. So a
// request that they refuse is parsed once more, with U+FFFD in the place of such text.

import (
	"bytes"
	"encoding/json/jsontext"
	"unicode"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

var replacement = []byte(string(unicode.ReplacementChar))

// repairProtobuf needs a message that countMessages has accepted, which bounds its depth.
func repairProtobuf(message []byte, d protoreflect.MessageDescriptor) []byte {
	repaired := make([]byte, 0, len(message)+len(replacement))
	for len(message) > 0 {
		number, kind, size := protowire.ConsumeField(message)
		if size < 0 {
			break
		}
		whole, described := message[:size], d.Fields().ByNumber(number)
		message = message[size:]
		if kind != protowire.BytesType || described == nil {
			repaired = append(repaired, whole...)
			continue
		}
		_, _, tagSize := protowire.ConsumeTag(whole)
		content, _ := protowire.ConsumeBytes(whole[tagSize:])
		switch described.Kind() {
		case protoreflect.MessageKind:
			content = repairProtobuf(content, described.Message())
		case protoreflect.StringKind:
			content = bytes.ToValidUTF8(content, replacement)
		}
		repaired = protowire.AppendBytes(append(repaired, whole[:tagSize]...), content)
	}
	return append(repaired, message...)
}

// repairJSON also replaces the escape of half a surrogate pair. A run of invalid bytes becomes one character, as in repairProtobuf.
func repairJSON(text []byte) ([]byte, error) {
	text = bytes.ToValidUTF8(text, replacement)
	return jsontext.AppendFormat(nil, text, jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true))
}
