// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"gregor/internal/testing/localpostgres"
)

// postgres is the usual event table, whose primary key enforces the condition. pgx prepares each statement once.
type postgres struct {
	server
	t    *trial
	conn *pgx.Conn
	last map[int]int64 // each entity's last version
}

func (t *trial) startPostgres(order []int) *postgres {
	programs, err := localpostgres.Programs()
	t.must(err)
	running, err := localpostgres.Start(programs,
		"fsync=on", "wal_level=replica", "shared_buffers=1GB", "autovacuum=off", "max_wal_size=8GB")
	t.must(err)
	t.atEnd(func() { warn(running.Stop()) })
	conn, err := pgx.Connect(t.ctx, running.URL("postgres"))
	t.must(err)
	t.atEnd(func() { warn(conn.Close(t.ctx)) })

	p := &postgres{t: t, conn: conn, last: map[int]int64{}}
	p.load(order)
	processes, err := conn.Query(t.ctx, "SELECT pid FROM pg_stat_activity")
	t.must(err)
	p.pids, err = pgx.CollectRows(processes, pgx.RowTo[int])
	t.must(err)

	var version, syncs string
	var indexBytes float64
	const facts = "SELECT current_setting('server_version'), current_setting('fsync'), pg_indexes_size('events')::float8"
	t.must(conn.QueryRow(t.ctx, facts).Scan(&version, &syncs, &indexBytes))
	fmt.Printf("PostgreSQL %s, fsync=%s: %.1f bytes of index for each event\n", version, syncs, indexBytes/float64(len(order)))
	return p
}

func (p *postgres) load(order []int) {
	p.execute(`CREATE TABLE events (entity text COLLATE "C", version bigint, value bytea, PRIMARY KEY (entity, version))`)
	counts := map[int]int64{}
	events := pgx.CopyFromSlice(len(order), func(i int) ([]any, error) {
		entity := order[i]
		p.last[entity] = counts[entity]
		counts[entity]++
		return []any{keyOf(entity), p.last[entity], eventValue}, nil
	})
	_, err := p.conn.CopyFrom(p.t.ctx, pgx.Identifier{"events"}, []string{"entity", "version", "value"}, events)
	p.t.must(err)

	// No checkpoint follows, because the appends after a checkpoint would write whole pages to the WAL.
	p.execute("VACUUM ANALYZE events")
	p.execute("CREATE EXTENSION pg_prewarm; SELECT pg_prewarm('events'), pg_prewarm('events_pkey')")
}

func (p *postgres) execute(statement string) {
	_, err := p.conn.Exec(p.t.ctx, statement)
	p.t.must(err)
}

func (p *postgres) reader(next func() int) func() error {
	return func() error {
		found, err := p.conn.Query(p.t.ctx, "SELECT version, value FROM events WHERE entity = $1 ORDER BY version", keyOf(next()))
		if err != nil {
			return err
		}
		var version int64
		var value []byte
		result, err := pgx.ForEachRow(found, []any{&version, &value}, func() error { return nil })
		return checkCount(int(result.RowsAffected()), eventsPerEntity, err)
	}
}

func (p *postgres) appendAfter(entity int, last int64) (int64, error) {
	const uniqueViolation = "23505"
	_, err := p.conn.Exec(p.t.ctx, "INSERT INTO events VALUES ($1, $2, $3)", keyOf(entity), last+1, eventValue)
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok && refusal.Code == uniqueViolation {
		return 0, errConflict
	}
	return last + 1, err
}
