// SPDX-License-Identifier: Apache-2.0

package sink

import (
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"

	"gregor/connect"
	"gregor/connect/sql/internal/database"
	"gregor/internal/service/connect/convert"
)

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
	switch schema.Name {
	case connect.DecimalName:
		scale, _ := schema.Scale()
		c.Type = database.Decimal
		c.Scale = int(scale)
	case connect.DateName:
		c.Type = database.Date
	case connect.TimeName:
		c.Type = database.Time
	case connect.TimestampName:
		c.Type = database.Timestamp
	}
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

// encoder turns values into the arguments of statements.
type encoder struct {
	dialect *database.Dialect
	zone    *time.Location
}

func (e encoder) argument(d connect.Data, column database.Type) (any, error) {
	switch v := d.Value.(type) {
	case nil:
		return nil, nil
	case bool:
		if column == database.Text || column == database.JSON {
			return strconv.FormatBool(v), nil
		}
		return v, nil
	case string:
		return e.text(v, column)
	case []byte:
		if column == database.Bytes {
			return v, nil
		}
		return e.text(string(v), column)
	case int8, int16, int32, int64:
		return e.integer(reflect.ValueOf(v).Int(), column), nil
	case float32:
		return e.text(formatFloat(float64(v), 32), column)
	case float64:
		return e.text(formatFloat(v, 64), column)
	case connect.Decimal:
		return e.text(v.String(), column)
	case time.Time:
		return e.time(v, column), nil
	}
	text, err := convert.AppendJSON(nil, d)
	if err != nil {
		return nil, err
	}
	return e.text(string(text), column)
}

func formatFloat(f float64, bits int) string {
	if f == math.Trunc(f) && math.Abs(f) < 1e21 {
		return strconv.FormatFloat(f, 'f', -1, bits)
	}
	return strconv.FormatFloat(f, 'g', -1, bits)
}

func (e encoder) text(s string, column database.Type) (any, error) {
	switch {
	case column == database.Bytes:
		return []byte(s), nil
	case column == database.Timestamp:
		if t, err := time.Parse(time.RFC3339, s); err == nil {
			return e.time(t, column), nil
		}
	case column.IsInteger():
		return wholeNumber(s)
	}
	return s, nil
}

// wholeNumber refuses what MySQL would round in a row, or take for 0 in a WHERE clause.
func wholeNumber(s string) (any, error) {
	if whole, fraction, _ := strings.Cut(strings.TrimSpace(s), "."); strings.Trim(fraction, "0") == "" {
		if n, err := strconv.ParseInt(whole, 10, 64); err == nil {
			return n, nil
		}
		if _, err := strconv.ParseUint(whole, 10, 64); err == nil {
			return whole, nil
		}
	}
	return nil, fmt.Errorf("%.40q does not fit an integer column", s)
}

// integer reads times as JSON without schemas has them: days for a date, otherwise milliseconds.
func (e encoder) integer(n int64, column database.Type) any {
	switch column {
	case database.Date:
		return e.time(time.Unix(max(math.MinInt32, min(n, math.MaxInt32))*86400, 0), column)
	case database.Time, database.Timestamp:
		return e.time(time.UnixMilli(n), column)
	case database.Text, database.JSON: // MySQL would compare the column as a number
		return strconv.FormatInt(n, 10)
	}
	return n
}

func (e encoder) time(t time.Time, column database.Type) any {
	switch column {
	case database.Date:
		return t.UTC().Format(time.DateOnly)
	case database.Time:
		return t.UTC().Format("15:04:05.999")
	case database.Timestamp:
		return e.dialect.Timestamp(t.In(e.zone))
	case database.Int64:
		return t.UnixMilli()
	}
	return t.UTC().Format(time.RFC3339Nano)
}
