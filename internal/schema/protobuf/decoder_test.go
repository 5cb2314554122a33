// SPDX-License-Identifier: Apache-2.0

package protobuf_test

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/schema"
	"gregor/internal/schema/protobuf"
	"gregor/internal/testing/assert"
)

// describe lists the fields that a message has on the wire, and then the skipped tags.
func describe(d *protobuf.Decoder, m *protobuf.Message, v protobuf.Value) (string, error) {
	fields, err := d.Read(m, v)
	if err != nil {
		return "", err
	}
	defer fields.Release()
	skipped := strings.Trim(fmt.Sprint(d.Skipped), "[]")

	var parts []string
	for _, f := range m.Fields {
		visit := func(v protobuf.Value) (err error) {
			text := fmt.Sprint(f.Int(v.Bits))
			if f.Message != nil {
				text, err = describe(d, f.Message, v)
			}
			parts = append(parts, f.Name+"="+text)
			return err
		}
		if f.IsRepeated {
			err = fields.Each(f, visit)
		} else if fields.Has(f) {
			err = visit(fields.Get(f))
		}
		if err != nil {
			return "", err
		}
	}
	return "(" + strings.Join(parts, " ") + ")" + skipped, nil
}

func TestOccurrencesAreMerged(t *testing.T) {
	const text = `syntax = "proto3"; message M { sint32 a = 1; repeated int32 list = 2; M m = 3; oneof o { bool x = 4; M y = 5; } }`
	file := assert.Must(schema.Parse(schema.Source{Format: schema.Protobuf, Text: text}, nil)).File()
	m := protobuf.NewTypes(file).Message(file.Messages().Get(0))

	for _, c := range []struct {
		name, payload, want string
		replaced            bool
	}{
		{"the last number wins", "\x08\x02\x08\x03", "(a=-2)", true},
		{"packed and single numbers are joined", "\x10\x07\x08\x00\x12\x02\x08\x09", "(a=0 list=7 list=8 list=9)", false},
		{"messages are merged", "\x1a\x02\x10\x01\x1a\x04\x10\x02\x08\x02", "(m=(a=1 list=1 list=2))", false},
		{"a oneof forgets its earlier members", "\x2a\x02\x08\x02\x20\x01\x2a\x00", "(y=())", true},
		{"another wire type does not count", "\x20\x02\x28\x01\x30\x01", "(x=1){5 0} {6 0}", false},
		{"a part must be whole", "\x1a\x01\x08\x1a\x01\x02", "error: invalid Protobuf data", false},
		{"packed numbers must be whole", "\x12\x01\x80", "error: invalid Protobuf data", false},
	} {
		d := protobuf.NewDecoder()
		got, err := describe(d, m, protobuf.Value{Data: []byte(c.payload)})
		assert.Result(t, c.name, got, err, c.want)
		assert.Equal(t, c.name+": Replaced", d.Replaced, c.replaced)
		d.Close()
	}
}
