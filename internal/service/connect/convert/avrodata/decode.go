// SPDX-License-Identifier: Apache-2.0

package avrodata

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"gregor/connect"
	"gregor/internal/service/connect/convert/values"
)

// Nulls and empty records take no bytes, so a few bytes can announce billions of
// them. A record may have baseBudget values, and budgetPerByte more for each byte.
const (
	baseBudget    = 100_000
	budgetPerByte = 16
)

var (
	errShort    = errors.New("the Avro data ends too early")
	errTooLarge = errors.New("the Avro data has too many values for its size")
)

// Decode reads one value. That of a recursive type comes without a schema.
func (c *Codec) Decode(b []byte) (connect.Data, error) {
	d := decoder{rest: b, budget: baseBudget + budgetPerByte*len(b)}
	v := d.value(c.root, c.schema, 0)
	switch {
	case d.err != nil:
		return connect.Data{}, d.err
	case len(d.rest) > 0:
		return connect.Data{}, fmt.Errorf("%d bytes are left after the Avro value", len(d.rest))
	case !c.finite:
		return connect.Data{Value: values.Schemaless(v)}, nil
	}
	return connect.Data{Schema: c.schema, Value: v}, nil
}

// A decoder keeps its first error and returns zero values from then on.
type decoder struct {
	rest   []byte
	budget int
	err    error
}

func (d *decoder) fail(err error) { d.err, d.rest = cmp.Or(d.err, err), nil }

func (d *decoder) check(v any, err error) any {
	if err != nil {
		d.fail(err)
	}
	return v
}

func (d *decoder) long() int64 {
	n, size := binary.Varint(d.rest)
	if size <= 0 {
		d.fail(errShort)
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

func (d *decoder) take(n int64) (b []byte) {
	if n < 0 || n > int64(len(d.rest)) {
		d.fail(errShort)
		return make([]byte, 8)
	}
	b, d.rest = d.rest[:n], d.rest[n:]
	return b
}

func (d *decoder) index(n *node, count int) (int, bool) {
	i := d.long()
	if i < 0 || i >= int64(count) {
		d.fail(fmt.Errorf("the Avro %s has no member %d", kindNames[n.kind], i))
	}
	return int(i), d.err == nil
}

func (d *decoder) value(n *node, s *connect.Schema, depth int) any {
	d.budget--
	if d.budget < 0 {
		d.fail(errTooLarge)
	}
	if depth > values.MaxDepth {
		d.fail(values.ErrTooDeep)
	}
	if d.err != nil {
		return nil
	}
	switch n.kind {
	case booleanType:
		return d.take(1)[0] != 0
	case intType, longType:
		return d.check(s.Logical(d.check(values.Narrow(d.long(), s.Kind))))
	case floatType:
		return math.Float32frombits(binary.LittleEndian.Uint32(d.take(4)))
	case doubleType:
		return math.Float64frombits(binary.LittleEndian.Uint64(d.take(8)))
	case stringType:
		return string(d.take(d.long()))
	case bytesType:
		return d.check(s.Logical(bytes.Clone(d.take(d.long()))))
	case fixedType:
		return d.check(s.Logical(bytes.Clone(d.take(int64(n.size)))))
	case enumType:
		if i, ok := d.index(n, len(n.symbols)); ok {
			return n.symbols[i]
		}
	case arrayType, mapType:
		return d.collection(n, s, depth+1)
	case recordType:
		return d.record(n, s, depth+1)
	case unionType:
		return d.union(n, s, depth)
	}
	return nil
}

func (d *decoder) blocks(item func()) {
	for count := d.long(); count != 0; count = d.long() {
		if count < 0 {
			count = -count
			d.long() // the block's size in bytes
		}
		for ; count > 0 && d.err == nil; count-- {
			item()
		}
	}
}

func (d *decoder) collection(n *node, s *connect.Schema, depth int) any {
	if n.kind == mapType {
		m := map[string]any{}
		d.blocks(func() {
			key := string(d.take(d.long()))
			m[key] = d.value(n.elem, s.Elem, depth)
		})
		return m
	}
	if s.Kind == connect.KindArray {
		list := []any{}
		d.blocks(func() { list = append(list, d.value(n.elem, s.Elem, depth)) })
		return list
	}
	entries, pair := connect.Map{}, n.elem.schema
	d.blocks(func() {
		if e, ok := d.value(n.elem, pair, depth).(connect.Struct); ok {
			entries = append(entries, connect.MapEntry{Key: e.Values[0], Value: e.Values[1]})
		}
	})
	return values.FromEntries(&connect.Schema{Key: pair.Fields[0].Schema}, entries)
}

func (d *decoder) record(n *node, s *connect.Schema, depth int) any {
	v := connect.NewStruct(s)
	for i := range n.fields {
		v.Values[i] = d.value(n.fields[i].typ, s.Fields[i].Schema, depth)
	}
	if n.name == anythingName {
		_, member := values.Member(v)
		return member
	}
	return v
}

func (d *decoder) union(n *node, s *connect.Schema, depth int) any {
	i, ok := d.index(n, len(n.branches))
	if !ok || i == n.null {
		return nil
	}
	branch := n.branches[i]
	if n.only() != nil {
		return d.value(branch, s, depth)
	}
	if 0 <= n.null && n.null < i {
		i--
	}
	v := connect.NewStruct(s)
	v.Values[i] = d.value(branch, s.Fields[i].Schema, depth)
	return v
}
