// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"unicode/utf8"

	library "github.com/twmb/avro"

	"gregor/internal/base/jsontext"
	"gregor/internal/schema/avro"
)

// maxDecimalDigits bounds the time to convert a number. Longer decimals of Avro are shown as bytes.
const maxDecimalDigits = 1000

// avroReader validates Avro's binary encoding without allocating, and writes
// JSON if out is not nil.
type avroReader struct {
	avro.Reader
	out   []byte
	style Style
	steps int
	limit int // of out

	// trial is set for the styles that name the branches which JSON leaves open.
	trial *branchTrial
	// pointer is the place of the value in progress, in the style hinted.
	pointer []byte
	// branches collects Hints.Branches.
	branches map[string]string
}

func (r *avroReader) read(t *avro.Type, payload []byte) error {
	r.Rest = payload
	r.steps = stepsFor(payload)
	r.value(t, 0)
	if len(r.Rest) > 0 {
		r.Fail(fmt.Errorf("%d bytes follow the end of the value", len(r.Rest)))
	}
	return r.Err
}

func (r *avroReader) write(text string) {
	if r.out != nil {
		r.out = append(r.out, text...)
	}
}

func (r *avroReader) writeQuoted(text string) {
	if r.out != nil {
		r.out = jsontext.AppendQuoted(r.out, text)
	}
}

func (r *avroReader) value(t *avro.Type, depth int) {
	r.steps--
	switch {
	case r.steps < 0:
		r.Fail(errTooComplex)
	case depth > maxDepth:
		r.Fail(errTooDeep)
	case len(r.out) > r.limit:
		r.Fail(errJSONLimit)
	}
	if r.Err != nil {
		return
	}
	switch t.Kind {
	case avro.Null:
		r.write("null")
	case avro.Boolean:
		r.boolean()
	case avro.Int, avro.Long:
		r.integer(t)
	case avro.Float:
		r.float(float64(r.Float()), 32)
	case avro.Double:
		r.float(r.Double(), 64)
	case avro.String:
		r.text()
	case avro.Bytes:
		r.bytes(t, r.Bytes())
	case avro.Fixed:
		r.bytes(t, r.Fixed(int64(t.Size)))
	case avro.Enum:
		if i, ok := r.Index(t); ok {
			r.writeQuoted(t.Symbols[i])
		}
	case avro.Union:
		r.union(t, depth)
	case avro.Record:
		r.record(t, depth)
	case avro.Array:
		r.blocks(t, depth, "[", "]")
	case avro.Map:
		r.blocks(t, depth, "{", "}")
	}
}

func (r *avroReader) boolean() {
	b := r.Byte()
	if b > 1 {
		r.Fail(errors.New("a boolean is neither 0 nor 1"))
	}
	r.write(strconv.FormatBool(b == 1))
}

func (r *avroReader) integer(t *avro.Type) {
	v := r.Long()
	if t.Kind == avro.Int && v != int64(int32(v)) {
		r.Fail(errors.New("an int has more than 32 bits"))
	}
	if r.out != nil {
		r.out = strconv.AppendInt(r.out, v, 10)
	}
}

func (r *avroReader) float(v float64, bits int) {
	if r.out == nil {
		return
	}
	switch size := math.Abs(v); {
	case math.IsNaN(v):
		r.write(`"NaN"`)
	case math.IsInf(v, 1):
		r.write(`"Infinity"`)
	case math.IsInf(v, -1):
		r.write(`"-Infinity"`)
	case v == 0 && math.Signbit(v):
		r.write("-0.0") // Java reads -0 as an integer, which has no sign.
	case size >= 1e-6 && size < 1e21:
		r.out = strconv.AppendFloat(r.out, v, 'f', -1, bits)
	default:
		r.out = strconv.AppendFloat(r.out, v, 'g', -1, bits)
	}
}

func (r *avroReader) text() []byte {
	b := r.Bytes()
	if !utf8.Valid(b) {
		r.Fail(errNotUTF8)
	}
	if r.out != nil {
		r.out = jsontext.AppendQuoted(r.out, b)
	}
	return b
}

func (r *avroReader) bytes(t *avro.Type, b []byte) {
	switch {
	case r.out == nil:
	case t.IsDecimal && r.style != TaggedUnions && t.Scale >= 0 && max(t.Scale, 3*len(b)) <= maxDecimalDigits:
		r.limit -= slowValueCost
		r.write(library.RatFromBytes(b, t.Scale).FloatString(t.Scale))
	case r.style != TaggedUnions && isDecimalType(t) && readsAsDecimal(unpadded(b)):
		r.Fail(errors.New("the decimal can be shown only as its bytes, and those look like another number"))
	default:
		latin1 := make([]byte, 0, 2*len(b))
		for _, c := range b {
			latin1 = utf8.AppendRune(latin1, rune(c))
		}
		r.out = jsontext.AppendQuoted(r.out, latin1)
	}
}

func (r *avroReader) union(t *avro.Type, depth int) {
	i, ok := r.Index(t)
	if !ok {
		return
	}

	branch := t.Branches[i]
	if r.style == TaggedUnions && branch.Kind != avro.Null {
		r.write("{")
		r.writeQuoted(branch.Name)
		r.write(":")
		r.value(branch, depth)
		r.write("}")
		return
	}

	start := len(r.out)
	r.value(branch, depth)
	if r.trial != nil && r.Err == nil && branch.Kind != avro.Null && !r.trial.keeps(t, i, r.out[start:], r.pointer, r.branches) {
		r.nameBranch(branch.Name, start)
	}
}

// nameBranch names the branch of the value that was written last, from start on.
func (r *avroReader) nameBranch(name string, start int) {
	if r.style == Exact {
		opening := append(jsontext.AppendQuoted([]byte{'{'}, name), ':')
		r.out = append(slices.Insert(r.out, start, opening...), '}')
		return
	}

	if r.branches == nil {
		r.branches = map[string]string{}
	}
	r.branches[string(r.pointer)] = name
	r.limit -= len(r.pointer) + len(name)
}

func (r *avroReader) record(t *avro.Type, depth int) {
	r.write("{")
	for i := range t.Fields {
		f := &t.Fields[i]
		if i > 0 {
			r.write(",")
		}
		r.writeQuoted(f.Name)
		r.write(":")
		outer := len(r.pointer)
		if r.style == hinted {
			r.pointer = appendPointerStep(r.pointer, f.Name)
		}
		r.value(f.Type, depth+1)
		r.pointer = r.pointer[:outer]
		if r.Err != nil {
			r.Err = inside(f.Name, r.Err)
			return
		}
	}
	r.write("}")
}

func (r *avroReader) blocks(t *avro.Type, depth int, opening, closing string) {
	r.write(opening)
	index := 0
	for count, size, declared := r.Block(); count != 0; count, size, declared = r.Block() {
		before := len(r.Rest)
		for ; count > 0 && r.Err == nil; count-- {
			r.item(t, index, depth)
			index++
		}
		if declared && size != int64(before-len(r.Rest)) {
			r.Fail(errors.New("a block does not have the size that it declares"))
		}
	}
	r.write(closing)
}

func (r *avroReader) item(t *avro.Type, index, depth int) {
	if index > 0 {
		r.write(",")
	}

	var key []byte
	if t.Kind == avro.Map {
		key = r.text()
		r.write(":")
	}

	outer := len(r.pointer)
	switch {
	case r.style != hinted:
	case t.Kind == avro.Map:
		r.pointer = appendPointerStep(r.pointer, key)
	default:
		r.pointer = appendPointerStep(r.pointer, strconv.Itoa(index))
	}
	r.value(t.Element, depth+1)
	r.pointer = r.pointer[:outer]
}
