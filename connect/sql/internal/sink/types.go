// SPDX-License-Identifier: Apache-2.0

package sink

import (
	"time"

	"gregor/connect"
	"gregor/connect/sql/internal/database"
)

// Some of Debezium's logical types. The Avro converter uses the names of its times too.
const (
	microTimestampName = "io.debezium.time.MicroTimestamp"
	nanoTimestampName  = "io.debezium.time.NanoTimestamp"
	variableScaleName  = "io.debezium.data.VariableScaleDecimal"
	bitsName           = "io.debezium.data.Bits"
	geometryPrefix     = "io.debezium.data.geometry."
)

const day = 24 * time.Hour

// logicalType is what the name of a schema says about its values.
type logicalType struct {
	// The first three describe the column to create. With Text, the schema's kind decides.
	column  database.Type
	variant database.Variant
	scale   int
	unit    time.Duration // It is what a number counts.
}

var logicalTypes = map[string]logicalType{
	connect.DateName:                  {column: database.Date, unit: day},
	connect.TimeName:                  {column: database.Time, unit: time.Millisecond},
	connect.TimestampName:             {column: database.Timestamp, unit: time.Millisecond},
	"io.debezium.time.Date":           {column: database.Date, unit: day},
	"io.debezium.time.IsoDate":        {column: database.Date},
	"io.debezium.time.Time":           {column: database.Time, unit: time.Millisecond},
	"io.debezium.time.MicroTime":      {column: database.Time, scale: 6, unit: time.Microsecond},
	"io.debezium.time.NanoTime":       {column: database.Time, scale: 6, unit: time.Nanosecond},
	"io.debezium.time.IsoTime":        {column: database.Time, scale: 6},
	"io.debezium.time.Timestamp":      {column: database.Timestamp, unit: time.Millisecond},
	microTimestampName:                {column: database.Timestamp, scale: 6, unit: time.Microsecond},
	nanoTimestampName:                 {column: database.Timestamp, scale: 6, unit: time.Nanosecond},
	"io.debezium.time.IsoTimestamp":   {column: database.Timestamp, scale: 6},
	"io.debezium.time.ZonedTimestamp": {column: database.Timestamp, variant: database.Instant, scale: 6},
	"io.debezium.time.MicroDuration":  {unit: time.Microsecond},
	"io.debezium.time.NanoDuration":   {unit: time.Nanosecond},
	variableScaleName:                 {column: database.Decimal, scale: database.MaxMySQLScale},
}

func logicalTypeOf(s *connect.Schema) logicalType { return logicalTypes[nameOf(s)] }

func nameOf(s *connect.Schema) string {
	if s == nil {
		return ""
	}
	return s.Name
}

var kindTypes = [...]database.Type{
	connect.KindInt8:    database.Int8,
	connect.KindInt16:   database.Int16,
	connect.KindInt32:   database.Int32,
	connect.KindInt64:   database.Int64,
	connect.KindFloat32: database.Float32,
	connect.KindFloat64: database.Float64,
	connect.KindBool:    database.Bool,
	connect.KindBytes:   database.Bytes,
	connect.KindArray:   database.JSON,
	connect.KindMap:     database.JSON,
	connect.KindStruct:  database.JSON,
}

// columnFor returns the column to create for a field.
func columnFor(f field) database.Column {
	schema := f.Schema
	if schema == nil {
		schema = inferSchema(f.Value).AsOptional()
	}
	c := database.Column{Name: f.name, Type: kindTypes[schema.Kind], NotNull: !schema.Optional && schema.Default == nil}
	if schema.Name == connect.DecimalName {
		scale, _ := schema.Scale()
		c.Type = database.Decimal
		c.Scale = int(scale)
	}
	if logical := logicalTypeOf(schema); logical.column != database.Text {
		c.Type = logical.column
		c.Variant = logical.variant
		c.Scale = logical.scale
	}
	c.TypeName = builtinType(schema.Params[typeParam])
	return c
}

func inferSchema(value any) *connect.Schema {
	switch v := value.(type) {
	case time.Time:
		return connect.TimestampSchema()
	case connect.Decimal:
		return connect.DecimalSchema(v.Scale)
	}
	return &connect.Schema{Kind: connect.KindOf(value)}
}
