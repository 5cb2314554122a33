// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"

	"gregor/bench/proc"
	"gregor/internal/testing/localmysql"
	"gregor/internal/testing/localpostgres"
)

// target is a way to reach a database, with the workloads that are measured there.
type target struct {
	name      string
	workloads []string
	start     func() (*database, error)
}

func targets() []target {
	pooled := []string{"insert", "update", "delete", "update+delete"}
	all := []string{
		"insert", "upsert", "update", "delete", "update+delete", "upsert+delete", "source", "wide insert", "wide upsert", "wide update",
	}
	return []target{
		{"postgres", all, startPostgres},
		{"pgbouncer", pooled, func() (*database, error) { return startPooled(0) }},
		{"pgbouncer-prepared", pooled, func() (*database, error) { return startPooled(200) }},
		{"mariadb", all, startMariaDB},
	}
}

// database is a running server.
type database struct {
	// url is that of the connector. A plain client uses db, which never goes through PgBouncer.
	url string
	db  *sql.DB
	// prepare returns a function that makes the changes of a workload, with rows of the given version, as a plain client.
	prepare func(ctx context.Context, db *sql.DB, w workload, version int) func() error
	pids    func() ([]int, error)
	settle  string // This statement ends the background work that filling a table causes.
	stop    func() error
	port    string
}

func startPostgres() (*database, error) {
	programs, err := localpostgres.Programs()
	if err != nil {
		return nil, err
	}
	server, err := localpostgres.Start(programs, "wal_level=replica", "autovacuum=off", "max_wal_size=8GB")
	if err != nil {
		return nil, err
	}
	db, err := sql.Open("pgx", server.URL("postgres"))
	if err != nil {
		return nil, errors.Join(err, server.Stop())
	}

	db.SetMaxOpenConns(1)
	return &database{
		url: postgresURL(server.Port), port: server.Port, db: db, prepare: preparePostgres, settle: "VACUUM ANALYZE t",
		pids: func() ([]int, error) {
			var list string
			if err := db.QueryRow("SELECT string_agg(pid::text, ' ') FROM pg_stat_activity").Scan(&list); err != nil {
				return nil, err
			}
			return parsePids(list), nil
		},
		stop: func() error { return errors.Join(db.Close(), server.Stop()) },
	}, nil
}

func postgresURL(port string) string {
	return "jdbc:postgresql://127.0.0.1:" + port + "/postgres?user=" + localpostgres.User
}

var errOldPooler = errors.New("the pgbouncer in PATH is older than 1.21")

func startPooled(maxPrepared int) (*database, error) {
	prepares, err := localpostgres.PoolerPrepares()
	if err != nil {
		return nil, err
	}
	if maxPrepared > 0 && !prepares {
		return nil, errOldPooler
	}
	d, err := startPostgres()
	if err != nil {
		return nil, err
	}
	pooler, err := localpostgres.StartPooler("host=127.0.0.1 user="+localpostgres.User+" port="+d.port, maxPrepared)
	if err != nil {
		return nil, errors.Join(err, d.stop())
	}

	stopServer := d.stop
	d.url = postgresURL(pooler.Port)
	d.stop = func() error { return errors.Join(pooler.Stop(), stopServer()) }
	return d, nil
}

func startMariaDB() (*database, error) {
	server, err := localmysql.StartMariaDB()
	if err != nil {
		return nil, err
	}
	if _, err := server.DB.Exec("SET GLOBAL innodb_log_file_size = 268435456"); err != nil {
		return nil, errors.Join(err, server.Stop())
	}
	address := "127.0.0.1:" + server.Port
	db, err := sql.Open("mysql",
		fmt.Sprintf("%s:%s@tcp(%s)/%s?interpolateParams=true", localmysql.User, server.Password, address, localmysql.Database))
	if err != nil {
		return nil, errors.Join(err, server.Stop())
	}

	return &database{
		url: fmt.Sprintf("jdbc:mariadb://%s/%s?user=%s&password=%s", address, localmysql.Database, localmysql.User, server.Password),
		db:  db, prepare: prepareMariaDB, settle: "ANALYZE TABLE t",
		pids: func() ([]int, error) {
			var file string
			if err := db.QueryRow("SELECT @@pid_file").Scan(&file); err != nil {
				return nil, err
			}
			text, err := os.ReadFile(file)
			return parsePids(string(text)), err
		},
		stop: func() error { return errors.Join(db.Close(), server.Stop()) },
	}, nil
}

func parsePids(list string) (pids []int) {
	for word := range strings.FieldsSeq(list) {
		if pid, err := strconv.Atoi(word); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}

// reset creates the table with the rows that a workload expects.
func (d *database) reset(ctx context.Context, w workload) error {
	for _, s := range []string{"DROP TABLE IF EXISTS t", "CREATE TABLE t (id BIGINT PRIMARY KEY, " + w.each("%[1]s %[2]s") + ")"} {
		if _, err := d.db.ExecContext(ctx, s); err != nil {
			return err
		}
	}
	if w.existingRows() == 0 {
		return nil
	}
	return d.fill(ctx, w.columns, w.existingRows())
}

func (d *database) fill(ctx context.Context, columns []column, rows int) error {
	if err := d.prepare(ctx, d.db, workload{columns, "insert", rows}, 0)(); err != nil {
		return err
	}
	_, err := d.db.ExecContext(ctx, d.settle)
	return err
}

func (d *database) content(ctx context.Context, w workload) (text string, _ error) {
	query := "SELECT CONCAT_WS(' ', COUNT(*), SUM(id), SUM(" + w.columns[0].name + ")) FROM t WHERE id > 0"
	err := d.db.QueryRowContext(ctx, query).Scan(&text)
	return text, err
}

// measure returns what a function costs the database and the processes of its client for each row.
func (d *database) measure(clients []int, rows int, work func() error) (cost, error) {
	servers, err := d.pids()
	if err != nil {
		return cost{}, err
	}

	client, database := startMeter(clients), startMeter(servers)
	err = work()
	return cost{client: client.microseconds() / float64(rows), database: database.microseconds() / float64(rows)}, err
}

// meter has the CPU time of each process at the start.
type meter map[int]time.Duration

func startMeter(pids []int) meter {
	m := meter{}
	for _, pid := range pids {
		m[pid], _ = proc.Clock(pid) // The session of an earlier round may have just ended.
	}
	return m
}

func (m meter) microseconds() (sum float64) {
	for pid, before := range m {
		if now, err := proc.Clock(pid); err == nil {
			sum += float64(now-before) / float64(time.Microsecond)
		}
	}
	return sum
}
