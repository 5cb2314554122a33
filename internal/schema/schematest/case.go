// SPDX-License-Identifier: Apache-2.0

// Package schematest generates schemas and payloads with the extremes of each type, for the tests of one property: every
// way through the product gives a value back, or refuses it with the name of its field.
package schematest

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"regexp"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"

	"gregor/internal/schema"
)

// Case is a schema with some of its values.
type Case struct {
	*schema.Schema
	// Name identifies the case in a failure. It is also a valid name of a topic.
	Name   string
	Values []Value
}

// Value is a payload of a Case.
type Value struct {
	Payload []byte
	Indexes []int
	// Doubtful is set if a part is outside of what its logical type allows, such as a decimal with too many digits.
	// A way may refuse such a value.
	Doubtful bool
	// BelowMillis is set if a google.protobuf.Timestamp has more digits than Connect's Timestamp keeps in other formats.
	BelowMillis bool
}

const valuesPerCase = 8

// Cases returns one case of each format.
func Cases(t testing.TB, seed uint64) []Case {
	t.Helper()
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 64))}
	return []Case{
		g.newCase(t, seed, schema.Avro, g.avroSchema),
		g.newCase(t, seed, schema.Protobuf, g.protobufSchema),
		g.newCase(t, seed, schema.JSON, g.jsonSchema),
	}
}

// generator owns the random numbers of a seed.
type generator struct {
	*rand.Rand
	// names counts those that were given out.
	names int
	// doubtful is Value.Doubtful of the value in progress.
	doubtful bool
	// belowMillis is its Value.BelowMillis.
	belowMillis bool
}

func pick[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g *generator) name(prefix string) string {
	g.names++
	return fmt.Sprint(prefix, g.names)
}

func (g *generator) newCase(t testing.TB, seed uint64, format schema.Format, build func() (string, func() Value)) Case {
	t.Helper()
	text, next := build()
	s, err := schema.Parse(schema.Source{Format: format, Text: text}, nil)
	if err != nil || s.Defect() != nil {
		t.Fatalf("seed %d: the generated schema is not valid: %v\n%s", seed, err, text)
	}

	c := Case{Schema: s, Name: fmt.Sprint(format, "-", seed)}
	for range valuesPerCase {
		g.doubtful, g.belowMillis = false, false
		v := next()
		v.Doubtful, v.BelowMillis = g.doubtful, g.belowMillis
		c.Values = append(c.Values, v)
	}
	return c
}

// Wire returns a value in the registry's wire format.
func (c Case) Wire(id int, v Value) []byte {
	return append(c.AppendPrefix(nil, id, v.Indexes), v.Payload...)
}

// fieldName matches the names of all generated fields.
var fieldName = regexp.MustCompile(`\bf\d+\b`)

// NamesField reports whether an error has the name of a generated field.
func NamesField(err error) bool { return fieldName.MatchString(err.Error()) }

// Expect fails the test unless a way has returned v in the wire format, or has refused a doubtful v with a field's name.
func (c Case) Expect(t testing.TB, way string, v Value, wire []byte, err error) {
	t.Helper()
	if err != nil && v.Doubtful && NamesField(err) {
		return
	}

	var got Value
	if err == nil {
		got.Indexes, got.Payload, err = c.SplitIndexes(wire[min(5, len(wire)):])
	}
	if err != nil || !c.same(got, v) {
		t.Errorf("%s, %s:\n got %s, %v\nwant %s\n  of %s", c.Name, way, c.print(got), err, c.print(v), c.Text)
	}
}

func (c Case) print(v Value) string {
	text, _ := c.ToJSON(v.Payload, v.Indexes, schema.TaggedUnions) // The bytes are shown as well.
	return fmt.Sprintf("%s %.1000s (%.200x)", c.Schema.Name(v.Indexes), text, v.Payload)
}

// same compares bytes. The generated ones are canonical, except that Protobuf has several encodings of a message.
func (c Case) same(a, b Value) bool {
	descriptor, err := c.Message(b.Indexes)
	if err != nil {
		return bytes.Equal(a.Payload, b.Payload)
	}

	x, y := dynamicpb.NewMessage(descriptor), dynamicpb.NewMessage(descriptor)
	parsed := proto.Unmarshal(a.Payload, x) == nil && proto.Unmarshal(b.Payload, y) == nil
	return parsed && c.Schema.Name(a.Indexes) == c.Schema.Name(b.Indexes) && proto.Equal(x, y)
}
