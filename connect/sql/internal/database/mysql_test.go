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

	mysqldriver "github.com/go-sql-driver/mysql"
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
	if !strings.HasPrefix(sql, "INSERT") {
		return driver.ResultNoRows, nil
	}
	_, err := d.answer(sql)
	return driver.ResultNoRows, err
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
	m := &mysql{pool: sql.OpenDB(fakeDriver{answer: answer}), maxPacket: 100}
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
		"a wrong password":         {refusal(1045, "28000"), "x", "permanent"},
		"a missing table":          {refusal(1146, "42S02"), "x", "restart"},
		"a row above the packet":   {nil, make([]byte, 100), "bad data"},
	} {
		m := openFakeMySQL(t, func(string) (*fakeRows, error) { return nil, c.cause })
		if got := classOf(m.Exec(t.Context(), Statement{"INSERT", []any{c.arg}})); got != c.want {
			t.Errorf("%s is %s, want %s", name, got, c.want)
		}
	}
}

func TestMySQLWriters(t *testing.T) {
	own, writer, reader := []driver.Value{"1", "0", "5"}, []driver.Value{"0", "1", "6"}, []driver.Value{nil, "0", "7"}
	for name, c := range map[string]struct {
		readOnly string
		rows     [][]driver.Value
		refusal  error
		want     []string
		err      error
	}{
		"one writer":   {"0", [][]driver.Value{own, writer, reader}, nil, []string{"6"}, nil},
		"a stale list": {"OFF", [][]driver.Value{writer}, nil, nil, ErrWritersStale},
		"a replica":    {"1", nil, nil, nil, ErrWritersHidden},
		"no privilege": {"0", nil, &mysqldriver.MySQLError{Number: errNeedsPrivilege}, nil, ErrWritersHidden},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := openFakeMySQL(t, func(sql string) (*fakeRows, error) {
				if strings.Contains(sql, "innodb_trx") {
					return &fakeRows{types: []string{"INT", "INT", "INT"}, rows: c.rows}, c.refusal
				}
				return &fakeRows{types: []string{"INT"}, rows: [][]driver.Value{{c.readOnly}}}, nil
			})
			if got, err := m.Writers(t.Context()); !slices.Equal(got, c.want) || !errors.Is(err, c.err) {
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
