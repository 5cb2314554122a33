// SPDX-License-Identifier: Apache-2.0

package datafile

import (
	"bytes"
	"fmt"
	"math"
	"testing"

	"gregor/connect/iceberg/internal/schema"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func TestOnlyRepeatedValuesGetADictionary(t *testing.T) {
	columns, _, err := schema.Evolve(nil, 0, []schema.Field{
		{Name: "repeated", Type: schema.Of(schema.String)}, {Name: "unique", Type: schema.Of(schema.Long)},
		{Name: "zeros", Type: schema.ListOf(schema.Of(schema.Double))}, {Name: "price", Type: schema.DecimalOf(38, 18)},
	})
	assert.NoError(t, err)
	doubles := []schema.Value{schema.FloatValue(0), {}, schema.FloatValue(math.Copysign(0, -1)), schema.FloatValue(math.NaN())}
	row := func(i int) []schema.Value {
		price := schema.ScaledInt(int64(i%7-3), 18)
		return []schema.Value{
			schema.StringValue(fmt.Sprint("page ", i%50)), schema.IntValue(int64(i)),
			schema.NestedValue(doubles[i%4:]), schema.BytesValue(price[:]),
		}
	}

	var file bytes.Buffer
	random := seeds.Random(t)
	rows, bufferBytes := 200+random.IntN(20_000), 8<<10+random.IntN(1<<20)
	w, binding := NewWriter(&file, columns, "zstd", bufferBytes), schema.Bind(columns, columns)
	for i := range rows {
		assert.NoError(t, w.Write(binding, row(i)))
		if w.Buffered() >= bufferBytes {
			assert.NoError(t, w.EndRowGroup())
		}
	}
	assert.Equal(t, "start of the first row group", assert.Must(w.Close()).SplitOffsets[0], int64(len("PAR1")))
	assert.Equal(t, "ids with a dictionary", w.dictionaries, dictionaries{1: true, 4: true, 5: true})

	read := 0
	assert.NoError(t, Read(bytes.NewReader(file.Bytes()), int64(file.Len()), columns, func(got []schema.Value) error {
		if !bytes.Equal(binding.Pack(nil, got), binding.Pack(nil, row(read))) {
			return fmt.Errorf("row %d is %v, want %v", read, got, row(read))
		}
		read++
		return nil
	}))
	assert.Equal(t, "rows", read, rows)
}
