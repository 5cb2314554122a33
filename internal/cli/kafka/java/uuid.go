// SPDX-License-Identifier: Apache-2.0

package java

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"strings"
)

// UUIDText is Kafka's form of an id: base64 for URLs, without padding.
func UUIDText(id [16]byte) string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// ParseUUID reads uuidText; the message is that of Kafka's Uuid.fromString.
func ParseUUID(s string) (id [16]byte, err error) {
	if len(s) > 24 {
		return id, fmt.Errorf("Input string with prefix `%s` is too long to be decoded as a base64 UUID", s[:24])
	}
	b, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(s, "="))
	if err != nil || len(b) != 16 {
		return id, fmt.Errorf("Input string `%s` decoded as %d bytes, which is not equal to the expected 16 bytes of a base64-encoded UUID", s, len(b))
	}
	return [16]byte(b), nil
}

// RandomUUID is a version 4 UUID that does not begin with a dash (it would
// look like an option) and is none of the reserved ids.
func RandomUUID() [16]byte {
	for {
		var id [16]byte
		rand.Read(id[:])
		id[6] = id[6]&0x0f | 0x40
		id[8] = id[8]&0x3f | 0x80
		if !strings.HasPrefix(UUIDText(id), "-") {
			return id
		}
	}
}
