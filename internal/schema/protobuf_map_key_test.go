// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"strings"
	"testing"
)

// Protobuf's library panics if a map's entry repeats its key with another wire type.
func TestRepeatedMapKeyOfAnotherTypeIsRefused(t *testing.T) {
	const text = `syntax = "proto3"; import "google/protobuf/any.proto"; message M { map<string, int32> m = 1; google.protobuf.Any a = 2; }`
	const entry = "\x0a\x05\x0a\x01k\x08\x01"
	s, err := Parse(Source{Format: Protobuf, Text: text}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, payload := range map[string]string{"in the message": entry, "in an Any": "\x12\x0e\x0a\x03x/M\x12\x07" + entry} {
		if got, err := s.ToJSON([]byte(payload), nil, Plain); err == nil || !strings.Contains(err.Error(), "invalid Protobuf data") {
			t.Errorf("%s: %s, %v; want an error about invalid data", name, got, err)
		}
	}
}
