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
	for uses := maxPrepared + 5; uses > 0; uses-- {
		statements = append(statements, slices.Repeat([]Statement{{SQL: strconv.Itoa(uses)}}, uses)...)
		want = append(want, strconv.Itoa(uses))
	}
	assert.Equal(t, "with 2 uses", worthPreparing(statements, 2), want[:maxPrepared])
	assert.Equal(t, "with many uses", worthPreparing(statements, maxPrepared+4), want[:2])
}

// preparingDriver logs its calls. Like the real driver, it executes only prepared statements, and fails for the argument "bad".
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
	if args[0] == "bad" {
		return nil, io.ErrUnexpectedEOF
	}
	return driver.ResultNoRows, nil
}

func (s loggedStatement) Close() error {
	*s.log = append(*s.log, "close "+s.text)
	return nil
}

func TestMySQLPreparesATextOnceInACall(t *testing.T) {
	for _, last := range []string{"3", "bad"} {
		var log []string
		m := &mysql{pool: sql.OpenDB(preparingDriver{log: &log}), maxPacket: 100}
		m.conn = assert.Must(m.pool.Conn(t.Context()))
		t.Cleanup(m.Close)

		err := m.Exec(t.Context(),
			Statement{SQL: "a", Args: []any{"1"}}, Statement{SQL: "b", Args: []any{"2"}}, Statement{SQL: "a", Args: []any{last}})
		assert.Equal(t, "the call fails", err != nil, last == "bad")
		assert.Equal(t, "calls", log, []string{"prepare a", "a[1]", "prepare b", "b[2]", "close b", "a[" + last + "]", "close a"})
	}
}

func TestRowsOfCopy(t *testing.T) {
	row := []any{"", nil, `\N`, "a\tb\r\n\\.", []byte{255}, int64(-1), true}
	want := "\t" + `\N` + "\t" + `\\N` + "\t" + `a\tb\r\n\\.` + "\t" + `\\xff` + "\t-1\ttrue\n"
	rows := 1 + seeds.Random(t).IntN(1000)
	got := assert.Must(io.ReadAll(&copyData{args: slices.Repeat(row, rows), columns: len(row)}))
	assert.Equal(t, "rows", string(got), strings.Repeat(want, rows))
}
