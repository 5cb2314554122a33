// SPDX-License-Identifier: Apache-2.0

package sink

import (
	"fmt"
	"testing"
	"time"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/column"
	"gregor/connect/sql/internal/database"
)

func TestCapturedValuesReturnToTheirType(t *testing.T) {
	e := encoder{dialect: &database.Postgres, zone: time.UTC}
	classes := map[string]database.Type{"date": database.Date, "timestamp": database.Timestamp, "timestamptz": database.Timestamp}
	for _, c := range []struct{ typeName, text, want string }{
		{"date", "infinity", "infinity"},
		{"date", "-infinity", "-infinity"},
		{"date", "0001-02-29 BC", "0001-02-29 BC"},
		{"timestamp", "infinity", "infinity"},
		{"timestamp", "-infinity", "-infinity"},
		{"timestamptz", "10000-01-01 04:59:59+00", "10000-01-01 04:59:59+00:00:00"},
		{"timestamptz", "0044-03-15 12:00:00.5+00 BC", "0044-03-15 12:00:00.5+00:00:00 BC"},
		{"numeric", "-Infinity", "-Infinity"},
		{"hstore", `"a"=>NULL, "b\""=>"c"`, `"a"=>NULL,"b\""=>"c"`},
		{"point", "(1.5,-2)", "(1.5,-2)"},
		{"line", "{1,2,3}", "{1,2,3}"},
		{"circle", "<(1,2),3>", "<(1,2),3>"},
		{"box", "(3,4),(1,2)", "(3,4),(1,2)"},
		{"lseg", "[(0,0),(1,2)]", "[(0,0),(1,2)]"},
		{"path", "((0,0),(1,2))", "((0,0),(1,2))"},
		{"polygon", "((0,0),(1,2),(2,0))", "((0,0),(1,2),(2,0))"},
		{"geometry", "0107000020e610000000000000", "SRID=4326;0107000020e610000000000000"},
		{"sparsevec", "{1:0.5,3:2}/5", "{1:0.5,3:2}/5"},
	} {
		for _, options := range []column.Options{{}, {Time: "isostring", Hstore: "map"}, {Time: "connect"}, {Time: "nanoseconds"}} {
			options.Decimal = "string"
			codec, _ := options.New(column.Column{Type: column.Type{Name: c.typeName, Modifier: -1}})
			value, _ := codec.Decode(c.text)
			target := database.Column{Type: classes[c.typeName], TypeName: c.typeName, Zone: time.UTC}
			if got, err := e.argument(connect.Data{Schema: codec.Schema, Value: value}, target); got != c.want {
				t.Errorf("%s %s in the mode %q = %v (%v), want %s", c.typeName, c.text, options.Time, got, err, c.want)
			}
		}
	}
}

func TestValuesOfAnotherShapeAreRefused(t *testing.T) {
	short := named("data.geometry.Geometry", object{"wkb": []byte("\x01\x02\x00\x00\x00\xff\xff\xff\xff")})
	for typeName, d := range map[string]connect.Data{
		"hstore": {Value: `{"a":1}`}, "point": short, "circle": short, "path": short, "box": short,
	} {
		if got, _, err := postgresLiteral(d, typeName); err == nil {
			t.Errorf("%s gets %q, want an error", typeName, got)
		}
	}
}

func TestASchemaNamesOnlyBuiltInTypes(t *testing.T) {
	for name, want := range map[string]string{"int4[]": "int4[]", "hstore": "", "int4, b int4": ""} {
		schema := &connect.Schema{Kind: connect.KindString, Params: map[string]string{typeParam: name}}
		if got := columnFor(field{Data: connect.Data{Schema: schema}}).TypeName; got != want {
			t.Errorf("the type for %q is %q, want %q", name, got, want)
		}
	}
}

func TestADateOfDebeziumGetsItsColumnAndKeepsNull(t *testing.T) {
	days := &connect.Schema{Kind: connect.KindInt32, Name: "io.debezium.time.Date", Optional: true, Default: int32(5)}
	schema := &connect.Schema{Kind: connect.KindStruct, Fields: []connect.Field{{Name: "d", Schema: days}}}
	for _, settings := range []string{"connector.class=sql-sink", "connector.class=JdbcSinkConnector"} {
		f := open(t, settings+" auto.create=true")
		err := f.task.Write(t.Context(), records(nil, connect.NewStruct(schema)))
		const log = "[CREATE TABLE IF NOT EXISTS t (d DATE) START TRANSACTION INSERT INTO t (d) VALUES ($1) [NULL] COMMIT]"
		if got := fmt.Sprint(f.log); got != log {
			t.Errorf("%s: %s (%v), want %s", settings, got, err, log)
		}
	}
}
