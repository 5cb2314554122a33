// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"gregor/internal/schema/protobuf"
)

func (c *protobufCodec) validate(payload []byte, indexes []int) error {
	message, err := c.message(indexes)
	if err != nil {
		return err
	}
	return validateMessage(c.types.Message(message), payload, 0)
}

// validateMessage accepts unknown fields, as every Protobuf reader does, and takes extensions for such.
func validateMessage(m *protobuf.Message, b []byte, depth int) error {
	if depth > maxDepth {
		return errTooDeep
	}
	present := make([]bool, len(m.Required))

	for len(b) > 0 {
		number, wireType, tagSize := protowire.ConsumeTag(b)
		if tagSize < 0 || number > protowire.MaxValidNumber {
			return errors.New("invalid field tag")
		}
		b = b[tagSize:]
		size := protowire.ConsumeFieldValue(number, wireType, b)
		if size < 0 {
			return fmt.Errorf("field %d is truncated or malformed", number)
		}
		if f := m.ByNumber(number); f != nil && !f.IsExtension {
			if err := validateField(f, wireType, b[:size], depth); err != nil {
				return inside(f.Name, err)
			}
			if f.IsRequired {
				present[f.RequiredIndex] = true
			}
		}
		b = b[size:]
	}

	if i := slices.Index(present, false); i >= 0 {
		return fmt.Errorf("the required field %q is missing", m.Required[i].Name)
	}
	return nil
}

func validateField(f *protobuf.Field, wireType protowire.Type, b []byte, depth int) error {
	switch wireType {
	case protowire.BytesType:
		b, _ = protowire.ConsumeBytes(b)
	case protowire.StartGroupType:
		b, _ = protowire.ConsumeGroup(f.Number, b)
	}
	switch {
	case wireType == protowire.BytesType && f.CanPack():
		for len(b) > 0 {
			size := protowire.ConsumeFieldValue(f.Number, f.WireType, b)
			if size < 0 {
				return errTruncated
			}
			b = b[size:]
		}
	case wireType != f.WireType:
		return fmt.Errorf("expected wire type %d, found %d", f.WireType, wireType)
	case f.NeedsUTF8 && !utf8.Valid(b):
		return errNotUTF8
	case f.Message != nil:
		return validateMessage(f.Message, b, depth+1)
	}
	return nil
}
