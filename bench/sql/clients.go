// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/twmb/franz-go/pkg/kgo"
)

// transactionRows is the number of records that a worker passes to a sink at a time.
const transactionRows = 2000

func (b *bench) plainSink(d *database, w workload) (cost, error) {
	if err := d.reset(b.ctx, w); err != nil {
		return cost{}, err
	}
	// A new session of PostgreSQL pays a page fault for each shared buffer that it touches. The connector's is new too.
	d.db.SetMaxIdleConns(0)
	d.db.SetMaxIdleConns(1)

	c, err := d.measure([]int{os.Getpid()}, w.rows, d.prepare(b.ctx, d.db, w, 1))
	if err != nil {
		return c, err
	}
	c.content, err = d.content(b.ctx, w)
	return c, err
}

// statement is a change with its arguments.
type statement struct {
	change string
	args   []any
}

func statementsOf(w workload, version int) (all []statement) {
	for id := 1; id <= w.rows; id++ {
		s := statement{w.change(id), w.row(id, version)}
		if s.change == "delete" {
			s.args = []any{id}
		}
		all = append(all, s)
	}
	return all
}

// preparePostgres inserts with a single COPY. For other changes it sends batches of prepared statements.
func preparePostgres(ctx context.Context, db *sql.DB, w workload, version int) func() error {
	statements := statementsOf(w, version)
	if w.kind == "insert" {
		var data []byte
		for _, s := range statements {
			data = fmt.Appendln(data, s.args...)
		}
		return withPgx(ctx, db, func(conn *pgx.Conn) error {
			_, err := conn.PgConn().CopyFrom(ctx, bytes.NewReader(data), "COPY t ("+w.names()+") FROM STDIN (DELIMITER ' ')")
			return err
		})
	}

	id := fmt.Sprint("$", len(w.columns)+1)
	texts := map[string]string{
		"upsert": "INSERT INTO t (" + w.names() + ") VALUES (" + w.each("$%[4]d") + ", " + id + ") ON CONFLICT (id) DO UPDATE SET " +
			w.each("%[1]s = EXCLUDED.%[1]s"),
		"update": "UPDATE t SET " + w.each("%[1]s = $%[4]d") + " WHERE id = " + id,
		"delete": "DELETE FROM t WHERE id = $1",
	}
	return withPgx(ctx, db, func(conn *pgx.Conn) error {
		for transaction := range slices.Chunk(statements, transactionRows) {
			var batch pgx.Batch
			for _, s := range transaction {
				batch.Queue(texts[s.change], s.args...)
			}
			if err := conn.SendBatch(ctx, &batch).Close(); err != nil {
				return err
			}
		}
		return nil
	})
}

func withPgx(ctx context.Context, db *sql.DB, f func(*pgx.Conn) error) func() error {
	return func() error {
		conn, err := db.Conn(ctx)
		if err != nil {
			return err
		}
		defer conn.Close()
		return conn.Raw(func(driver any) error { return f(driver.(*stdlib.Conn).Conn()) })
	}
}

// prepareMariaDB sends a transaction of inserts or upserts as one statement of text, as executemany does in Python and
// rewriteBatchedStatements in Java. For other changes it executes prepared statements.
func prepareMariaDB(ctx context.Context, db *sql.DB, w workload, version int) func() error {
	statements := statementsOf(w, version)
	tuple := "(" + strings.Repeat("?,", len(w.columns)) + "?)"
	insert, onDuplicate := "INSERT INTO t ("+w.names()+") VALUES ", " ON DUPLICATE KEY UPDATE "+w.each("%[1]s = VALUES(%[1]s)")
	texts := map[string]string{
		"upsert": insert + tuple + onDuplicate,
		"update": "UPDATE t SET " + w.each("%[1]s = ?") + " WHERE id = ?",
		"delete": "DELETE FROM t WHERE id = ?",
	}
	if w.kind == "insert" {
		onDuplicate = ""
	}

	write := func(transaction []statement) error { return executeEach(ctx, db, texts, transaction) }
	if w.kind == "insert" || w.kind == "upsert" {
		write = func(transaction []statement) error {
			args := make([]any, 0, len(transaction)*(len(w.columns)+1))
			for _, s := range transaction {
				args = append(args, s.args...)
			}
			_, err := db.ExecContext(ctx, insert+tuple+strings.Repeat(","+tuple, len(transaction)-1)+onDuplicate, args...)
			return err
		}
	}
	return func() error {
		for transaction := range slices.Chunk(statements, transactionRows) {
			if err := write(transaction); err != nil {
				return err
			}
		}
		return nil
	}
}

func executeEach(ctx context.Context, db *sql.DB, texts map[string]string, statements []statement) error {
	transaction, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer func() { _ = transaction.Rollback() }() // It does nothing after a commit.

	prepared := map[string]*sql.Stmt{}
	for change, text := range texts {
		if prepared[change], err = transaction.PrepareContext(ctx, text); err != nil {
			return err
		}
	}
	for _, s := range statements {
		if _, err := prepared[s.change].ExecContext(ctx, s.args...); err != nil {
			return err
		}
	}
	return transaction.Commit()
}

// plainSource reads the table of orders with one query, and produces each row as JSON.
func (b *bench) plainSource(d *database, w workload) (cost, error) {
	topic, err := b.newTopic()
	if err != nil {
		return cost{}, err
	}
	if err := d.reset(b.ctx, w); err != nil {
		return cost{}, err
	}
	if err := d.fill(b.ctx, w.columns, w.rows); err != nil {
		return cost{}, err
	}

	return d.measure([]int{os.Getpid()}, w.rows, func() error {
		if err := b.produceOrders(d.db, w, topic); err != nil {
			return err
		}
		return b.awaitOffset(int64(w.rows), b.endOffset(topic))
	})
}

func (b *bench) produceOrders(db *sql.DB, w workload, topic string) error {
	rows, err := db.QueryContext(b.ctx, "SELECT "+w.names()+" FROM t WHERE id > 0 ORDER BY id")
	if err != nil {
		return err
	}
	defer rows.Close()

	var o struct {
		Customer, Quantity, Created, ID int64
		Email, Status, City             string
		Total                           float64
	}
	for rows.Next() {
		if err := rows.Scan(&o.Customer, &o.Email, &o.Status, &o.Total, &o.Quantity, &o.City, &o.Created, &o.ID); err != nil {
			return err
		}
		value, err := json.Marshal(&o)
		if err != nil {
			return err
		}
		b.client.Produce(b.ctx, &kgo.Record{Topic: topic, Value: value}, nil) // A failure shows in the end offset.
	}
	if err := rows.Err(); err != nil {
		return err
	}
	return b.client.Flush(b.ctx)
}
