// SPDX-License-Identifier: Apache-2.0

package database

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	mysqldriver "github.com/go-sql-driver/mysql"

	"gregor/connect"
)

// fakeDriver is a database/sql driver whose one connection answers by a function.
type fakeDriver struct {
	driver.Conn
	answer func(sql string) (*fakeRows, error)
}

func (d fakeDriver) Connect(context.Context) (driver.Conn, error) { return d, nil }
func (fakeDriver) Driver() driver.Driver                          { return nil }
func (fakeDriver) Close() error                                   { return nil }

func (d fakeDriver) QueryContext(_ context.Context, sql string, _ []driver.NamedValue) (driver.Rows, error) {
	return d.answer(sql)
}

func (d fakeDriver) ExecContext(_ context.Context, sql string, _ []driver.NamedValue) (driver.Result, error) {
	if !strings.HasPrefix(sql, "INSERT") && !strings.Contains(sql, "time_zone") {
		return driver.ResultNoRows, nil
	}
	_, err := d.answer(sql)
	return driver.ResultNoRows, err
}

func (d fakeDriver) Prepare(sql string) (driver.Stmt, error) {
	return fakeStatement{conn: d, sql: sql}, nil
}

type fakeStatement struct {
	driver.Stmt
	conn fakeDriver
	sql  string
}

func (fakeStatement) NumInput() int { return -1 }
func (fakeStatement) Close() error  { return nil }

func (s fakeStatement) Exec([]driver.Value) (driver.Result, error) {
	return s.conn.ExecContext(context.Background(), s.sql, nil)
}

type fakeRows struct {
	types []string
	rows  [][]driver.Value
}

func (r *fakeRows) Columns() []string                                 { return r.types }
func (r *fakeRows) ColumnTypeDatabaseTypeName(i int) string           { return r.types[i] }
func (r *fakeRows) ColumnTypePrecisionScale(int) (_, _ int64, _ bool) { return 9, 3, true }
func (r *fakeRows) Close() error                                      { return nil }

func (r *fakeRows) Next(row []driver.Value) error {
	if len(r.rows) == 0 {
		return io.EOF
	}
	copy(row, r.rows[0])
	r.rows = r.rows[1:]
	return nil
}

func openFakeMySQL(t *testing.T, answer func(sql string) (*fakeRows, error)) *mysql {
	m := &mysql{pool: sql.OpenDB(fakeDriver{answer: answer}), dialect: MySQL, maxPacket: 100}
	var err error
	if m.conn, err = m.pool.Conn(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(m.Close)
	return m
}

func TestMySQLColumns(t *testing.T) {
	types := []string{"UNSIGNED TINYINT", "UNSIGNED INT", "DECIMAL", "BLOB", "ENUM"}
	m := openFakeMySQL(t, func(string) (*fakeRows, error) { return &fakeRows{types: types}, nil })
	want := []Column{
		{Name: types[0], Type: Int16}, {Name: types[1], Type: Int64}, {Name: types[2], Type: Decimal, Precision: 9, Scale: 3},
		{Name: types[3], Type: Bytes}, {Name: types[4], Type: Text},
	}
	if got, err := Columns(t.Context(), m, "t"); err != nil || !slices.Equal(got, want) {
		t.Errorf("columns = %v, %v; want %v", got, err, want)
	}
}

func TestMySQLErrors(t *testing.T) {
	refusal := func(number uint16, state string) error {
		return &mysqldriver.MySQLError{Number: number, SQLState: [5]byte([]byte(state))}
	}
	for name, c := range map[string]struct {
		cause error
		arg   any
		want  string
	}{
		"success":                  {nil, "x", "none"},
		"a broken connection":      {io.ErrUnexpectedEOF, "x", "retriable"},
		"a lock timeout":           {refusal(errLockTimeout, "HY000"), "x", "retriable"},
		"a deadlock":               {refusal(1213, "40001"), "x", "retriable"},
		"a duplicate key":          {refusal(1062, "23000"), "x", "bad data"},
		"a column without a value": {refusal(errNoDefault, "HY000"), "x", "bad data"},
		"ids that are used up":     {refusal(errAutoIncrementRange, "22003"), "x", "restart"},
		"a trigger that signals":   {refusal(1644, "45000"), "x", "restart"},
		"a wrong password":         {refusal(1045, "28000"), "x", "permanent"},
		"a missing table":          {refusal(1146, "42S02"), "x", "restart"},
		"a row above the packet":   {nil, make([]byte, 100), "bad data"},
	} {
		m := openFakeMySQL(t, func(string) (*fakeRows, error) { return nil, c.cause })
		if got := classOf(m.Exec(t.Context(), Statement{SQL: "INSERT", Args: []any{c.arg}})); got != c.want {
			t.Errorf("%s is %s, want %s", name, got, c.want)
		}
	}
}

func TestMySQLWriters(t *testing.T) {
	own, writer, reader := []driver.Value{"1", "0", "5"}, []driver.Value{"0", "1", "6"}, []driver.Value{nil, "0", "7"}
	for name, c := range map[string]struct {
		variable string // It is the value of one of mysqlReplicaVariables, or "thread" for a replication thread.
		rows     [][]driver.Value
		refusal  error
		want     []string
		err      error
	}{
		"one writer":                      {"0", [][]driver.Value{own, writer, reader}, nil, []string{"6"}, nil},
		"a stale list":                    {"OFF", [][]driver.Value{writer}, nil, nil, ErrWritersStale},
		"a replica":                       {"1", nil, nil, nil, ErrWritersHidden},
		"a replica that is not read-only": {"thread", nil, nil, nil, ErrWritersHidden},
		"a stopped replica":               {"0-1-7", nil, nil, nil, ErrWritersHidden},
		"no privilege":                    {"0", nil, &mysqldriver.MySQLError{Number: errNeedsPrivilege}, nil, ErrWritersHidden},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := openFakeMySQL(t, func(sql string) (*fakeRows, error) {
				if strings.Contains(sql, "innodb_trx") {
					return &fakeRows{types: []string{"INT", "INT", "INT"}, rows: c.rows}, c.refusal
				}
				result := &fakeRows{types: []string{"VARCHAR", "VARCHAR"}}
				if (sql == mysqlReplicaThreads) == (c.variable == "thread") {
					result.rows = [][]driver.Value{{"name", c.variable}}
				}
				return result, nil
			})
			if got, _, err := m.Writers(t.Context()); !slices.Equal(got, c.want) || !errors.Is(err, c.err) {
				t.Errorf("%s: %v, %v; want %v, %v", name, got, err, c.want, c.err)
			}
		})
	}
}

func TestMySQLVerifiesCertificatesByMode(t *testing.T) {
	for mode, want := range map[string]bool{"prefer": false, "require": false, "verify-ca": true, "verify-full": true} {
		config, err := Server{}.mysqlTLS(mode, host{name: "db"})
		if err != nil {
			t.Fatal(err)
		}
		if got := !config.InsecureSkipVerify || config.VerifyConnection != nil || config.VerifyPeerCertificate != nil; got != want {
			t.Errorf("sslmode=%s: verifies = %v, want %v", mode, got, want)
		}
	}
}

func TestMySQLSession(t *testing.T) {
	s, err := Configure(t.Context(), connect.Config{"connection.url": "jdbc:mysql://a", "db.timezone": "+05:30"})
	if err != nil {
		t.Fatal(err)
	}
	var settings string
	m := openFakeMySQL(t, func(sql string) (*fakeRows, error) {
		switch {
		case strings.HasPrefix(sql, "SET"):
			settings = sql
		case strings.Contains(sql, "CONVERT_TZ"):
			return &fakeRows{types: []string{"INT"}, rows: [][]driver.Value{{"7200"}}}, nil
		}
		return &fakeRows{types: []string{"INT", "VARCHAR"}, rows: [][]driver.Value{{"100", "utf8mb4_nopad_bin"}}}, nil
	})
	if err := m.prepareSession(t.Context(), s); err != nil || strings.Contains(settings, " time_zone =") {
		t.Errorf("settings %q, %v; want the server's time zone", settings, err)
	}
	if got := m.Dialect().definition(Column{Name: "k"}, true); !strings.HasSuffix(got, "COLLATE utf8mb4_nopad_bin") {
		t.Errorf("a key of text is %s, want a collation without padding", got)
	}
	if got, err := s.ClockLead(t.Context(), m, time.Unix(0, 0)); err != nil || got != -210*time.Minute {
		t.Errorf("a server at +02:00 leads by %v, %v; want -3h30m", got, err)
	}
}

func TestMySQLZeroDates(t *testing.T) {
	for behavior, want := range map[zeroDateBehavior]string{zeroDateKept: zeroDate, zeroDateNull: "", zeroDateRounded: "0001-01-01"} {
		m := openFakeMySQL(t, func(string) (*fakeRows, error) {
			return &fakeRows{types: []string{"DATE", "VARCHAR"}, rows: [][]driver.Value{{zeroDate, zeroDate}}}, nil
		})
		m.zeroDates = behavior
		if got, err := Strings(t.Context(), m, "q"); err != nil || !slices.Equal(got[0], []string{want, zeroDate}) {
			t.Errorf("behaviour %d: %q, %v; want %q and the text unchanged", behavior, got, err, want)
		}
	}
}

func TestMySQLColumnDetails(t *testing.T) {
	for _, c := range []struct {
		column  Column
		details []string
		want    Column
	}{
		{Column{Type: Decimal, Precision: 2}, []string{"decimal", "3", ""}, Column{Type: Decimal, Precision: 3}},
		{Column{Primary: true}, []string{"varchar", "", "utf8mb4_bin"}, Column{Primary: true, Variant: PaddedKey}},
		{Column{Type: Bytes}, []string{"vector", "", ""}, Column{Type: Bytes, Variant: Vector}},
	} {
		refineMySQLColumn(&c.column, c.details)
		if c.column != c.want {
			t.Errorf("%q = %+v, want %+v", c.details, c.column, c.want)
		}
	}
}

func TestMySQLLeavesItsZoneOnlyForInstants(t *testing.T) {
	const switched = "INSERT 1, SET time_zone = '+05:30', INSERT 2, INSERT 3, SET time_zone = @gregor_time_zone, INSERT 4"
	for name, c := range map[string]struct {
		options, ownOffset string
		want, class        string
		warnings           int
	}{
		"a server in db.timezone":        {"", "19800", switched, "none", 0},
		"a server in another zone":       {"", "7200", switched, "none", 1},
		"a variable that agrees":         {"?sessionVariables=time_zone='Asia/Kolkata'", "19800", switched, "none", 0},
		"a variable that contradicts it": {"?sessionVariables=TIME_ZONE='-08:00'", "-28800", "INSERT 1", "permanent", 0},
	} {
		s, err := Configure(t.Context(), connect.Config{"connection.url": "jdbc:mysql://a" + c.options, "db.timezone": "+05:30"})
		if err != nil {
			t.Fatal(err)
		}
		warnings := 0
		s.warnOfZone = func() { warnings++ }
		var sent []string
		m := openFakeMySQL(t, func(sql string) (*fakeRows, error) {
			if sql != mysqlOffsetQuery {
				sent = append(sent, sql)
			}
			return &fakeRows{types: []string{"INT"}, rows: [][]driver.Value{{c.ownOffset}}}, nil
		})
		m.session = s.newSessionZone()
		err = m.Exec(t.Context(), Statement{SQL: "INSERT 1"}, Statement{SQL: "INSERT 2", Instants: true},
			Statement{SQL: "INSERT 3", Instants: true}, Statement{SQL: "INSERT 4"})
		if got := strings.Join(sent, ", "); got != c.want || classOf(err) != c.class || warnings != c.warnings {
			t.Errorf("%s: %q, error %v, %d warnings; want %q, %s, %d", name, got, err, warnings, c.want, c.class, c.warnings)
		}
	}
}
