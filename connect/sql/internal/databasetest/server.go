// SPDX-License-Identifier: Apache-2.0

// Package databasetest has a scripted PostgreSQL server in memory, for the tests of the SQL connectors.
package databasetest

import (
	"context"
	"net"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5/pgproto3"

	"gregor/connect"
)

// URL is the connection.url of a Server. Nothing is sent to its address.
const URL = "jdbc:postgresql://127.0.0.1/shop?user=test&sslmode=disable"

// Null stands for NULL in rows and arguments.
const Null = "NULL"

// The OIDs of some types.
const (
	Bytea, Bigint, Text, Timestamp, Numeric = 17, 20, 25, 1114, 1700
)

// Column is a column of a result.
type Column struct {
	Name     string
	OID      uint32
	Modifier int32
	Table    uint32 // If it is set, the values come from the column of that table that has the same position.
}

// Result is the answer to a statement.
type Result struct {
	Columns []Column
	Rows    [][]string
	State   string // The SQLSTATE of an error.
	Detail  string // The detail of an error.
}

// Rows returns a result with columns of text.
func Rows(rows ...[]string) Result {
	r := Result{Columns: []Column{{OID: Text}}, Rows: rows}
	for len(rows) > 0 && len(r.Columns) < len(rows[0]) {
		r.Columns = append(r.Columns, Column{OID: Text})
	}
	return r
}

// Server passes each statement to a function. Each connection has a goroutine, which ends when the client closes it.
type Server struct {
	// Answer is never called concurrently.
	Answer func(sql string, args []string) Result
	// Parsed has the text of each statement that a client has had parsed.
	Parsed []string
	// Named counts the named statements that are not closed.
	Named int

	mu sync.Mutex
}

// Change runs f while no statement is answered.
func (s *Server) Change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// Context returns a context whose connections lead to the server.
func (s *Server) Context(ctx context.Context) context.Context {
	return connect.WithAccess(ctx, connect.Access{Dial: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go s.serve(server)
		return client, nil
	}})
}

func (s *Server) serve(conn net.Conn) {
	defer conn.Close()
	backend := pgproto3.NewBackend(conn, conn)
	if _, err := backend.ReceiveStartupMessage(); err != nil {
		return
	}
	backend.Send(&pgproto3.AuthenticationOk{})
	c := &session{Server: s, backend: backend, status: 'I', statements: map[string]string{}}
	for {
		backend.Send(&pgproto3.ReadyForQuery{TxStatus: c.status})
		if backend.Flush() != nil || !c.serveUntilSync() {
			return
		}
	}
}

// session is the state of a connection.
type session struct {
	*Server
	backend    *pgproto3.Backend
	status     byte              // It is 'T' in a transaction, and otherwise 'I'.
	statements map[string]string // It has the texts of the prepared statements by their names.
}

// serveUntilSync skips the statements after an error, as PostgreSQL does. It reports whether the client goes on.
func (c *session) serveUntilSync() bool {
	failed := false
	for {
		message, err := c.backend.Receive()
		if err != nil {
			return false
		}
		switch m := message.(type) {
		case *pgproto3.Parse:
			c.statements[m.Name] = m.Query
			c.Change(func() { c.Parsed = append(c.Parsed, m.Query) })
			if m.Name != "" {
				c.Change(func() { c.Named++ })
				c.backend.Send(&pgproto3.ParseComplete{})
				c.backend.Send(&pgproto3.ParameterDescription{})
				c.backend.Send(&pgproto3.NoData{})
			}
		case *pgproto3.Close:
			delete(c.statements, m.Name)
			c.Change(func() { c.Named-- })
			c.backend.Send(&pgproto3.CloseComplete{})
		case *pgproto3.Bind:
			failed = failed || !c.execute(c.statements[m.PreparedStatement], m.Parameters)
		case *pgproto3.Query:
			return c.receiveCopy(m.String)
		case *pgproto3.Sync:
			return true
		case *pgproto3.Terminate:
			return false
		}
	}
}

// receiveCopy passes the data of COPY FROM STDIN as one argument. It reports whether the client goes on.
func (c *session) receiveCopy(sql string) bool {
	var data []byte
	for {
		message, err := c.backend.Receive()
		if err != nil {
			return false
		}
		part, isData := message.(*pgproto3.CopyData)
		if !isData {
			c.execute(sql, [][]byte{data})
			return true
		}
		data = append(data, part.Data...)
	}
}

func (c *session) execute(sql string, parameters [][]byte) (ok bool) {
	switch {
	case strings.HasPrefix(sql, "SET "):
		sendResult(c.backend, Result{})
		return true
	case sql == "START TRANSACTION":
		c.status = 'T'
	case sql == "COMMIT", sql == "ROLLBACK":
		c.status = 'I'
	}

	args := make([]string, len(parameters))
	for i, p := range parameters {
		args[i] = string(p)
		if p == nil {
			args[i] = Null
		}
	}
	var result Result
	c.Change(func() { result = c.Answer(sql, args) })
	if result.State != "" {
		c.backend.Send(&pgproto3.ErrorResponse{Severity: "ERROR", Code: result.State, Message: "refused", Detail: result.Detail})
		return false
	}
	sendResult(c.backend, result)
	return true
}

func sendResult(backend *pgproto3.Backend, result Result) {
	if len(result.Columns) > 0 {
		var description pgproto3.RowDescription
		for i, c := range result.Columns {
			field := pgproto3.FieldDescription{Name: []byte(c.Name), DataTypeOID: c.OID, TypeModifier: c.Modifier}
			if c.Table != 0 {
				field.TableOID, field.TableAttributeNumber = c.Table, uint16(i+1)
			}
			description.Fields = append(description.Fields, field)
		}
		backend.Send(&description)
	}
	for _, row := range result.Rows {
		values := make([][]byte, len(row))
		for i, text := range row {
			if text != Null {
				values[i] = []byte(text)
			}
		}
		backend.Send(&pgproto3.DataRow{Values: values})
	}
	backend.Send(&pgproto3.CommandComplete{CommandTag: []byte("OK")})
}
