// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"google.golang.org/protobuf/encoding/protowire"

	"gregor/internal/schema/protobuf"
)

// estimateMargin is how far the JSON may exceed a limit that its estimate keeps. Escapes make a string six times as long.
// Only a payload that misleads the estimate goes further, such as an Any whose type and content come in separate occurrences.
const estimateMargin = 8

// protobufLimit bounds the JSON of a payload, which has all fields of a message that takes two bytes.
type protobufLimit struct {
	bytes   int
	types   *protobuf.Types
	root    *protobuf.Message
	payload []byte

	// isEstimated is set once estimateFits has the result.
	isEstimated, estimateFits bool
}

// allows reports whether the printer may go on after writing some bytes. Most payloads are too small to need an estimate.
func (l *protobufLimit) allows(written int) bool {
	return written+len(l.payload) <= l.bytes/slowValueCost || (l.allowsEstimate() && written/estimateMargin <= l.bytes)
}

// allowsEstimate must hold before package protojson gets the payload, because that cannot be stopped.
func (l *protobufLimit) allowsEstimate() bool {
	if !l.isEstimated {
		budget := protobufBudget{l.bytes, l.types}
		budget.message(l.root, l.payload, 0)
		l.isEstimated, l.estimateFits = true, budget.left >= 0
	}
	return l.estimateFits
}

// protobufBudget estimates the JSON of a payload. Malformed payloads are left to the decoder.
type protobufBudget struct {
	left  int // bytes
	types *protobuf.Types
}

func (s *protobufBudget) message(m *protobuf.Message, b []byte, depth int) {
	s.left -= slowValueCost
	if depth > maxDepth {
		s.left = -1
	}
	for _, f := range m.Fields {
		if f.IsExtension {
			break
		}
		s.left--
		// A field without presence is written even if it is absent.
		if !f.HasPresence {
			s.left -= len(f.Name) + len(`"":0`) + enumNameSize(f, 0)
		}
	}

	var content [3][]byte // of an Any: the type and the value, by field number
	var v protobuf.Value
	for len(b) > 0 && s.left >= 0 {
		tag, rest, err := v.Next(b)
		if err != nil {
			return
		}
		size := len(b) - len(rest)
		b = rest
		if int(tag.Number) < len(content) {
			content[tag.Number] = v.Data
		}

		f := m.ByNumber(tag.Number)
		if f == nil || tag.Type == protowire.StartGroupType {
			s.left -= size
		}
		if f != nil {
			s.field(f, tag.Type, &v, depth)
		}
	}

	if m.Descriptor.FullName() == protobuf.AnyName {
		if inner := s.types.Packed(content[1]); inner != nil {
			s.message(inner, content[2], depth+1)
		}
	}
}

func (s *protobufBudget) field(f *protobuf.Field, wireType protowire.Type, v *protobuf.Value, depth int) {
	if f.IsExtension {
		s.left -= len(f.Descriptor.FullName())
	}
	if f.HasPresence {
		s.left -= len(f.Name)
	}

	switch {
	case f.Message != nil:
		s.message(f.Message, v.Data, depth+1)
	case f.WireType == protowire.BytesType:
		s.left -= valueCost + len(v.Data)
	case wireType != protowire.BytesType:
		s.left -= valueCost + enumNameSize(f, v.Bits)
	default:
		_ = f.Unpack(v.Data, func(v protobuf.Value) error { // The decoder reports what is malformed.
			s.left -= valueCost + enumNameSize(f, v.Bits)
			if s.left < 0 {
				return errJSONLimit
			}
			return nil
		})
	}
}

func enumNameSize(f *protobuf.Field, number uint64) int {
	if f.Enum == nil {
		return 0
	}
	return len(f.Enum.Names[int32(number)])
}
