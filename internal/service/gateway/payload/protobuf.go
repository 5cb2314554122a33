// SPDX-License-Identifier: Apache-2.0

package payload

import (
	"bytes"
	"errors"
	"fmt"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Two bytes of a request can be a message of 200 bytes in memory, so messages are counted first.
const (
	maxMessages     = 1_000_000
	maxMessageDepth = 100
)

// ErrTooComplex refuses an OTLP request that would take too much memory to decode.
var ErrTooComplex = fmt.Errorf("more than %d elements, or nested more than %d levels deep", maxMessages, maxMessageDepth)

var errProtobuf = errors.New("invalid Protobuf")

// field is one field of a message: bytes if it has a length, else integer.
type field struct {
	number  protowire.Number
	integer uint64
	bytes   []byte
}

func eachField(message []byte, visit func(field) error) error {
	for len(message) > 0 {
		number, kind, n := protowire.ConsumeTag(message)
		if n < 0 || kind == protowire.StartGroupType {
			return errProtobuf
		}
		f, rest := field{number: number}, message[n:]
		switch kind {
		case protowire.VarintType:
			f.integer, n = protowire.ConsumeVarint(rest)
		case protowire.Fixed64Type:
			f.integer, n = protowire.ConsumeFixed64(rest)
		case protowire.BytesType:
			f.bytes, n = protowire.ConsumeBytes(rest)
		default:
			n = protowire.ConsumeFieldValue(number, kind, rest)
		}
		if n < 0 {
			return errProtobuf
		}
		if err := visit(f); err != nil {
			return err
		}
		message = rest[n:]
	}
	return nil
}

func countMessages(message []byte, d protoreflect.MessageDescriptor, depth int, count *int) error {
	*count++
	if *count > maxMessages || depth > maxMessageDepth {
		return ErrTooComplex
	}
	return eachField(message, func(f field) error {
		switch described := d.Fields().ByNumber(f.number); {
		case described == nil:
		case described.Message() != nil:
			return countMessages(f.bytes, described.Message(), depth+1, count)
		case described.IsList():
			*count += 1 + len(f.bytes)/16
			if *count > maxMessages {
				return ErrTooComplex
			}
		}
		return nil
	})
}

func unmarshal(body []byte, isJSON bool, m proto.Message) error {
	// An empty body is an empty request in both encodings.
	if isJSON && len(body) > 0 {
		if bytes.Count(body, []byte("{")) > maxMessages {
			return ErrTooComplex
		}
		options := protojson.UnmarshalOptions{DiscardUnknown: true, RecursionLimit: maxMessageDepth}
		refusal := options.Unmarshal(body, m)
		if refusal == nil {
			return nil
		}
		if repaired, err := repairJSON(body); err == nil && options.Unmarshal(repaired, m) == nil {
			return nil
		}
		return refusal // Only the first error has its position in the text that was sent.
	}
	if err := countMessages(body, m.ProtoReflect().Descriptor(), 1, new(int)); err != nil {
		return err
	}
	options := proto.UnmarshalOptions{DiscardUnknown: true}
	if options.Unmarshal(body, m) == nil {
		return nil
	}
	return options.Unmarshal(repairProtobuf(body, m.ProtoReflect().Descriptor()), m)
}
