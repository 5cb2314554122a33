// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"math"
	"math/big"
	"testing"

	"gregor/internal/testing/assert"
)

func TestPackedRowsOutlastNewColumns(t *testing.T) {
	nested := func(items ...Value) Value { return NestedValue(items) }
	inner := []Field{{Name: "n", Type: Of(Long)}, {Name: "added", Type: Of(Boolean)}}
	fieldsWith := func(inner ...Field) []Field {
		return []Field{{Name: "f", Type: Of(Double)}, {Name: "m", Type: MapOf(Of(String), ListOf(StructOf(inner...)))}}
	}
	rowWith := func(inner ...Value) []Value {
		return []Value{FloatValue(-0.5), nested(StringValue("k"), nested(Value{}, nested(inner...)), StringValue(""), Value{})}
	}

	early, late := fieldsWith(inner[0]), fieldsWith(inner...)
	packed := Bind(early, early).Pack(nil, rowWith(IntValue(math.MinInt64)))
	u := Unpacker{Rest: Bind(late, late).Pack(packed, rowWith(Value{}, BoolValue(false)))}
	assert.Equal(t, "the early row", u.Next(late), rowWith(IntValue(math.MinInt64), Value{}))
	assert.Equal(t, "the late row", u.Next(late), rowWith(Value{}, BoolValue(false)))
	assert.Equal(t, "bytes left", len(u.Rest), 0)
}

func TestScaledInt(t *testing.T) {
	for _, n := range []int64{0, 1, -1, math.MaxInt64, math.MinInt64} {
		var want Int128
		product := new(big.Int).Mul(big.NewInt(n), big.NewInt(1e18))
		product.Mod(product, new(big.Int).Lsh(big.NewInt(1), 128)).FillBytes(want[:])
		assert.Equal(t, big.NewInt(n).String(), ScaledInt(n, 18), want)
	}
}
