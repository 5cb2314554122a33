// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"encoding/json"
	"fmt"
	"math/big"
	"testing"

	"gregor/internal/testing/assert"
)

func column(t Type) []Field { return []Field{{Name: "c", Type: t}} }

func TestEvolve(t *testing.T) {
	a, upperA, b := Field{Name: "a", Type: Of(Int)}, Field{Name: "A", Type: Of(Int)}, Field{Name: "b", Type: Of(Int)}
	deep := Of(Int)
	for range MaxDepth {
		deep = ListOf(deep)
	}

	for _, c := range []struct {
		has, gets Type
		want      string
	}{
		{Of(Int), Of(Long), "long true"},
		{Of(Long), Of(Int), "long false"},
		{Of(Float), Of(Double), "double true"},
		{DecimalOf(5, 2), DecimalOf(9, 2), "decimal(9, 2) true"},
		{ListOf(Of(Int)), ListOf(Of(Long)), "list<long> true"},
		{StructOf(a), StructOf(b), "struct true"},
		{StructOf(a, b), StructOf(b), "struct false"},
		{DecimalOf(5, 2), DecimalOf(9, 4), "error: has the type decimal(5, 2), and the record has decimal(9, 4)"},
		{Of(Long), Of(Double), "error: has the type long, and the record has double"},
		{Of(Timestamp), Of(TimestampTZ), "error: the record has timestamptz"},
		{StructOf(a), StructOf(upperA), "error: ignore case"},
		{StructOf(a), StructOf(b, b), "error: repeated"},
		{StructOf(a), StructOf(column(StructOf())...), "error: without fields"},
		{StructOf(a), StructOf(column(DecimalOf(39, 0))...), "error: impossible"},
		{StructOf(a), StructOf(column(deep)...), "error: levels deep"},
		{MapOf(StructOf(a), Of(Int)), MapOf(StructOf(b), Of(Int)), "error: key of a map"},
	} {
		current, _, err := Evolve(nil, 0, column(c.has))
		assert.NoError(t, err)
		got, changed, err := Evolve(current, HighestID(current), column(c.gets))
		assert.Result(t, fmt.Sprint(c.has, " with ", c.gets), fmt.Sprint(got[0].Type, " ", changed), err, c.want)
	}
}

func TestJSON(t *testing.T) {
	columns, _, err := Evolve(nil, 0, column(MapOf(Of(String), ListOf(DecimalOf(9, 2)))))
	assert.NoError(t, err)
	text := assert.Must(json.Marshal(Schema{Fields: columns}))
	assert.Equal(t, "text", string(text), `{"type":"struct","schema-id":0,"fields":[{"id":1,"name":"c","required":false,"type":`+
		`{"type":"map","key-id":2,"key":"string","value-id":3,"value":`+
		`{"type":"list","element-id":4,"element":"decimal(9, 2)","element-required":false},"value-required":false}}]}`)

	var read Schema
	assert.NoError(t, json.Unmarshal(text, &read))
	assert.Equal(t, "columns", read.Fields, columns)
	assert.Result(t, "a type of version 3", "", json.Unmarshal([]byte(`"variant"`), new(Type)), "error: not one of format version 2")
}

func TestTheRangeOfEachPrecision(t *testing.T) {
	for precision := 1; precision <= MaxPrecision; precision++ {
		columns := column(DecimalOf(precision, 0))
		limit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(precision)), nil)
		largest := new(big.Int).Sub(limit, big.NewInt(1))
		assert.Equal(t, fmt.Sprint("bytes of precision ", precision), DecimalBytes(precision), largest.BitLen()/8+1)

		for n, fits := range map[*big.Int]bool{largest: true, limit: false, new(big.Int).Lsh(limit, 128): false} {
			for _, encoded := range []*big.Int{n, new(big.Int).Sub(new(big.Int).Lsh(big.NewInt(1), 320), n)} {
				err := Bind(columns, columns).Check([]Value{BytesValue(encoded.FillBytes(make([]byte, 40)))})
				assert.Equal(t, fmt.Sprintf("%x fits precision %d", encoded, precision), err == nil, fits)
			}
		}
	}
}
