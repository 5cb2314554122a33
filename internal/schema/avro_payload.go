// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"
	"unicode/utf8"

	"github.com/twmb/avro"
)

const maxDecimalDigits = 1000 // longer decimals are shown as bytes

var (
	errTruncated = errors.New("the payload ends too early")
	errNotUTF8   = errors.New("a string is not valid UTF-8")
)

// avroReader validates Avro's binary encoding without allocating, and writes
// JSON if out is not nil. After the first error all reads return zero.
type avroReader struct {
	in, out []byte
	style   Style
	steps   int
	limit   int // of out
	err     error
}

func (r *avroReader) read(t *avroType, payload []byte) error {
	r.in, r.steps = payload, stepsFor(payload)
	r.value(t, 0)
	if len(r.in) > 0 {
		r.fail(fmt.Errorf("%d bytes follow the end of the value", len(r.in)))
	}
	return r.err
}

func (r *avroReader) fail(err error) {
	r.in = nil
	if r.err == nil {
		r.err = err
	}
}

func (r *avroReader) long() int64 {
	v, n := binary.Varint(r.in)
	switch {
	case n == 0:
		r.fail(errTruncated)
	case n < 0:
		r.fail(errors.New("a number has more than 64 bits"))
	default:
		r.in = r.in[n:]
	}
	return v
}

func (r *avroReader) take(n int64) (b []byte) {
	switch {
	case n < 0:
		r.fail(errors.New("a length is negative"))
	case n > int64(len(r.in)):
		r.fail(errTruncated)
	default:
		b, r.in = r.in[:n], r.in[n:]
	}
	return b
}

func (r *avroReader) index(of string, count int) (int64, bool) {
	i := r.long()
	if i < 0 || i >= int64(count) {
		r.fail(fmt.Errorf("the %s has no index %d", of, i))
	}
	return i, r.err == nil
}

func (r *avroReader) write(text string) {
	if r.out != nil {
		r.out = append(r.out, text...)
	}
}

func (r *avroReader) writeQuoted(text string) {
	if r.out != nil {
		r.out = appendQuoted(r.out, text)
	}
}

func (r *avroReader) value(t *avroType, depth int) {
	r.steps--
	switch {
	case r.steps < 0:
		r.fail(errTooComplex)
	case depth > maxDepth:
		r.fail(errTooDeep)
	case len(r.out) > r.limit:
		r.fail(errJSONLimit)
	}
	if r.err != nil {
		return
	}
	switch t.kind {
	case "null":
		r.write("null")
	case "boolean":
		r.boolean()
	case "int", "long":
		r.integer(t)
	case "float":
		r.float(r.take(4))
	case "double":
		r.float(r.take(8))
	case "string":
		r.text()
	case "bytes":
		r.bytes(t, r.take(r.long()))
	case "fixed":
		r.bytes(t, r.take(int64(t.size)))
	case "enum":
		if i, ok := r.index("enum", len(t.symbols)); ok {
			r.writeQuoted(t.symbols[i])
		}
	case "union":
		r.union(t, depth)
	case "record":
		r.record(t, depth)
	case "array":
		r.blocks(t, depth, "[", "]")
	case "map":
		r.blocks(t, depth, "{", "}")
	}
}

func (r *avroReader) boolean() {
	if b := r.take(1); b == nil || b[0] > 1 {
		r.fail(errors.New("a boolean is neither 0 nor 1"))
	} else {
		r.write(strconv.FormatBool(b[0] == 1))
	}
}

func (r *avroReader) integer(t *avroType) {
	if v := r.long(); v != int64(int32(v)) && t.kind == "int" {
		r.fail(errors.New("an int has more than 32 bits"))
	} else if r.out != nil {
		r.out = strconv.AppendInt(r.out, v, 10)
	}
}

func (r *avroReader) float(b []byte) {
	if r.out == nil || b == nil {
		return
	}
	v := float64(math.Float32frombits(binary.LittleEndian.Uint32(b)))
	if len(b) == 8 {
		v = math.Float64frombits(binary.LittleEndian.Uint64(b))
	}
	switch size := math.Abs(v); {
	case math.IsNaN(v):
		r.write(`"NaN"`)
	case math.IsInf(v, 1):
		r.write(`"Infinity"`)
	case math.IsInf(v, -1):
		r.write(`"-Infinity"`)
	case size >= 1e-6 && size < 1e21:
		r.out = strconv.AppendFloat(r.out, v, 'f', -1, 8*len(b))
	default:
		r.out = strconv.AppendFloat(r.out, v, 'g', -1, 8*len(b))
	}
}

func (r *avroReader) text() {
	if b := r.take(r.long()); !utf8.Valid(b) {
		r.fail(errNotUTF8)
	} else if r.out != nil {
		r.out = appendQuoted(r.out, b)
	}
}

func (r *avroReader) bytes(t *avroType, b []byte) {
	switch {
	case r.out == nil:
	case t.decimal && r.style == Plain && t.scale >= 0 && max(t.scale, 3*len(b)) <= maxDecimalDigits:
		r.limit -= slowValueCost
		r.write(avro.RatFromBytes(b, t.scale).FloatString(t.scale))
	default:
		latin1 := make([]byte, 0, 2*len(b))
		for _, c := range b {
			latin1 = utf8.AppendRune(latin1, rune(c))
		}
		r.out = appendQuoted(r.out, latin1)
	}
}

func (r *avroReader) union(t *avroType, depth int) {
	i, ok := r.index("union", len(t.branches))
	if !ok {
		return
	}
	branch := t.branches[i]
	if r.style == Plain || branch.kind == "null" {
		r.value(branch, depth)
		return
	}
	r.write("{")
	r.writeQuoted(branch.name)
	r.write(":")
	r.value(branch, depth)
	r.write("}")
}

func (r *avroReader) record(t *avroType, depth int) {
	r.write("{")
	for i := range t.fields {
		f := &t.fields[i]
		if i > 0 {
			r.write(",")
		}
		r.writeQuoted(f.name)
		r.write(":")
		r.value(f.typ, depth+1)
		if r.err != nil {
			r.err = inside(f.name, r.err)
			return
		}
	}
	r.write("}")
}

func (r *avroReader) blocks(t *avroType, depth int, opening, closing string) {
	r.write(opening)
	separator := ""
	for count := r.long(); count != 0; count = r.long() {
		sized, remaining := count < 0, int64(0)
		if sized {
			size := r.long()
			count, remaining = -count, int64(len(r.in))-size
		}
		for ; count != 0 && r.err == nil; count-- {
			r.write(separator)
			separator = ","
			if t.kind == "map" {
				r.text()
				r.write(":")
			}
			r.value(t.element, depth+1)
		}
		if sized && remaining != int64(len(r.in)) {
			r.fail(errors.New("a block does not have the size that it declares"))
		}
	}
	r.write(closing)
}
