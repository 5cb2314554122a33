// SPDX-License-Identifier: Apache-2.0

package schematest

import (
	"fmt"
	"math"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
)

// protobufType is a generated type of a field.
type protobufType struct {
	name     string
	wireType protowire.Type
	// value appends a new value, without its tag.
	value func([]byte) []byte
}

func (t protobufType) appendField(b []byte, number int) []byte {
	return t.value(protowire.AppendTag(b, protowire.Number(number), t.wireType))
}

// protobufSchema has two messages with the same fields, and a nested one.
func (g *generator) protobufSchema() (string, func() Value) {
	innerFields, inner := g.protobufFields(g.protobufScalar)
	nested := protobufMessage("Second.Inner", inner)
	fields, outer := g.protobufFields(func() protobufType { return pick(g, g.protobufScalar(), g.protobufWellKnown(), nested) })

	text := `syntax = "proto3"; package test; import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto"; ` +
		`enum E { ZERO = 0; ONE = 1; LEAST = -2147483648; } ` +
		fmt.Sprintf("message First { %s } message Second { message Inner { %s } %[1]s }", fields, innerFields)
	return text, func() Value {
		if g.IntN(4) == 0 {
			return Value{Payload: inner([]byte{}), Indexes: []int{1, 0}}
		}
		return Value{Payload: outer([]byte{}), Indexes: []int{g.IntN(2)}}
	}
}

func protobufMessage(name string, content func([]byte) []byte) protobufType {
	return protobufType{name, protowire.BytesType, func(b []byte) []byte { return protowire.AppendBytes(b, content(nil)) }}
}

// protobufFields returns the body of a message, and the function that appends its values.
func (g *generator) protobufFields(newType func() protobufType) (string, func([]byte) []byte) {
	const plain = 4
	var declarations []string
	var fields []func([]byte) []byte
	for number := 1; number <= plain; number++ {
		t, label := newType(), pick(g, "", "", "optional ", "repeated ", "map")
		most := 1
		switch label {
		case "repeated ":
			most = 3
		case "map":
			t, label = g.protobufMapOf(t), ""
		}
		declarations = append(declarations, fmt.Sprintf("%s%s f%d = %[3]d;", label, t.name, number))
		fields = append(fields, func(b []byte) []byte {
			for range g.IntN(most + 1) {
				b = t.appendField(b, number)
			}
			return b
		})
	}

	first := newType()
	members := []protobufType{first, pick(g, first, newType())}
	oneof := fmt.Sprintf("oneof f0 { %s f5 = 5; %s f6 = 6; }", members[0].name, members[1].name)
	return strings.Join(append(declarations, oneof), " "), func(b []byte) []byte {
		for _, field := range fields {
			b = field(b)
		}
		if i := g.IntN(3); i < len(members) {
			b = members[i].appendField(b, plain+1+i)
		}
		return b
	}
}

func (g *generator) protobufMapOf(value protobufType) protobufType {
	key := pick(g, g.protobufInteger(), g.protobufString())
	return protobufMessage(fmt.Sprintf("map<%s, %s>", key.name, value.name), func(b []byte) []byte {
		return value.appendField(key.appendField(b, 1), 2)
	})
}

func varint(name string, next func() uint64) protobufType {
	return protobufType{name, protowire.VarintType, func(b []byte) []byte { return protowire.AppendVarint(b, next()) }}
}

func fixed32(name string, next func() uint32) protobufType {
	return protobufType{name, protowire.Fixed32Type, func(b []byte) []byte { return protowire.AppendFixed32(b, next()) }}
}

func fixed64(name string, next func() uint64) protobufType {
	return protobufType{name, protowire.Fixed64Type, func(b []byte) []byte { return protowire.AppendFixed64(b, next()) }}
}

func (g *generator) protobufInteger() protobufType {
	return pick(g,
		varint("int32", func() uint64 { return uint64(g.integer(32)) }),
		varint("uint32", func() uint64 { return uint64(uint32(g.integer(32))) }),
		varint("sint32", func() uint64 { return protowire.EncodeZigZag(g.integer(32)) }),
		varint(pick(g, "int64", "uint64", "sint64"), func() uint64 { return uint64(g.integer(64)) }),
		varint("bool", func() uint64 { return g.Uint64N(2) }),
		fixed32(pick(g, "fixed32", "sfixed32"), func() uint32 { return uint32(g.integer(32)) }),
		fixed64(pick(g, "fixed64", "sfixed64"), func() uint64 { return uint64(g.integer(64)) }),
	)
}

func (g *generator) protobufString() protobufType {
	return protobufMessage("string", func([]byte) []byte { return []byte(g.text()) })
}

func (g *generator) protobufScalar() protobufType {
	return pick(g,
		g.protobufInteger(), g.protobufInteger(), g.protobufString(),
		protobufMessage("bytes", func([]byte) []byte { return g.bytes() }),
		varint("E", func() uint64 { return uint64(g.integer(32)) }),
		fixed32("float", func() uint32 { return math.Float32bits(g.float()) }),
		fixed64("double", func() uint64 { return math.Float64bits(g.double()) }),
	)
}

func (g *generator) protobufWellKnown() protobufType {
	seconds := varint("", func() uint64 { return uint64(pick[int64](g, 0, -1, -62135596800, 253402300799, 1797588251)) })
	nanos := varint("", func() uint64 {
		n := pick[uint64](g, 0, 1, 284_000_000, 999_999_999)
		g.belowMillis = g.belowMillis || n%1_000_000 != 0
		return n
	})
	long := varint("", func() uint64 { return uint64(g.integer(64)) })
	return pick(g,
		protobufMessage("google.protobuf.Timestamp", func(b []byte) []byte { return nanos.appendField(seconds.appendField(b, 1), 2) }),
		protobufMessage("google.protobuf.UInt64Value", func(b []byte) []byte { return long.appendField(b, 1) }),
		protobufMessage("google.protobuf.StringValue", func(b []byte) []byte { return g.protobufString().appendField(b, 1) }),
	)
}
