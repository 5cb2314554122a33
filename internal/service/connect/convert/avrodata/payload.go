// SPDX-License-Identifier: Apache-2.0

package avrodata

import (
	"encoding/binary"
	"slices"

	"gregor/connect"
	"gregor/internal/schema/avro"
)

// DecodePayload is Decode for the registry's wire format, in which a value whose whole schema is bytes has no length.
func (c *Codec) DecodePayload(b []byte) (connect.Data, error) {
	if c.root.Kind == avro.Bytes {
		b = append(binary.AppendVarint(nil, int64(len(b))), b...)
	}
	return c.Decode(b)
}

// AppendPayload is the inverse of DecodePayload.
func (c *Codec) AppendPayload(dst []byte, v any) ([]byte, error) {
	out, err := c.Append(dst, v)
	if err == nil && c.root.Kind == avro.Bytes {
		_, size := binary.Varint(out[len(dst):])
		out = slices.Delete(out, len(dst), len(dst)+size)
	}
	return out, err
}
