//go:build interop

// SPDX-License-Identifier: Apache-2.0

package lake

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"gregor/internal/testing/localpostgres"
	"gregor/interop/fixture"
	"gregor/interop/randomtable"
)

func startPostgres(t *testing.T) *localpostgres.Server {
	programs, err := localpostgres.Programs()
	fixture.Check(t, err)
	return startPostgresOf(t, programs)
}

func startPostgresOf(t *testing.T, programs string) *localpostgres.Server {
	server, err := localpostgres.Start(programs, "max_replication_slots=100", "max_wal_senders=40", "timezone='Asia/Kolkata'")
	fixture.Check(t, err)
	t.Cleanup(func() { fixture.Check(t, server.Stop()) })
	return server
}

// database has the table customers, whose rows a lake must have. It belongs to one test.
type database struct {
	t    *testing.T
	name string
	port string
	conn *pgconn.PgConn
}

func openDatabase(t *testing.T, server *localpostgres.Server, name string) database {
	conn, err := pgconn.Connect(t.Context(), server.URL(name))
	fixture.Check(t, err)
	t.Cleanup(func() { conn.Close(context.Background()) })
	return database{t: t, name: name, port: server.Port, conn: conn}
}

func newDatabase(t *testing.T, server *localpostgres.Server, name string) database {
	openDatabase(t, server, "postgres").sql("CREATE DATABASE " + name)
	d := openDatabase(t, server, name)
	d.sql("SET TimeZone = UTC") // Texts of ranges and arrays are captured in this zone.
	return d
}

// sql returns the rows of the last statement.
func (d database) sql(statements string) (rows []row) {
	d.t.Helper()
	results, err := d.conn.Exec(context.Background(), statements).ReadAll()
	if err != nil {
		d.t.Fatalf("%.300s: %v", statements, err)
	}

	for _, values := range results[len(results)-1].Rows {
		r := make(row, len(values))
		for i, value := range values {
			if value != nil {
				r[i] = new(string(value))
			}
		}
		rows = append(rows, r)
	}
	return rows
}

func (d database) topic() string { return d.name + ".public.customers" }

const (
	floatText  = "CASE WHEN $ = 'NaN' THEN 'NaN' ELSE encode(float8send($), 'hex') END"
	microsText = "(extract(epoch FROM $) * 1000000)::bigint"
)

// icebergTypes has the type in the lake for each type of PostgreSQL that is not a string there, and the text of its value $ in a row.
var icebergTypes = map[string][2]string{
	"boolean":                     {"boolean", "$::text"},
	"smallint":                    {"int", "$"},
	"integer":                     {"int", "$"},
	"positive":                    {"int", "$"},
	"bigint":                      {"long", "$"},
	"oid":                         {"long", "$"},
	"real":                        {"float", floatText},
	"double precision":            {"double", floatText},
	"numeric(5,2)":                {"decimal(5,2)", "$"},
	"numeric(12,2)":               {"decimal(12,2)", "$"},
	"numeric(12,3)":               {"decimal(12,3)", "$"},
	"money":                       {"decimal(38,2)", "$::numeric"},
	"bytea":                       {"binary", "encode($, 'hex')"},
	"date":                        {"date", "$ - date '1970-01-01'"},
	"time without time zone":      {"long", microsText},
	"time(2) without time zone":   {"long", microsText},
	"timestamp with time zone":    {"timestamptz", microsText},
	"timestamp without time zone": {"timestamp", microsText},

	"timestamp(3) without time zone": {"timestamp", microsText},
}

// content is the table customers at one moment.
type content struct {
	columns []column
	// texts has an expression for each column.
	texts []string
	rows  []row
}

func (d database) content() (c content) {
	for _, r := range d.sql(`SELECT attname, format_type(atttypid, atttypmod) FROM pg_attribute
		WHERE attrelid = 'customers'::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attname <> 'id', attnum`) {
		mapping, isMapped := icebergTypes[*r[1]]
		if !isMapped {
			mapping = [2]string{"string", "CASE WHEN num_nonnulls($) = 1 THEN format('%s', $) END"}
		}
		c.columns = append(c.columns, column{Name: *r[0], Type: mapping[0]})
		c.texts = append(c.texts, strings.ReplaceAll(mapping[1], "$", pgx.Identifier{*r[0]}.Sanitize()))
	}
	c.rows = d.sql("SELECT " + strings.Join(c.texts, ", ") + " FROM customers ORDER BY id")
	return c
}

// canRead is false for ClickHouse and dates: it refuses a file with one outside the years 0 to 9999, which the random tables have.
// It reads ordinary dates in TestExampleLake.
func canRead(reader string, c column) bool { return reader != clickHouse || c.Type != "date" }

func (c content) readableBy(reader string) content {
	readable := content{rows: make([]row, len(c.rows))}
	for position, col := range c.columns {
		if !canRead(reader, col) {
			continue
		}
		readable.columns = append(readable.columns, col)
		for i, r := range c.rows {
			readable.rows[i] = append(readable.rows[i], r[position])
		}
	}
	return readable
}

// filter compares a column with the text of a value, or tests it for null.
type filter struct {
	position int
	operator string
	value    *string
}

// randomFilter takes its value from the table, so that it often equals a bound of a file.
func (c content) randomFilter(random *rand.Rand, position int) filter {
	f := filter{position: position, operator: randomtable.Pick(random, []string{"=", "<=", ">=", "<", ">"})}
	if len(c.rows) > 0 {
		f.value = randomtable.Pick(random, c.rows)[position]
	}
	if f.value == nil || literal(c.columns[position].Type, *f.value) == "" {
		return filter{position: position, operator: randomtable.Pick(random, []string{"IS NULL", "IS NOT NULL"})}
	}
	return f
}

// literal returns "" for a value that the readers' languages do not all write or compare alike.
func literal(kind, text string) string {
	n, _ := strconv.ParseInt(text, 10, 64)
	usual := func(at time.Time, layout string) string {
		if at.Year() < 1900 || at.Year() > 2200 {
			return ""
		}
		return "'" + at.UTC().Format(layout) + "'"
	}

	switch {
	case kind == "int", kind == "long", strings.HasPrefix(kind, "decimal"):
		return text
	case kind == "date":
		return usual(time.Unix(n*86400, 0), time.DateOnly)
	case kind == "timestamp", kind == "timestamptz":
		return usual(time.UnixMicro(n), "2006-01-02T15:04:05.000000")
	case kind == "string" && !strings.ContainsAny(text, `'\`):
		return "'" + text + "'"
	}
	return ""
}

// misleads is true for ClickHouse and DuckDB with a time before 1970. They skip its partition, also in a table that PyIceberg has written.
func (f filter) misleads(reader string, c column) bool {
	isBeforeEpoch := strings.HasPrefix(c.Type, "timestamp") && f.value != nil && strings.HasPrefix(*f.value, "-")
	return isBeforeEpoch && (reader == clickHouse || reader == duckDB)
}

// canFilter is false for PyIceberg and a name with a double quote, which its language for filters cannot express.
func canFilter(reader string, c column) bool {
	return canRead(reader, c) && (reader != pyIceberg || !strings.Contains(c.Name, `"`))
}

// in writes the filter in the language of a reader.
func (f filter) in(reader string, c column) string {
	name := "`" + c.Name + "`"
	if reader == pyIceberg {
		name = pgx.Identifier{c.Name}.Sanitize()
	}
	if f.value == nil {
		return name + " " + f.operator
	}

	value := literal(c.Type, *f.value)
	switch {
	case reader == pyIceberg && c.Type == "timestamptz":
		value = strings.TrimSuffix(value, "'") + "+00:00'"
	case reader == clickHouse && strings.HasPrefix(c.Type, "timestamp"):
		value = "toDateTime64(" + value + ", 6, 'UTC')"
	case reader == clickHouse && strings.HasPrefix(c.Type, "decimal"):
		value = "toDecimal128('" + value + "', 3)"
	case reader == spark && c.Type == "timestamp":
		value = "TIMESTAMP_NTZ " + value
	}
	return name + " " + f.operator + " " + value
}

// matching lets PostgreSQL apply a filter, and returns the ids.
func (d database) matching(c content, f filter) []row {
	text := "(" + c.texts[f.position] + ")"
	condition := text + " " + f.operator
	if f.value != nil && c.columns[f.position].Type == "string" {
		condition = fmt.Sprintf(`%s COLLATE "C" %s '%s'`, text, f.operator, *f.value)
	} else if f.value != nil {
		condition += " " + *f.value
	}
	return d.sql("SELECT " + c.texts[0] + " FROM customers WHERE " + condition)
}

// wantEqual has all readers read a table that has caught up: whole, and with a filter on each of some columns.
func (d database) wantEqual(tb table, random *rand.Rand, filters int) {
	d.t.Helper()
	c := d.content()
	for _, reader := range allReaders {
		readable := c.readableBy(reader)
		tb.wantRows(d.t, reader, readable.columns, "", readable.rows)
	}

	positions := append([]int{0}, random.Perm(len(c.columns))...)
	for _, position := range positions[:min(filters, len(positions))] {
		f := c.randomFilter(random, position)
		want := d.matching(c, f)
		for _, reader := range allReaders {
			if canFilter(reader, c.columns[position]) && !f.misleads(reader, c.columns[position]) {
				tb.wantRows(d.t, reader, c.columns[:1], f.in(reader, c.columns[position]), want)
			}
		}
	}
}
