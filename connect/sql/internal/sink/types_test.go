// SPDX-License-Identifier: Apache-2.0

package sink

import (
	"reflect"
	"testing"
	"time"

	"gregor/connect"
	"gregor/connect/sql/internal/database"
)

func TestArguments(t *testing.T) {
	e := encoder{&database.Postgres, time.FixedZone("", 3600)}
	at := time.Date(2024, 5, 6, 7, 8, 9, 123e6, time.UTC)
	price, _ := connect.ParseDecimal("12.50")
	const refused = "an error"
	for name, c := range map[string]struct {
		value  any
		column database.Type
		want   any
	}{
		"null":                        {nil, database.Int32, nil},
		"a boolean":                   {true, database.Bool, true},
		"a boolean as text":           {true, database.Text, "true"},
		"an integer":                  {int8(-3), database.Int32, int64(-3)},
		"an integer as text":          {int64(7), database.Text, "7"},
		"days as a date":              {int32(19849), database.Date, "2024-05-06"},
		"milliseconds as a timestamp": {at.UnixMilli(), database.Timestamp, "2024-05-06 08:08:09.123+01:00:00"},
		"milliseconds as a time":      {int32(1500), database.Time, "00:00:01.5"},
		"a float":                     {float32(0.1), database.Float32, "0.1"},
		"a whole float":               {1e15, database.Int64, int64(1e15)},
		"a fraction as an integer":    {1.5, database.Int64, refused},
		"a word as an integer":        {"abc", database.Int32, refused},
		"an unsigned integer":         {"18446744073709551615", database.Int64, "18446744073709551615"},
		"a decimal":                   {price, database.Decimal, "12.50"},
		"bytes":                       {[]byte{0}, database.Bytes, []byte{0}},
		"bytes as text":               {[]byte("a"), database.Text, "a"},
		"text as bytes":               {"a", database.Bytes, []byte("a")},
		"RFC 3339 with an offset":     {"2024-05-06T10:00:00+03:00", database.Timestamp, "2024-05-06 08:00:00+01:00:00"},
		"a time as a number":          {at, database.Int64, at.UnixMilli()},
		"a time as text":              {at, database.Text, "2024-05-06T07:08:09.123Z"},
		"an object":                   {map[string]any{"a": []any{int64(1)}}, database.JSON, `{"a":[1]}`},
	} {
		got, err := e.argument(connect.Data{Value: c.value}, c.column)
		if err != nil {
			got = refused
		}
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s = %#v (%v), want %#v", name, got, err, c.want)
		}
	}
}

func TestColumnsForFields(t *testing.T) {
	price, _ := connect.ParseDecimal("12.50")
	for name, c := range map[string]struct {
		data connect.Data
		want database.Column
	}{
		"a required field":        {connect.Data{Schema: &connect.Schema{Kind: connect.KindInt16}}, database.Column{Type: database.Int16, NotNull: true}},
		"a field with a default":  {connect.Data{Schema: &connect.Schema{Kind: connect.KindString, Default: "x"}}, database.Column{Type: database.Text}},
		"a date":                  {connect.Data{Schema: connect.DateSchema().AsOptional()}, database.Column{Type: database.Date}},
		"a decimal, no schema":    {connect.Data{Value: price}, database.Column{Type: database.Decimal, Scale: 2}},
		"a timestamp, no schema":  {connect.Data{Value: time.Unix(0, 0)}, database.Column{Type: database.Timestamp}},
		"an object has no schema": {connect.Data{Value: map[string]any{}}, database.Column{Type: database.JSON}},
	} {
		if got := columnFor(field{Data: c.data}); got != c.want {
			t.Errorf("%s = %+v, want %+v", name, got, c.want)
		}
	}
}
