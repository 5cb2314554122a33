// SPDX-License-Identifier: Apache-2.0

package avro

import "encoding/binary"

// In the registry's wire format, a value whose whole schema is bytes has no length. Releases up to 0.4 wrote one, except
// in Connect's converter. Nothing marks their records, so a payload that is exactly one value with its length counts as theirs.

// WithLength returns a payload of such a schema in Avro's binary encoding.
func WithLength(payload []byte) []byte {
	if hasLength(payload) {
		return payload
	}
	return append(binary.AppendVarint(make([]byte, 0, binary.MaxVarintLen64+len(payload)), int64(len(payload))), payload...)
}

// WithoutLength is the inverse of WithLength. It keeps the length of a value that itself looks as if it began with one.
func WithoutLength(encoded []byte) []byte {
	r := Reader{Rest: encoded}
	if value := r.Bytes(); r.Err == nil && !hasLength(value) {
		return value
	}
	return encoded
}

func hasLength(payload []byte) bool {
	r := Reader{Rest: payload}
	r.Bytes()
	return r.Err == nil && len(r.Rest) == 0
}
