// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"gregor/connect"
)

// The SQLSTATEs that get an answer of their own.
const (
	stateReadOnly      = "25006"
	stateNoPrivilege   = "42501"
	stateUndefined     = "42704"
	stateLimitExceeded = "53400"
	stateWrongState    = "55000"
	stateBadReference  = "42P10"
	stateDuplicate     = "42710"
	stateNoTable       = "42P01"
	stateLocked        = "55P03"
	stateCancelled     = "57014"
	stateShuttingDown  = "57P03"
)

// outputFormats are what package column expects. With row security off, a query fails instead of hiding rows.
// A snapshot is a long transaction and the other sessions are mostly idle, so each timeout that the server knows is off.
// JIT is off too. The planner overestimates the queries of the catalog, and compiling one of them
// takes seconds where running it takes milliseconds.
const outputFormats = `SET DateStyle = ISO; SET TimeZone = UTC; SET IntervalStyle = postgres; SET bytea_output = hex; SET extra_float_digits = 3;
	SET standard_conforming_strings = on; SET client_min_messages = warning; SET row_security = off; SET statement_timeout = 0;
	SELECT set_config(name, '0', false)
		FROM unnest('{jit,transaction_timeout,idle_session_timeout,idle_in_transaction_session_timeout}'::text[]) name
		WHERE current_setting(name, true) IS NOT NULL`

// session is a connection, for one goroutine. It is closed when the context of its opening ends.
type session struct {
	*pgconn.PgConn
	socket *socket
	detach func() bool
}

// connect opens an ordinary session, or one that takes the commands of replication.
func (o *options) connect(ctx context.Context, replication bool) (*session, error) {
	config, err := o.server.PostgresConfig()
	if err != nil {
		return nil, err
	}
	if replication {
		config.RuntimeParams = maps.Clone(config.RuntimeParams)
		config.RuntimeParams["replication"] = "database"
	}
	s := &session{}
	var dialed atomic.Pointer[socket] // After a failure the driver dials again, from another goroutine, to cancel the query.
	dial := config.DialFunc
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		opened := newSocket(conn)
		dialed.Store(opened)
		return opened, nil
	}
	if s.PgConn, err = pgconn.ConnectConfig(ctx, config); err != nil {
		if state := stateOf(err); strings.HasPrefix(state, "28") || state == "3D000" { // The login or the database is wrong.
			err = connect.Permanent(err)
		}
		return nil, err
	}
	s.socket = dialed.Load()
	s.socket.timeout.Store(int64(o.server.Timeout))
	s.detach = context.AfterFunc(ctx, func() { _ = s.socket.Close() })
	statements := []string{outputFormats, "SET lock_timeout = 0"} // Creating a slot waits for the open transactions.
	if !replication {
		statements = append(append([]string{}, o.initialStatements...), outputFormats)
	}
	if err := s.exec(ctx, statements...); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *session) close() {
	s.detach()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = s.Close(ctx) // The server also ends a session whose socket is only closed.
}

// exec runs statements until one fails.
func (s *session) exec(ctx context.Context, statements ...string) error {
	for _, statement := range statements {
		if err := s.Exec(ctx, statement).Close(); err != nil {
			return err
		}
	}
	return nil
}

// query decodes the rows of a result as JSON, which allows for columns that only some versions of the server have.
func query[T any](ctx context.Context, s *session, sql string, args ...string) ([]T, error) {
	result := s.ExecParams(ctx, "SELECT to_jsonb(r) FROM ("+sql+") r", asBytes(args), nil, nil, nil).Read()
	if result.Err != nil {
		return nil, result.Err
	}
	rows := make([]T, len(result.Rows))
	for i, row := range result.Rows {
		if err := json.Unmarshal(row[0], &rows[i]); err != nil {
			return nil, fmt.Errorf("reading the server's catalog: %w", err)
		}
	}
	return rows, nil
}

// queryOne returns nil if there is no row.
func queryOne[T any](ctx context.Context, s *session, sql string, args ...string) (*T, error) {
	rows, err := query[T](ctx, s, sql, args...)
	if len(rows) == 0 {
		return nil, err
	}
	return &rows[0], nil
}

// These limit the wait for a lock. The short wait is for the statements that run between the transactions of the
// stream, which they must not hold up. The long wait outlasts deadlock_timeout, after which autovacuum gives way.
const (
	shortLockWait = "SET LOCAL lock_timeout = '100ms'"
	longLockWait  = "SET LOCAL lock_timeout = '2s'"
)

// transaction runs some statements and then an action, and commits only if all have succeeded.
func (s *session) transaction(ctx context.Context, statements string, action func() error) error {
	err := s.exec(ctx, "BEGIN; "+statements)
	if err == nil {
		err = action()
	}
	if err != nil {
		return errors.Join(err, s.exec(ctx, "ROLLBACK"))
	}
	return s.exec(ctx, "COMMIT")
}

// poll is a query that fails with stateLocked instead of waiting.
func poll[T any](ctx context.Context, s *session, sql string, args ...string) (rows []T, _ error) {
	err := s.transaction(ctx, shortLockWait, func() (err error) {
		rows, err = query[T](ctx, s, sql, args...)
		return err
	})
	return rows, err
}

func asBytes(texts []string) [][]byte {
	values := make([][]byte, len(texts))
	for i, text := range texts {
		values[i] = append([]byte{}, text...)
	}
	return values
}

func quoteText(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// stateOf returns the SQLSTATE of an error, or "".
func stateOf(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

const (
	socketBuffer = 128 << 10
	// socketPause lets messages gather. The server sends each change by itself, and waking up for each costs both sides
	// more than the change does.
	socketPause = time.Millisecond
)

// socket reads in large pieces, and limits only the time that is spent waiting for the server.
type socket struct {
	net.Conn
	buffer  *bufio.Reader
	timeout atomic.Int64 // It is 0 during the login, whose deadline is the driver's.
	paced   atomic.Bool
	drained bool // It is set if the last read has found little.
}

func newSocket(conn net.Conn) *socket {
	return &socket{Conn: conn, buffer: bufio.NewReaderSize(conn, socketBuffer)}
}

func (s *socket) Read(p []byte) (int, error) {
	if s.buffer.Buffered() > 0 {
		return s.buffer.Read(p)
	}
	if s.drained && s.paced.Load() {
		time.Sleep(socketPause)
	}
	timeout := time.Duration(s.timeout.Load())
	began := time.Now()
	if timeout > 0 {
		_ = s.SetReadDeadline(began.Add(timeout)) // A closed connection fails below.
	}
	n, err := s.buffer.Read(p)
	s.drained = n+s.buffer.Buffered() < socketBuffer/4
	if timeout > 0 && errors.Is(err, os.ErrDeadlineExceeded) && time.Since(began) >= timeout {
		return n, fmt.Errorf("the database has been silent for %v (database.query.timeout.ms)", timeout)
	}
	return n, err
}
