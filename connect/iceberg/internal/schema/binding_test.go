// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"fmt"
	"math"
	"testing"

	"gregor/internal/testing/assert"
)

func nested(items ...Value) Value { return NestedValue(items) }

func TestCheck(t *testing.T) {
	const fits, outside = "", "error: outside its range"
	point := StructOf(Field{Name: "x", Type: Of(Int), Required: true})

	for _, c := range []struct {
		column Type
		value  Value
		want   string
	}{
		{Of(Int), Value{}, fits},
		{Of(Boolean), BoolValue(true), fits},
		{Of(Boolean), IntValue(1), "error: a value of another type"},
		{Of(Int), IntValue(math.MinInt32), fits},
		{Of(Int), IntValue(math.MaxInt32 + 1), outside},
		{Of(Date), IntValue(math.MinInt32 - 1), outside},
		{Of(Time), IntValue(microsPerDay - 1), fits},
		{Of(Time), IntValue(microsPerDay), outside},
		{Of(Time), IntValue(-1), outside},
		{Of(Float), FloatValue(math.NaN()), fits},
		{Of(Float), FloatValue(0.1), outside},
		{Of(Double), FloatValue(0.1), fits},
		{DecimalOf(9, 2), BytesValue(nil), outside},
		{Of(UUID), BytesValue(make([]byte, 15)), outside},
		{Type{Kind: Fixed, Length: 2}, BytesValue([]byte{1, 2}), fits},
		{Type{Kind: Fixed, Length: 2}, BytesValue([]byte{1}), outside},
		{Of(Binary), StringValue("\xff"), fits},
		{Of(String), StringValue("\xff"), "error: not UTF-8"},
		{ListOf(Of(Time)), nested(IntValue(0), Value{}, IntValue(-1)), `error: "c.element" has the type time`},
		{MapOf(Of(String), Of(Int)), nested(StringValue("k"), Value{}), fits},
		{MapOf(Of(String), Of(Int)), nested(Value{}, IntValue(1)), `error: "c.key" is required`},
		{MapOf(Of(String), Of(Int)), nested(StringValue("k")), "error: a key without a value"},
		{point, nested(Value{}), `error: "c.x" is required`},
		{point, nested(IntValue(1), IntValue(2)), "error: has 2 values for 1 fields"},
	} {
		err := Bind(column(c.column), column(c.column)).Check([]Value{c.value})
		assert.Result(t, fmt.Sprint(c.value, " as ", c.column), "", err, c.want)
	}
}

func TestColumnsAreBoundByName(t *testing.T) {
	a, b, c := Field{Name: "a", Type: Of(Int)}, Field{Name: "b", Type: Of(Int)}, Field{Name: "c", Type: Of(Int)}
	binding, row := Bind([]Field{a, b, c}, []Field{c, a}), []Value{IntValue(3), IntValue(1)}

	var got []Value
	for _, part := range binding.Parts {
		got = append(got, *part.In(row))
	}
	assert.Equal(t, "the values of a, b and c", got, []Value{IntValue(1), {}, IntValue(3)})
}

func TestAFieldInsideAStructIsFoundAndRequired(t *testing.T) {
	id := Field{Name: "id", Type: Of(Long)}
	columns, _, err := Evolve(nil, 0, []Field{{Name: "list", Type: ListOf(StructOf(id))}, {Name: "key", Type: StructOf(id)}})
	assert.NoError(t, err)
	path := Path{"key", "id"}

	found, positions, _ := Find(columns, path)
	assert.Equal(t, "the path of its id", PathOf(columns, found.ID), path)
	assert.Equal(t, "its value", At([]Value{{}, nested(IntValue(7))}, positions), IntValue(7))
	assert.Equal(t, "its value in a null struct", At([]Value{{}, {}}, positions), Value{})
	_, _, inList := Find(columns, Path{"list", "element", "id"})
	assert.Equal(t, "a field inside a list is found", inList, false)

	required := Require(columns, path)
	assert.Equal(t, "list, key and key.id are required",
		[]bool{required[0].Required, required[1].Required, required[1].Type.Fields[0].Required}, []bool{false, true, true})
	assert.Equal(t, "key.id is required in the original", columns[1].Type.Fields[0].Required, false)
}
