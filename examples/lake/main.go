// SPDX-License-Identifier: Apache-2.0

// Command lake keeps an Iceberg table equal to a PostgreSQL table, through updates, deletes and a new column.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"gregor/connect"
	"gregor/connect/iceberg"
	"gregor/connect/sql"
	"gregor/examples/internal/demo"
	"gregor/examples/internal/democonnect"
	"gregor/examples/internal/demolake"
	"gregor/internal/testing/localpostgres"
)

const topic = "shop.public.customers"

var warehouseFlag = flag.String("warehouse", "", "new directory in which the Iceberg table stays; default: a temporary one")

const customers = `CREATE TABLE customers (id int PRIMARY KEY, name text NOT NULL, balance numeric(10, 2), since date);
	ALTER TABLE customers REPLICA IDENTITY FULL;
	INSERT INTO customers VALUES (1, 'Ada', 10, '2019-12-10'), (2, 'Grace', 20.5, '2024-02-29')`

var steps = []string{
	"INSERT INTO customers VALUES (3, 'Edsger', -5.25, NULL)",
	"UPDATE customers SET balance = balance + 100 WHERE id = 1",
	"DELETE FROM customers WHERE id = 2",
	"UPDATE customers SET id = 7 WHERE id = 3",
	"ALTER TABLE customers ADD city text DEFAULT 'London'",
}

func main() { demo.Main(run) }

func run(ctx context.Context, e *demo.Env) (err error) {
	warehouse, err := filepath.Abs(cmp.Or(*warehouseFlag, filepath.Join(e.Dir, "warehouse")))
	if err != nil {
		return err
	}
	table := filepath.Join(warehouse, "shop", "customers")
	if _, err := os.Stat(table); err == nil {
		return fmt.Errorf("%s exists already; name another -warehouse", table)
	}

	programs, err := localpostgres.Programs()
	if err != nil {
		return err
	}
	server, err := localpostgres.Start(programs)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, server.Stop()) }()
	database, err := pgconn.Connect(ctx, server.URL("postgres"))
	if err != nil {
		return err
	}
	defer database.Close(ctx)

	fmt.Fprintf(e.Out, "PostgreSQL at port %s: table customers → topic %s → Iceberg table %s\n", server.Port, topic, table)
	if _, err := database.Exec(ctx, customers).ReadAll(); err != nil {
		return err
	}
	if err := e.CreateTopics(ctx, 1, nil, topic); err != nil {
		return err
	}

	ctx, done := context.WithCancel(ctx)
	defer done()
	worker := democonnect.Worker(e, slices.Concat(sql.Plugins(), iceberg.Plugins()), connectors(server.Port, warehouse)...)
	return demo.Together(ctx, worker, func(ctx context.Context) error {
		defer done()
		return change(ctx, e, database, table)
	})
}

func connectors(port, warehouse string) []connect.Config {
	both := []connect.Config{
		{
			"name": "shop", "connector.class": "postgres-cdc", "topic.prefix": "shop", "table.include.list": "public.customers",
			"database.hostname": "127.0.0.1", "database.port": port, "database.user": localpostgres.User, "database.dbname": "postgres",
			"publication.autocreate.mode": "filtered", "gregor.exact.copy": "true", "gregor.exact.copy.truncate": "follow",
			"gregor.exact.copy.on.failure":      "stop_table",
			"topic.creation.default.partitions": "1", "topic.creation.default.cleanup.policy": "compact",
			"status.update.interval.ms": "200", // This shortens the wait for the new column.
		},
		{
			"name": "lake", "connector.class": "iceberg-sink", "topics": topic, "mode": "upsert",
			"warehouse": warehouse, "table.namespace": "shop", "table.name.format": "customers",
			"commit.interval.ms": "200", // The default is a minute.
		},
	}
	for _, c := range both { // The schemas carry the columns' types to the lake.
		maps.Copy(c, connect.Config{
			"key.converter": "JsonConverter", "key.converter.schemas.enable": "true",
			"value.converter": "JsonConverter", "value.converter.schemas.enable": "true",
		})
	}
	return both
}

func change(ctx context.Context, e *demo.Env, database *pgconn.PgConn, table string) error {
	fmt.Fprintln(e.Out, "The snapshot copies the rows that exist")
	if err := awaitLake(ctx, e, database, table); err != nil {
		return err
	}

	for _, statement := range steps {
		fmt.Fprintln(e.Out, statement)
		if _, err := database.Exec(ctx, statement).ReadAll(); err != nil {
			return err
		}
		if err := awaitLake(ctx, e, database, table); err != nil {
			return err
		}
	}
	fmt.Fprintln(e.Out, "The lake has followed every change.")
	return nil
}

// awaitLake prints the rows once a query on the lake returns those of the database.
func awaitLake(ctx context.Context, e *demo.Env, database *pgconn.PgConn, table string) error {
	results, err := database.Exec(ctx, "SELECT * FROM customers ORDER BY id").ReadAll()
	if err != nil {
		return err
	}

	var columns, rows []string
	for _, field := range results[0].FieldDescriptions {
		columns = append(columns, field.Name)
	}
	for _, values := range results[0].Rows {
		var texts []string
		for _, value := range values {
			texts = append(texts, cmp.Or(string(value), "NULL"))
		}
		rows = append(rows, strings.Join(texts, " "))
	}

	if err := demolake.Await(ctx, rows, table, columns...); err != nil {
		return err
	}
	fmt.Fprintln(e.Out, "  lake:", strings.Join(rows, ", "))
	return nil
}
