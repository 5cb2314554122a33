// SPDX-License-Identifier: Apache-2.0

package datafile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"

	"gregor/connect/iceberg/internal/manifest"
	"gregor/connect/iceberg/internal/schema"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func randomFields(r *rand.Rand, depth int) (fields []schema.Field) {
	for i := range 1 + r.IntN(4) {
		fields = append(fields, schema.Field{Name: fmt.Sprint("f", 9-i), Type: randomType(r, depth)})
	}
	return fields
}

func randomType(r *rand.Rand, depth int) schema.Type {
	if depth > 0 && r.IntN(2) == 0 {
		return []schema.Type{
			schema.StructOf(randomFields(r, depth-1)...), schema.ListOf(randomType(r, depth-1)),
			schema.MapOf(randomType(r, 0), randomType(r, depth-1)),
		}[r.IntN(3)]
	}

	switch kind := schema.Boolean + schema.Kind(r.IntN(int(schema.Binary))); kind {
	case schema.Decimal:
		return schema.DecimalOf(1+r.IntN(schema.MaxPrecision), r.IntN(2))
	case schema.Fixed:
		return schema.Type{Kind: kind, Length: 1 + r.IntN(20)}
	default:
		return schema.Of(kind)
	}
}

func randomValue(r *rand.Rand, f schema.Field) schema.Value {
	if !f.Required && r.IntN(5) == 0 {
		return schema.Value{}
	}

	var items []schema.Value
	switch t := f.Type; t.Kind {
	case schema.Boolean:
		return schema.BoolValue(r.IntN(2) == 0)
	case schema.Int, schema.Date:
		return schema.IntValue(int64(int32(r.Uint32())))
	case schema.Time:
		return schema.IntValue(r.Int64N(86400e6))
	case schema.Long, schema.Timestamp, schema.TimestampTZ:
		return schema.IntValue(int64(r.Uint64()))
	case schema.Float, schema.Double:
		return schema.FloatValue([]float64{float64(r.Float32()), math.NaN(), math.Inf(-1)}[r.IntN(3)])
	case schema.Decimal:
		n, _ := new(big.Int).SetString(strings.Repeat("9", []int{1, t.Precision}[r.IntN(2)]), 10)
		if r.IntN(2) == 0 {
			n.Sub(new(big.Int).Lsh(big.NewInt(1), 160), n)
		}
		return schema.BytesValue(n.FillBytes(make([]byte, 20)))
	case schema.UUID, schema.Fixed:
		return schema.StringValue(fmt.Sprintf("%020d", r.Uint64())[:cmp.Or(t.Length, 16)])
	case schema.String, schema.Binary:
		return schema.StringValue(strings.Repeat(fmt.Sprint(r.IntN(100)), r.IntN(20)))
	case schema.Struct:
		items = randomRow(r, t.Fields)
	default:
		for range r.IntN(4) {
			items = append(items, randomRow(r, t.Fields)...)
		}
	}
	return schema.NestedValue(items)
}

func randomRow(r *rand.Rand, fields []schema.Field) (row []schema.Value) {
	for _, f := range fields {
		row = append(row, randomValue(r, f))
	}
	return row
}

func text(fields []schema.Field, items []schema.Value) string {
	var parts []string
	for i, v := range items {
		t, part := fields[i%len(fields)].Type, "null"
		switch {
		case v.IsNull():
		case t.Kind.IsNested():
			part = text(t.Fields, v.Items())
		case t.Kind == schema.Decimal:
			part = fmt.Sprint(v.Unscaled())
		case v.Form() == schema.BytesForm:
			part = fmt.Sprintf("%q", v.Text())
		case v.Form() == schema.FloatForm:
			part = fmt.Sprint(v.Float())
		default:
			part = fmt.Sprint(v.Int())
		}
		parts = append(parts, part)
	}
	return fmt.Sprint(parts)
}

func evolved(t *testing.T, columns []schema.Field, fields ...schema.Field) []schema.Field {
	t.Helper()
	columns, _, err := schema.Evolve(columns, max(100*min(1, len(columns)), schema.HighestID(columns)), fields)
	assert.NoError(t, err)
	return columns
}

func written(t *testing.T, columns []schema.Field, rows ...[]schema.Value) ([]byte, manifest.DataFile) {
	t.Helper()
	var file bytes.Buffer
	w, b := NewWriter(&file, columns, "snappy", 4<<10), schema.Bind(columns, columns)
	for _, row := range rows {
		assert.NoError(t, b.Check(row))
		assert.NoError(t, w.Write(b, row))
		if w.Buffered() > 100<<10 {
			assert.NoError(t, w.EndRowGroup())
		}
	}

	described := assert.Must(w.Close())
	return file.Bytes(), described
}

func readText(file []byte, columns []schema.Field) (rows []string, err error) {
	err = Read(bytes.NewReader(file), int64(len(file)), columns, func(row []schema.Value) error {
		rows = append(rows, text(columns, row))
		return nil
	})
	return rows, err
}

func TestSimRandomRowsAreReadAsWritten(t *testing.T) {
	for seed := range seeds.All(t, 60, 3) {
		r := rand.New(rand.NewPCG(seed, 0))
		columns := evolved(t, nil, randomFields(r, 3)...)
		var rows [][]schema.Value
		var want []string
		for range 1 + r.IntN(1500) {
			row := randomRow(r, columns)
			rows, want = append(rows, row), append(want, text(columns, row))
		}

		file, _ := written(t, columns, rows...)
		got, err := readText(file, columns)
		if err != nil || len(got) != len(want) {
			t.Fatalf("seed %d: read %d rows, %v; want %d", seed, len(got), err, len(want))
		}
		for i := range want {
			if got[i] != want[i] {
				t.Fatalf("seed %d, row %d: got %s, want %s", seed, i, got[i], want[i])
			}
		}
	}
}

func named(name string, t schema.Type) schema.Field { return schema.Field{Name: name, Type: t} }

func nested(items ...schema.Value) schema.Value { return schema.NestedValue(items) }

func TestOldFilesAreReadWithLaterColumns(t *testing.T) {
	integer, numbers := schema.Of(schema.Int), schema.ListOf(schema.Of(schema.Int))
	old := evolved(t, nil, named("n", integer), named("d", schema.DecimalOf(4, 1)),
		named("l", schema.ListOf(schema.StructOf(named("a", numbers)))))
	one := schema.IntValue(-1)
	file, _ := written(t, old,
		[]schema.Value{one, schema.BytesValue([]byte{0xfe}), nested(nested(nested(one, one)), schema.Value{}, nested(schema.Value{}))},
		[]schema.Value{{}, {}, nested()})

	// The list's struct has lost its only field, and has got another.
	later := evolved(t, old, named("n", schema.Of(schema.Long)), named("d", schema.DecimalOf(30, 1)), named("new", integer),
		named("l", schema.ListOf(schema.StructOf(named("b", integer)))))
	element := &later[2].Type.Fields[0].Type
	element.Fields = element.Fields[1:]

	minusTwo := schema.BytesValue([]byte{0xfe})
	got, err := readText(file, later)
	assert.NoError(t, err)
	assert.Equal(t, "rows", got, []string{"[-1 " + fmt.Sprint(minusTwo.Unscaled()) + " [[null] null [null]] null]", "[null null [] null]"})
}

func TestStatistics(t *testing.T) {
	columns := evolved(t, nil, named("n", schema.Of(schema.Long)), named("s", schema.Of(schema.String)),
		named("day", schema.Of(schema.Date)))
	_, got := written(t, columns, []schema.Value{schema.IntValue(-2), schema.StringValue("a"), {}},
		[]schema.Value{schema.IntValue(3), {}, {}})
	assert.Equal(t, "description", got, manifest.DataFile{
		Format: "PARQUET", Rows: 2, SplitOffsets: []int64{4},
		ValueCounts: []manifest.Count{{ID: 1, N: 2}, {ID: 2, N: 2}, {ID: 3, N: 2}},
		NullCounts:  []manifest.Count{{ID: 1, N: 0}, {ID: 2, N: 1}, {ID: 3, N: 2}},
		LowerBounds: []manifest.Bound{{ID: 1, Value: []byte{254, 255, 255, 255, 255, 255, 255, 255}}},
		UpperBounds: []manifest.Bound{{ID: 1, Value: []byte{3, 0, 0, 0, 0, 0, 0, 0}}},
	})
}

func TestOtherLayoutsAreRefused(t *testing.T) {
	for name, node := range map[string]parquet.Node{
		"no id":        parquet.Timestamp(parquet.Microsecond),
		"milliseconds": parquet.FieldID(parquet.Timestamp(parquet.Millisecond), 1),
		"INT96":        parquet.FieldID(parquet.Leaf(parquet.Int96Type), 1),
		"repeated":     parquet.FieldID(parquet.Repeated(parquet.Timestamp(parquet.Microsecond)), 1),
	} {
		var file bytes.Buffer
		assert.NoError(t, parquet.NewGenericWriter[any](&file, parquet.NewSchema("t", parquet.Group{"at": node})).Close())
		_, err := readText(file.Bytes(), evolved(t, nil, named("at", schema.Of(schema.TimestampTZ))))
		if !errors.Is(err, ErrLayout) {
			t.Errorf("%s: got %v, want %v", name, err, ErrLayout)
		}
	}
}

func TestADamagedPageIsAnError(t *testing.T) {
	columns := evolved(t, nil, named("s", schema.Of(schema.String)))
	file, _ := written(t, columns, []schema.Value{schema.StringValue("unmistakable")})
	file[bytes.Index(file, []byte("unmistakable"))] ^= 1
	if rows, err := readText(file, columns); err == nil {
		t.Errorf("read %v, want an error", rows)
	}
}

func TestDeletesAreSorted(t *testing.T) {
	d := Deletes{}
	for _, row := range []int64{1 << 33, 64, 63, 64, 0} {
		d.Add("b", row)
	}
	d.Add("a", 5)

	var file bytes.Buffer
	described := assert.Must(WriteDeletes(&file, d, "zstd", 1<<20))
	var got []string
	assert.NoError(t, ReadDeletes(bytes.NewReader(file.Bytes()), int64(file.Len()), func(path string, row int64) error {
		got = append(got, fmt.Sprint(path, row))
		return nil
	}))
	assert.Equal(t, "deletes", got, []string{"a5", "b0", "b63", "b64", "b8589934592"})

	isPath := func(b manifest.Bound) bool { return b.ID == 2147483546 }
	low, high := slices.IndexFunc(described.LowerBounds, isPath), slices.IndexFunc(described.UpperBounds, isPath)
	assert.Equal(t, "bounds", string(described.LowerBounds[low].Value)+string(described.UpperBounds[high].Value), "ab")
}
