// SPDX-License-Identifier: Apache-2.0

package database

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func TestTheMostFrequentTextsArePrepared(t *testing.T) {
	var statements []Statement
	var want []string
	for uses := maxPrepared + 10; uses > 0; uses-- {
		statements = append(statements, slices.Repeat([]Statement{{SQL: strconv.Itoa(uses)}}, uses)...)
		want = append(want, strconv.Itoa(uses))
	}
	assert.Equal(t, "of many texts", worthPreparing(statements), want[:maxPrepared])
	assert.Equal(t, "of rare texts", worthPreparing(statements[len(statements)-21:]), []string{"6"})
}

// preparingDriver logs its calls. Like the real driver, it executes only prepared statements.
type preparingDriver struct {
	driver.Conn
	log *[]string
}

func (d preparingDriver) Connect(context.Context) (driver.Conn, error) { return d, nil }
func (preparingDriver) Driver() driver.Driver                          { return nil }
func (preparingDriver) Close() error                                   { return nil }

func (d preparingDriver) Prepare(text string) (driver.Stmt, error) {
	*d.log = append(*d.log, "prepare "+text)
	return loggedStatement{log: d.log, text: text}, nil
}

type loggedStatement struct {
	driver.Stmt
	log  *[]string
	text string
}

func (loggedStatement) NumInput() int { return 1 }

func (s loggedStatement) Exec(args []driver.Value) (driver.Result, error) {
	*s.log = append(*s.log, fmt.Sprint(s.text, args))
	return driver.ResultNoRows, nil
}

func (s loggedStatement) Close() error {
	*s.log = append(*s.log, "close "+s.text)
	return nil
}

func TestMySQLKeepsALimitedNumberOfStatements(t *testing.T) {
	var log []string
	m := &mysql{pool: sql.OpenDB(preparingDriver{log: &log}), maxPacket: 1 << 20}
	m.conn = assert.Must(m.pool.Conn(t.Context()))
	t.Cleanup(m.Close)
	execute := func(texts ...string) {
		for _, text := range texts {
			assert.NoError(t, m.Exec(t.Context(), Statement{SQL: text, Args: []any{"1"}}))
		}
	}
	open := func() (n int) {
		for _, call := range log {
			n += strings.Count(call, "prepare") - strings.Count(call, "close")
		}
		return n
	}

	execute("a", "b", "a")
	assert.Equal(t, "calls", log, []string{"prepare a", "a[1]", "prepare b", "b[1]", "a[1]"})
	for i := range 3 * maxPrepared {
		execute(strconv.Itoa(i))
		assert.Equal(t, "too many statements are open", open() > maxPrepared, false)
	}
	execute(strings.Repeat("x", maxPreparedBytes), strings.Repeat("y", maxPreparedBytes))
	assert.Equal(t, "open statements after two large ones", open(), 1)
}

func TestRowsOfCopy(t *testing.T) {
	row := []any{"", nil, `\N`, "a\tb\r\n\\.", []byte{255}, int64(-1), true}
	want := "\t" + `\N` + "\t" + `\\N` + "\t" + `a\tb\r\n\\.` + "\t" + `\\xff` + "\t-1\ttrue\n"
	rows := 1 + seeds.Random(t).IntN(1000)
	got := assert.Must(io.ReadAll(&copyData{args: slices.Repeat(row, rows), columns: len(row)}))
	assert.Equal(t, "rows", string(got), strings.Repeat(want, rows))
}
