// SPDX-License-Identifier: Apache-2.0

// Command iceberg keeps an Iceberg table equal to a MariaDB table, with Java's Debezium and the built-in sink.
package main

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	_ "github.com/go-sql-driver/mysql"

	"gregor/connect/iceberg"
	"gregor/connect/worker"
	"gregor/examples/internal/demo"
	"gregor/examples/internal/demolake"
	"gregor/internal/base/wait"
	"gregor/internal/cli"
	"gregor/internal/service"
	"gregor/internal/service/connect/rest"
	"gregor/internal/service/registry"
	"gregor/internal/testing/localmysql"
)

//go:embed *.properties
var connectorFiles embed.FS

var (
	warehouseFlag = flag.String("warehouse", "", "new directory in which the Iceberg table stays; default: a temporary one")
	pluginsFlag   = flag.String("plugins", "", "directory for the Java plug-ins; default: one in the user's cache")
)

const customers = `CREATE TABLE customers (
		id int PRIMARY KEY, name varchar(40) NOT NULL, points int DEFAULT 1, since date, card bigint unsigned, rate decimal(5, 4));
	INSERT INTO customers VALUES (1, 'Ada', 10, '2019-12-10', 18446744073709551615, 1.2345), (2, 'Grace', 20, '2024-02-29', 7, 0.5)`

var columns = []string{"id", "name", "points", "since", "card", "rate"}

var steps = []string{
	"INSERT INTO customers VALUES (3, 'Edsger', NULL, '1969-07-20', NULL, -0.0001)",
	"UPDATE customers SET points = points + 100 WHERE id = 1",
	"DELETE FROM customers WHERE id = 2",
	"ALTER TABLE customers MODIFY rate decimal(12, 4); UPDATE customers SET rate = 12345678.9012 WHERE id = 3",
}

func main() { demo.Main(run) }

func run(ctx context.Context, e *demo.Env) (err error) {
	warehouse, err := filepath.Abs(cmp.Or(*warehouseFlag, filepath.Join(e.Dir, "warehouse")))
	if err != nil {
		return err
	}
	lake := filepath.Join(warehouse, "shop", "customers")
	if _, err := os.Stat(lake); err == nil {
		return fmt.Errorf("%s exists already; name another -warehouse", lake)
	}

	database, err := localmysql.StartMariaDB()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, database.Stop()) }()
	if _, err := database.DB.ExecContext(ctx, customers); err != nil {
		return err
	}

	schemas, err := startRegistry(ctx, e)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, schemas.Stop(context.Background())) }()

	w, err := startWorker(ctx, e)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, w.Stop()) }()
	if err := createConnectors(ctx, e, w.URL(), schemas.URLs[0], database, warehouse); err != nil {
		return err
	}

	err = change(ctx, e, database, lake)
	return errors.Join(err, gregor(ctx, e, "connect", "status", "--url", w.URL())) // After a failure it shows the cause.
}

// startRegistry does what gregor server --with registry does.
func startRegistry(ctx context.Context, e *demo.Env) (*service.Running, error) {
	env, err := service.Standalone("registry", map[string]string{"listeners": "http://127.0.0.1:0"},
		map[string]string{"bootstrap.servers": strings.Join(e.Brokers, ",")}, slog.Default())
	if err != nil {
		return nil, err
	}
	return registry.Start(ctx, env)
}

// startWorker installs the plug-ins, and does what gregor server --with connect does.
func startWorker(ctx context.Context, e *demo.Env) (*worker.Worker, error) {
	cache, _ := os.UserCacheDir() // Without one, the plug-ins are temporary.
	dir := cmp.Or(*pluginsFlag, filepath.Join(cmp.Or(cache, e.Dir), "gregor-example-iceberg"))
	if err := gregor(ctx, e, "connect", "install", "debezium-mariadb", "avro", "--dir", dir); err != nil {
		return nil, err
	}

	return worker.Start(ctx, worker.Config{Plugins: iceberg.Plugins(), Properties: map[string]string{
		"bootstrap.servers": strings.Join(e.Brokers, ","), "listeners": "http://127.0.0.1:0", "gregor.connect.java.dir": dir,
		// A worker that shares a cluster with others needs a group and topics of its own.
		"group.id": "iceberg-example", "config.storage.topic": "iceberg-example-configs",
		"offset.storage.topic": "iceberg-example-offsets", "status.storage.topic": "iceberg-example-status",
		// These shorten the wait for the first result.
		"gregor.connect.java.worker.offset.flush.interval.ms": "500", "gregor.connect.java.options": "-XX:TieredStopAtLevel=1",
	}})
}

func createConnectors(ctx context.Context, e *demo.Env, url, registryURL string, database *localmysql.Server, warehouse string) error {
	if err := os.CopyFS(e.Dir, connectorFiles); err != nil {
		return err
	}

	awaitJava(ctx, url)

	ofKeys, ofValues := "key.converter.schema.registry.url="+registryURL, "value.converter.schema.registry.url="+registryURL
	err := gregor(ctx, e, "connect", "create", filepath.Join(e.Dir, "shop.properties"), "--url", url, ofKeys, ofValues,
		"database.port="+database.Port, "database.user="+localmysql.User, "database.password="+database.Password)
	if err != nil {
		return err
	}
	return gregor(ctx, e, "connect", "create", filepath.Join(e.Dir, "lake.properties"), "--url", url, ofKeys, ofValues,
		"warehouse="+warehouse)
}

// awaitJava gives a busy machine more time than gregor connect create does. If Java never starts, that command says why.
func awaitJava(ctx context.Context, url string) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()

	call := rest.Call{Method: http.MethodGet, URL: url + "/connector-plugins/MariaDbConnector/config"}
	for call.Do(ctx, http.DefaultClient, nil) != nil {
		if wait.Sleep(ctx, time.Second) != nil {
			return
		}
	}
}

func change(ctx context.Context, e *demo.Env, database *localmysql.Server, lake string) error {
	fmt.Fprintln(e.Out, "\nThe snapshot copies the rows that exist")
	if err := awaitLake(ctx, e, database, lake); err != nil {
		return err
	}

	for _, statement := range steps {
		fmt.Fprintln(e.Out, statement)
		if _, err := database.DB.ExecContext(ctx, statement); err != nil {
			return err
		}
		if err := awaitLake(ctx, e, database, lake); err != nil {
			return err
		}
	}
	fmt.Fprintln(e.Out, "Every change has arrived in the Iceberg table", lake)
	return nil
}

// awaitLake prints the rows once a query on the lake returns those of the database.
func awaitLake(ctx context.Context, e *demo.Env, database *localmysql.Server, lake string) error {
	texts := "IFNULL(" + strings.Join(columns, ", 'NULL'), IFNULL(") + ", 'NULL')"
	query := "SELECT GROUP_CONCAT(CONCAT_WS(' ', " + texts + ") ORDER BY id SEPARATOR ', ') FROM customers"
	var rows string
	if err := database.DB.QueryRowContext(ctx, query).Scan(&rows); err != nil {
		return err
	}

	if err := demolake.Await(ctx, strings.Split(rows, ", "), lake, columns...); err != nil {
		return err
	}
	fmt.Fprintln(e.Out, "  lake:", rows)
	return nil
}

// gregor prints a command and runs it.
func gregor(ctx context.Context, e *demo.Env, args ...string) error {
	args = append([]string{"gregor"}, args...)
	fmt.Fprintln(e.Out, "\n$", strings.Join(args, " "))

	env := cli.OSEnv()
	env.Out = e.Out
	env.Profiles = "" // The user's login is not meant for this worker.
	if status := cli.Main(ctx, args, env); status != 0 {
		return fmt.Errorf("the command ended with status %d", status)
	}
	return nil
}
