// SPDX-License-Identifier: Apache-2.0

// Package datafile writes and reads the Parquet files of an Iceberg table. Columns are found by their ids.
package datafile

import (
	"slices"

	"github.com/parquet-go/parquet-go"

	"gregor/connect/iceberg/internal/schema"
)

// orderedGroup keeps the order of fields, which parquet.Group sorts.
type orderedGroup struct {
	parquet.Group
	fields []parquet.Field
}

func (g orderedGroup) Fields() []parquet.Field { return slices.Clone(g.fields) }

func (d dictionaries) groupOf(fields []schema.Field) parquet.Node {
	g := orderedGroup{Group: parquet.Group{}}
	for _, f := range fields {
		node := d.nodeOf(f)
		g.Group[f.Name] = node
		g.fields = append(g.fields, parquet.Group{f.Name: node}.Fields()[0])
	}
	return g
}

func (d dictionaries) nodeOf(f schema.Field) (node parquet.Node) {
	switch t := f.Type; t.Kind {
	case schema.Struct:
		node = d.groupOf(t.Fields)
	case schema.List:
		node = parquet.List(d.nodeOf(t.Fields[0]))
	case schema.Map:
		node = parquet.Map(d.nodeOf(t.Fields[0]), d.nodeOf(t.Fields[1]))
	default:
		node = typeNode(t)
	}

	if d[f.ID] {
		node = parquet.Encoded(node, &parquet.RLEDictionary)
	}
	if !f.Required {
		node = parquet.Optional(node)
	}
	return parquet.FieldID(node, f.ID)
}

// The most digits of the decimals that Iceberg stores as integers.
const (
	int32Digits = 9
	int64Digits = 18
)

// typeNode is for primitive types.
func typeNode(t schema.Type) parquet.Node {
	switch t.Kind {
	case schema.Boolean:
		return parquet.Leaf(parquet.BooleanType)
	case schema.Int:
		return parquet.Leaf(parquet.Int32Type)
	case schema.Long:
		return parquet.Leaf(parquet.Int64Type)
	case schema.Float:
		return parquet.Leaf(parquet.FloatType)
	case schema.Double:
		return parquet.Leaf(parquet.DoubleType)
	case schema.Decimal:
		return parquet.Decimal(t.Scale, t.Precision, decimalStorage(t.Precision))
	case schema.Date:
		return parquet.Date()
	case schema.Time:
		return parquet.TimeAdjusted(parquet.Microsecond, false)
	case schema.Timestamp, schema.TimestampTZ:
		return parquet.TimestampAdjusted(parquet.Microsecond, t.Kind == schema.TimestampTZ)
	case schema.String:
		return parquet.String()
	case schema.UUID:
		return parquet.UUID()
	case schema.Fixed:
		return parquet.Leaf(parquet.FixedLenByteArrayType(t.Length))
	}
	return parquet.Leaf(parquet.ByteArrayType)
}

func decimalStorage(precision int) parquet.Type {
	switch {
	case precision <= int32Digits:
		return parquet.Int32Type
	case precision <= int64Digits:
		return parquet.Int64Type
	}
	return parquet.FixedLenByteArrayType(schema.DecimalBytes(precision))
}
