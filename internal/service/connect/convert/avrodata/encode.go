// SPDX-License-Identifier: Apache-2.0

package avrodata

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"gregor/connect"
	"gregor/internal/service/connect/convert/jsondata"
	"gregor/internal/service/connect/convert/values"
)

// Append writes a value. Fields are matched by name, so the value may have another
// schema than the one that the codec was described from, or none.
func (c *Codec) Append(dst []byte, v any) ([]byte, error) {
	if v == nil && !c.keepNull {
		v = c.schema.Default
	}
	e := encoder{out: dst, keepNull: c.keepNull}
	err := e.value(c.root, v, 0)
	return e.out, err
}

// maxDetours bounds the defaults and failed union branches of one value, since
// both can multiply at every level of a schema.
const maxDetours = 1_000_000

var errDetours = errors.New("the value needs too many defaults or attempts to fit the Avro schema")

type encoder struct {
	out       []byte
	keepNull  bool
	inDefault bool // strings stand for bytes
	detours   int
}

func mismatch(n *node, v any) error {
	return fmt.Errorf("the value (%s) does not fit Avro's %s", connect.TypeName(v), n.name)
}

func (e *encoder) count(n int) { e.out = binary.AppendVarint(e.out, int64(n)) }

func (e *encoder) text(s string) {
	if !utf8.ValidString(s) {
		s = strings.ToValidUTF8(s, "\ufffd")
	}
	e.count(len(s))
	e.out = append(e.out, s...)
}

func (e *encoder) value(n *node, v any, depth int) error {
	switch {
	case depth > values.MaxDepth:
		return values.ErrTooDeep
	case e.detours > maxDetours:
		return errDetours
	}
	switch n.kind {
	case unionType:
		return e.union(n, v, depth)
	case recordType:
		return e.record(n, v, depth+1)
	case arrayType, mapType:
		return e.collection(n, v, depth+1)
	case intType, longType:
		return e.integer(n, v)
	case bytesType, fixedType:
		return e.bytes(n, v)
	}
	if !e.scalar(n, v) {
		return mismatch(n, v)
	}
	return nil
}

func (e *encoder) scalar(n *node, v any) bool {
	switch x := v.(type) {
	case nil:
		return n.kind == nullType
	case bool:
		e.out = append(e.out, 0)
		if x {
			e.out[len(e.out)-1] = 1
		}
		return n.kind == booleanType
	case string:
		if n.kind == stringType {
			e.text(x)
			return true
		}
		i := slices.Index(n.symbols, x)
		e.count(i)
		return i >= 0
	}
	f, ok := values.Float(v)
	if n.kind == floatType {
		e.out = binary.LittleEndian.AppendUint32(e.out, math.Float32bits(float32(f)))
		return ok
	}
	e.out = binary.LittleEndian.AppendUint64(e.out, math.Float64bits(f))
	return ok && n.kind == doubleType
}

func (e *encoder) integer(n *node, v any) (err error) {
	if t, ok := v.(time.Time); ok {
		switch strings.TrimPrefix(n.logical, "local-") {
		case "timestamp-millis":
			v = t.UnixMilli()
		case "timestamp-micros", "time-micros":
			v = t.UnixMicro()
		case "timestamp-nanos":
			v = t.UnixNano()
		default:
			if v, err = n.schema.Physical(v); err != nil {
				return err
			}
		}
	}
	i, ok := values.Int(v)
	if !ok || n.kind == intType && int64(int32(i)) != i {
		return mismatch(n, v)
	}
	e.out = binary.AppendVarint(e.out, i)
	return nil
}

func (e *encoder) bytes(n *node, v any) (err error) {
	d, decimal := values.Decimal(v)
	if text, ok := v.(string); ok && e.inDefault {
		v, err = charmap.ISO8859_1.NewEncoder().Bytes([]byte(text))
	} else if decimal {
		v, err = n.schema.Physical(d)
	}
	b, ok := v.([]byte)
	switch {
	case err != nil:
		return err
	case ok && n.kind == bytesType:
		e.count(len(b))
	case decimal && len(b) < n.size && n.size <= baseBudget:
		sign := byte(int8(b[0]) >> 7)
		e.out = append(e.out, bytes.Repeat([]byte{sign}, n.size-len(b))...)
	case !ok || len(b) != n.size:
		return mismatch(n, v)
	}
	e.out = append(e.out, b...)
	return nil
}

func block[T any](e *encoder, items []T, write func(T) error) error {
	if len(items) > 0 {
		e.count(len(items))
	}
	for _, item := range items {
		if err := write(item); err != nil {
			return err
		}
	}
	e.count(0)
	return nil
}

func (e *encoder) collection(n *node, v any, depth int) error {
	if list, ok := v.([]any); ok && n.kind == arrayType {
		return block(e, list, func(item any) error { return e.value(n.elem, e.orDefault(n.schema.Elem, item), depth) })
	}
	if connect.KindOf(v) != connect.KindMap || n.schema.Kind != connect.KindMap {
		return mismatch(n, v)
	}
	return block(e, values.Entries(v), func(entry connect.MapEntry) error {
		if n.kind == arrayType {
			return e.record(n.elem, connect.Struct{Schema: n.elem.schema, Values: []any{entry.Key, entry.Value}}, depth)
		}
		e.text(values.Literal(entry.Key))
		return e.value(n.elem, e.orDefault(n.schema.Elem, entry.Value), depth)
	})
}

func (e *encoder) orDefault(s *connect.Schema, v any) any {
	if v == nil && s != nil && (!e.keepNull || !s.Optional) {
		return s.Default
	}
	return v
}

func (e *encoder) record(n *node, v any, depth int) error {
	if n.name == anythingName {
		return e.anything(n, v, depth)
	}
	x, ok := v.(connect.Struct)
	if !ok || !slices.EqualFunc(n.fields, x.Schema.Fields, func(a field, b connect.Field) bool { return a.name == b.Name }) {
		return e.recordByName(n, v, depth)
	}
	for i, f := range x.Schema.Fields {
		if err := e.value(n.fields[i].typ, e.orDefault(f.Schema, x.Values[i]), depth); err != nil {
			return values.InField(f.Name, err)
		}
	}
	return nil
}

// recordByName refuses to drop a field that has a value.
func (e *encoder) recordByName(n *node, v any, depth int) (err error) {
	if connect.KindOf(v) < connect.KindMap {
		return mismatch(n, v)
	}
	given := map[string]any{}
	for i, entry := range values.Entries(v) {
		if x, ok := v.(connect.Struct); ok {
			entry.Value = e.orDefault(x.Schema.Fields[i].Schema, x.Values[i])
		}
		given[values.Scrub(values.Literal(entry.Key))] = entry.Value
	}
	for _, f := range n.fields {
		if member, ok := given[f.name]; ok || f.doc.Get("default") == nil {
			err = e.value(f.typ, member, depth)
		} else {
			err = e.defaultValue(f.typ, f.doc.Get("default"), depth)
		}
		if err != nil {
			return values.InField(f.name, err)
		}
		delete(given, f.name)
	}
	for _, name := range values.SortedKeys(nil, given) {
		if given[name] != nil {
			return fmt.Errorf("the Avro record %s has no field %q", n.name, name)
		}
	}
	return nil
}

func (e *encoder) defaultValue(n *node, doc any, depth int) error {
	text := jsondata.Document(doc)
	v, err := jsondata.Format{}.Decode(text, nil)
	if err != nil {
		return err
	}
	defer func(was bool) { e.inDefault = was }(e.inDefault)
	e.inDefault = true
	e.detours += 1 + len(text)/16
	return e.value(n, v, depth)
}

func (e *encoder) union(n *node, v any, depth int) error {
	only := n.only()
	name := avroTypes[connect.KindOf(v)]
	if x, ok := v.(connect.Struct); ok {
		name = x.Schema.Name
		if name == values.AvroUnion {
			var i int
			i, v = values.Member(x)
			if i >= 0 {
				name = x.Schema.Fields[i].Name
			}
		}
	}
	switch {
	case v == nil && n.null >= 0:
		e.count(n.null)
		return nil
	case only != nil:
		e.count(slices.Index(n.branches, only))
		return e.value(only, v, depth)
	}
	return e.firstFit(n, name, v, depth)
}

// firstFit tries the branches with the value's name before the others.
func (e *encoder) firstFit(n *node, name string, v any, depth int) error {
	start := len(e.out)
	for _, named := range []bool{true, false} {
		for i, b := range n.branches {
			if _, simple := values.SplitName(b.name); named != (b.name == name || simple == name || e.inDefault) {
				continue
			}
			e.count(i)
			if e.value(b, v, depth) == nil {
				return nil
			}
			e.out = e.out[:start]
			e.detours++
		}
	}
	return mismatch(n, v)
}
