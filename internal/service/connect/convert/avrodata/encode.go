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
	"gregor/internal/base/jsontext"
	"gregor/internal/schema/avro"
	"gregor/internal/service/connect/convert/jsondata"
	"gregor/internal/service/connect/convert/values"
)

// Append writes a value. Fields are matched by name, so the value may have another
// schema than the one that the codec was described from, or none.
func (c *Codec) Append(dst []byte, v any) ([]byte, error) {
	if v == nil && !c.keepNull {
		v = c.schema.Default
	}
	e := encoder{out: dst, schemas: c.schemas, keepNull: c.keepNull}
	err := e.value(c.root, v, 0)
	return e.out, err
}

// maxDetours bounds the defaults and failed union branches of one value, since
// both can multiply at every level of a schema.
const maxDetours = 1_000_000

var errDetours = errors.New("the value needs too many defaults or attempts to fit the Avro schema")

type encoder struct {
	out       []byte
	schemas   schemasByType
	keepNull  bool
	inDefault bool // strings stand for bytes
	detours   int
}

func mismatch(t *avro.Type, v any) error {
	return fmt.Errorf("the value (%s) does not fit Avro's %s", connect.TypeName(v), t.Name)
}

func (e *encoder) count(n int) { e.out = binary.AppendVarint(e.out, int64(n)) }

func (e *encoder) text(s string) {
	if !utf8.ValidString(s) {
		s = strings.ToValidUTF8(s, "\ufffd")
	}
	e.count(len(s))
	e.out = append(e.out, s...)
}

func (e *encoder) value(t *avro.Type, v any, depth int) error {
	switch {
	case depth > values.MaxDepth:
		return values.ErrTooDeep
	case e.detours > maxDetours:
		return errDetours
	}
	switch t.Kind {
	case avro.Union:
		return e.union(t, v, depth)
	case avro.Record:
		return e.record(t, v, depth+1)
	case avro.Array, avro.Map:
		return e.collection(t, v, depth+1)
	case avro.Int, avro.Long:
		return e.integer(t, v)
	case avro.Bytes, avro.Fixed:
		return e.bytes(t, v)
	}
	if !e.scalar(t, v) {
		return mismatch(t, v)
	}
	return nil
}

func (e *encoder) scalar(t *avro.Type, v any) bool {
	switch x := v.(type) {
	case nil:
		return t.Kind == avro.Null
	case bool:
		e.out = append(e.out, 0)
		if x {
			e.out[len(e.out)-1] = 1
		}
		return t.Kind == avro.Boolean
	case string:
		if t.Kind == avro.String {
			e.text(x)
			return true
		}
		i := slices.Index(t.Symbols, x)
		e.count(i)
		return i >= 0
	}
	if t.Kind == avro.Float {
		f, ok := values.Float32(v)
		e.out = binary.LittleEndian.AppendUint32(e.out, math.Float32bits(f))
		return ok
	}
	f, ok := values.Float(v)
	e.out = binary.LittleEndian.AppendUint64(e.out, math.Float64bits(f))
	return ok && t.Kind == avro.Double
}

// countOf returns a time as the integer that stands for it in the type.
func (e *encoder) countOf(t *avro.Type, at time.Time) (any, error) {
	switch strings.TrimPrefix(t.Logical, "local-") {
	case "timestamp-millis":
		return values.Count(at, time.Millisecond)
	case "timestamp-micros":
		return values.Count(at, time.Microsecond)
	case "timestamp-nanos":
		return values.Count(at, time.Nanosecond)
	case "time-micros":
		return at.UnixMicro(), connect.TimeSchema().Validate(at)
	}
	return e.schemas[t].Physical(at)
}

func (e *encoder) integer(t *avro.Type, v any) (err error) {
	if at, ok := v.(time.Time); ok {
		if v, err = e.countOf(t, at); err != nil {
			return err
		}
	}
	i, ok := values.Int(v)
	if !ok || (t.Kind == avro.Int && int64(int32(i)) != i) {
		return mismatch(t, v)
	}
	e.out = binary.AppendVarint(e.out, i)
	return nil
}

func (e *encoder) bytes(t *avro.Type, v any) (err error) {
	d, decimal := values.Decimal(v)
	if text, ok := v.(string); ok && e.inDefault {
		v, err = charmap.ISO8859_1.NewEncoder().Bytes([]byte(text))
	} else if decimal {
		v, err = e.schemas[t].Physical(d)
	}
	b, ok := v.([]byte)
	switch {
	case err != nil:
		return err
	case ok && t.Kind == avro.Bytes:
		e.count(len(b))
	case decimal && len(b) < t.Size && t.Size <= baseBudget:
		sign := byte(int8(b[0]) >> 7)
		e.out = append(e.out, bytes.Repeat([]byte{sign}, t.Size-len(b))...)
	case !ok || len(b) != t.Size:
		return mismatch(t, v)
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

func (e *encoder) collection(t *avro.Type, v any, depth int) error {
	s := e.schemas[t]
	if list, ok := v.([]any); ok && t.Kind == avro.Array {
		return block(e, list, func(item any) error { return e.value(t.Element, e.orDefault(s.Elem, item), depth) })
	}
	if connect.KindOf(v) != connect.KindMap || s.Kind != connect.KindMap {
		return mismatch(t, v)
	}
	if t.Kind == avro.Array {
		pair := e.schemas[t.Element]
		return block(e, values.Entries(v), func(entry connect.MapEntry) error {
			return e.record(t.Element, connect.Struct{Schema: pair, Values: []any{entry.Key, entry.Value}}, depth)
		})
	}
	return block(e, values.Entries(v), func(entry connect.MapEntry) error {
		if entry.Key == nil {
			return errors.New("a map of Avro cannot have the key null")
		}
		e.text(values.Literal(entry.Key))
		return e.value(t.Element, e.orDefault(s.Elem, entry.Value), depth)
	})
}

func (e *encoder) orDefault(s *connect.Schema, v any) any {
	if v == nil && s != nil && (!e.keepNull || !s.Optional) {
		return s.Default
	}
	return v
}

func (e *encoder) record(t *avro.Type, v any, depth int) error {
	if t.Name == anythingName {
		return e.anything(t, v, depth)
	}
	x, ok := v.(connect.Struct)
	if !ok || !sameNames(t.Fields, x.Schema.Fields) {
		return e.recordByName(t, v, depth)
	}
	for i, f := range x.Schema.Fields {
		if err := e.value(t.Fields[i].Type, e.orDefault(f.Schema, x.Values[i]), depth); err != nil {
			return values.InField(f.Name, err)
		}
	}
	return nil
}

// sameNames runs for every record, so it does not copy the fields as slices.EqualFunc would.
func sameNames(a []avro.Field, b []connect.Field) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if a[i].Name != b[i].Name {
			return false
		}
	}
	return true
}

// recordByName refuses to drop a field that has a value.
func (e *encoder) recordByName(t *avro.Type, v any, depth int) (err error) {
	if connect.KindOf(v) < connect.KindMap {
		return mismatch(t, v)
	}
	given := map[string]any{}
	for i, entry := range values.Entries(v) {
		if x, ok := v.(connect.Struct); ok {
			entry.Value = e.orDefault(x.Schema.Fields[i].Schema, x.Values[i])
		}
		given[values.Scrub(values.Literal(entry.Key))] = entry.Value
	}
	for _, f := range t.Fields {
		if member, ok := given[f.Name]; ok || f.Attributes["default"] == nil {
			err = e.value(f.Type, member, depth)
		} else {
			err = e.defaultValue(f.Type, f.Attributes["default"], depth)
		}
		if err != nil {
			return values.InField(f.Name, err)
		}
		delete(given, f.Name)
	}
	for _, name := range values.SortedKeys(nil, given) {
		if given[name] != nil {
			return fmt.Errorf("the Avro record %s has no field %q", t.Name, name)
		}
	}
	return nil
}

func (e *encoder) defaultValue(t *avro.Type, doc any, depth int) error {
	text, err := jsontext.Marshal(doc)
	if err != nil {
		return err
	}
	v, err := jsondata.Format{}.Decode(string(text), nil)
	if err != nil {
		return err
	}
	defer func(was bool) { e.inDefault = was }(e.inDefault)
	e.inDefault = true
	e.detours += 1 + len(text)/16
	return e.value(t, v, depth)
}

func (e *encoder) union(t *avro.Type, v any, depth int) error {
	only := t.OnlyBranch()
	name := avroTypes[connect.KindOf(v)]
	if x, ok := v.(connect.Struct); ok {
		name = x.Schema.Name
		if name == values.AvroUnion {
			var i int
			i, v = values.Member(x)
			if i >= 0 && only == nil {
				name = memberName(t, x.Schema.Fields[i])
			}
		}
	}
	switch {
	case v == nil && t.NullBranch >= 0:
		e.count(t.NullBranch)
		return nil
	case only != nil:
		e.count(slices.Index(t.Branches, only))
		return e.value(only, v, depth)
	}
	return e.firstFit(t, name, v, depth)
}

// memberName returns the name of the branch that a field of a union's struct stands for. The field's own name may lack
// the namespace that tells two branches apart.
func memberName(union *avro.Type, member connect.Field) string {
	if slices.ContainsFunc(union.Branches, func(b *avro.Type) bool { return b.Name == member.Schema.Name }) {
		return member.Schema.Name
	}
	return member.Name
}

// firstFit tries the branches with the value's full name, then those with its simple name, those of its logical type, and
// then the others. A value that has the name of a record becomes no other branch.
func (e *encoder) firstFit(t *avro.Type, name string, v any, depth int) error {
	const fullName, simpleName, logicalType, otherName = 0, 1, 2, 3
	_, isDecimal := v.(connect.Decimal)
	rank := func(b *avro.Type) int {
		switch _, simple := values.SplitName(b.Name); {
		case b.Name == name, e.inDefault:
			return fullName
		case simple == name:
			return simpleName
		case isDecimal && b.IsDecimal:
			return logicalType
		}
		return otherName
	}

	start := len(e.out)
	for wanted := range otherName + 1 {
		var ofRecord error
		for i, b := range t.Branches {
			if rank(b) != wanted {
				continue
			}
			e.count(i)
			err := e.value(b, v, depth)
			if err == nil {
				return nil
			}
			if b.Kind == avro.Record && wanted != otherName && !e.inDefault {
				ofRecord = err
			}
			e.out = e.out[:start]
			e.detours++
		}
		if ofRecord != nil {
			return ofRecord
		}
	}
	return mismatch(t, v)
}
