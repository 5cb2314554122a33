// SPDX-License-Identifier: Apache-2.0

// Command cdc copies a PostgreSQL table to a second database and keeps the copy current, deletes included.
package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"gregor/connect"
	"gregor/connect/sql"
	"gregor/examples/internal/demo"
	"gregor/examples/internal/democonnect"
	"gregor/internal/base/wait"
	"gregor/internal/testing/localpostgres"
)

const topic = "shop.public.customers"

var steps = []string{
	"INSERT INTO customers VALUES (3, 'Edsger', 5.25)",
	"UPDATE customers SET balance = balance + 100 WHERE id = 1",
	"DELETE FROM customers WHERE id = 2",
	"UPDATE customers SET id = 7 WHERE id = 3",
}

func main() { demo.Main(run) }

func run(ctx context.Context, e *demo.Env) (err error) {
	programs, err := localpostgres.Programs()
	if err != nil {
		return err
	}
	server, err := localpostgres.Start(programs)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, server.Stop()) }()
	fmt.Fprintf(e.Out, "PostgreSQL at port %s: table customers of shop → topic %s → table customers of reports\n", server.Port, topic)
	if err := prepare(ctx, server); err != nil {
		return err
	}
	if err := e.CreateTopics(ctx, 1, nil, topic); err != nil {
		return err
	}
	ctx, done := context.WithCancel(ctx)
	defer done()
	return demo.Together(ctx, democonnect.Worker(e, sql.Plugins(), connectors(server.Port)...), func(ctx context.Context) error {
		defer done()
		return change(ctx, e, server)
	})
}

func prepare(ctx context.Context, server *localpostgres.Server) error {
	for _, step := range [][2]string{
		{"postgres", "CREATE DATABASE shop"},
		{"postgres", "CREATE DATABASE reports"},
		{"shop", `CREATE TABLE customers (id int PRIMARY KEY, name text NOT NULL, balance numeric(10, 2));
			ALTER TABLE customers REPLICA IDENTITY FULL;
			INSERT INTO customers VALUES (1, 'Ada', 10), (2, 'Grace', 20.5)`},
	} {
		if _, err := execute(ctx, server, step[0], step[1]); err != nil {
			return err
		}
	}
	return nil
}

func connectors(port string) []connect.Config {
	both := []connect.Config{
		{
			"name": "shop", "connector.class": "postgres-cdc", "topic.prefix": "shop", "table.include.list": "public.customers",
			"database.hostname": "127.0.0.1", "database.port": port, "database.user": localpostgres.User, "database.dbname": "shop",
			"publication.autocreate.mode": "filtered", "gregor.exact.copy": "true",
		},
		{
			"name": "reports", "connector.class": "sql-sink", "topics": topic,
			"connection.url": "jdbc:postgresql://127.0.0.1:" + port + "/reports", "connection.user": localpostgres.User,
			"table.name.format": "customers", "auto.create": "true", "insert.mode": "upsert", "pk.mode": "record_key",
			"delete.enabled": "true", "auto.evolve": "true",
			"transforms": "row", "transforms.row.type": "ExtractNewRecordState",
		},
	}
	for _, c := range both { // The schemas carry the columns' types to the copy.
		maps.Copy(c, connect.Config{
			"key.converter": "JsonConverter", "key.converter.schemas.enable": "true",
			"value.converter": "JsonConverter", "value.converter.schemas.enable": "true",
		})
	}
	return both
}

func change(ctx context.Context, e *demo.Env, server *localpostgres.Server) error {
	fmt.Fprintln(e.Out, "The snapshot copies the rows that exist")
	if err := awaitCopy(ctx, e, server); err != nil {
		return err
	}
	for _, statement := range steps {
		fmt.Fprintln(e.Out, statement)
		if _, err := execute(ctx, server, "shop", statement); err != nil {
			return err
		}
		if err := awaitCopy(ctx, e, server); err != nil {
			return err
		}
	}
	fmt.Fprintln(e.Out, "The copy has followed every change.")
	return nil
}

// awaitCopy prints the copy once it equals the table.
func awaitCopy(ctx context.Context, e *demo.Env, server *localpostgres.Server) error {
	const rows = "SELECT string_agg(concat_ws(' ', id, name, balance), ', ' ORDER BY id) FROM customers"
	want, err := execute(ctx, server, "shop", rows)
	for err == nil {
		if got, _ := execute(ctx, server, "reports", rows); got == want { // It fails until the sink has created the table.
			fmt.Fprintln(e.Out, "  reports:", got)
			return nil
		}
		err = wait.Sleep(ctx, 50*time.Millisecond)
	}
	return err
}

// execute runs statements in a database, and returns the first value of the result.
func execute(ctx context.Context, server *localpostgres.Server, database, statements string) (string, error) {
	conn, err := pgconn.Connect(ctx, server.URL(database))
	if err != nil {
		return "", err
	}
	defer conn.Close(ctx)
	results, err := conn.Exec(ctx, statements).ReadAll()
	if err != nil || len(results[0].Rows) == 0 {
		return "", err
	}
	return string(results[0].Rows[0][0]), nil
}
