//go:build interop

// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"gregor/connect"
	"gregor/connect/sql"
	"gregor/connect/tasktest"
	"gregor/internal/service/connect/convert"
	"gregor/internal/service/connect/tablesink"
	"gregor/internal/testing/await"
	"gregor/internal/testing/localpostgres"
	"gregor/internal/testing/process"
	"gregor/interop/fixture"
)

// cdcServer is a session with the database postgres of a server, for one test.
type cdcServer struct {
	*testing.T
	server *localpostgres.Server
	conn   *pgconn.PgConn
}

func cdcDebian(t *testing.T) string {
	programs, err := localpostgres.Programs()
	fixture.Check(t, err)
	return programs
}

// cdcVersions returns the folders of the servers' programs. INTEROP_POSTGRES names a further one, such as that of version 14.
func cdcVersions(t *testing.T) map[string]string {
	versions := map[string]string{"debian": cdcDebian(t)}
	if os.Getenv("INTEROP_DEBEZIUM") != "" {
		versions["newest"] = fixture.Cache("postgres-18", "bin")
	}
	if programs := os.Getenv("INTEROP_POSTGRES"); programs != "" {
		versions["given"] = programs
	}
	return versions
}

// emptied returns a session for a subtest, with nothing left of the one before.
func (s cdcServer) emptied(t *testing.T) cdcServer {
	s = cdcSession(t, s.server, "postgres")
	s.dropSlots()
	s.sql("DROP SCHEMA public CASCADE; CREATE SCHEMA public; DROP PUBLICATION IF EXISTS dbz_publication")
	return s
}

func (s cdcServer) isVersion(least int) bool {
	return s.sql(fmt.Sprint("SELECT current_setting('server_version_num')::int / 10000 >= ", least))[0] == "t"
}

func cdcStart(t *testing.T, programs string, settings ...string) cdcServer {
	settings = append([]string{"max_replication_slots=40", "max_wal_senders=40", "timezone='Asia/Kolkata'", "datestyle='SQL,DMY'"},
		settings...)
	server, err := localpostgres.Start(programs, settings...)
	fixture.Check(t, err)
	t.Cleanup(func() { fixture.Check(t, server.Stop()) })
	return cdcSession(t, server, "postgres")
}

func cdcSession(t *testing.T, server *localpostgres.Server, database string) cdcServer {
	conn, err := pgconn.Connect(t.Context(), server.URL(database))
	fixture.Check(t, err)
	t.Cleanup(func() { conn.Close(context.Background()) })
	return cdcServer{t, server, conn}
}

func (s cdcServer) another() cdcServer { return cdcSession(s.T, s.server, "postgres") }

// sql runs each statement in a transaction of its own, and returns the first column of the last result.
func (s cdcServer) sql(statements ...string) (values []string) {
	s.Helper()
	for _, statement := range statements {
		results, err := s.conn.Exec(context.Background(), statement).ReadAll()
		if err != nil {
			s.Fatalf("%.200s: %v", statement, err)
		}
		values = nil
		for _, row := range results[len(results)-1].Rows {
			values = append(values, string(row[0]))
		}
	}
	return values
}

// copyRows inserts the ids from first to last with COPY, whose rows share LSNs.
func (s cdcServer) copyRows(table string, first, last int) {
	s.Helper()
	var ids strings.Builder
	for id := first; id <= last; id++ {
		fmt.Fprintln(&ids, id)
	}
	_, err := s.conn.CopyFrom(s.Context(), strings.NewReader(ids.String()), "COPY "+table+" (id) FROM STDIN")
	fixture.Check(s.T, err)
}

func (s cdcServer) awaitTrue(query string) {
	s.Helper()
	await.Until(s.T, query, func() (bool, string) {
		got := s.sql(query)
		return len(got) == 1 && got[0] == "t", fmt.Sprint(got)
	})
}

func (s cdcServer) dropSlots() {
	s.awaitTrue("SELECT NOT EXISTS (SELECT FROM pg_replication_slots WHERE active OR temporary)")
	s.sql("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots")
}

func (s cdcServer) config(settings ...string) connect.Config {
	c := connect.Config{
		"connector.class": "io.debezium.connector.postgresql.PostgresConnector", "plugin.name": "pgoutput", "topic.prefix": "shop",
		"database.hostname": "127.0.0.1", "database.port": s.server.Port, "database.user": localpostgres.User,
		"database.dbname":           "postgres",
		"status.update.interval.ms": "50",
	}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		c[name] = value
	}
	return c
}

// cdcTask runs postgres-cdc without a worker, so that the test decides what is stored.
type cdcTask struct {
	*tasktest.Task
	cdcServer
	source  connect.SourceTask
	log     process.Output
	pending []connect.Record
	report  atomic.Value // It has the last tablesink.SourceReport.
}

// cdcLogged is the connect.Task of a cdcTask.
type cdcLogged struct {
	*tasktest.Task
	log    *slog.Logger
	report *atomic.Value
}

func (l cdcLogged) Log() *slog.Logger { return l.log }

func (l cdcLogged) SetSourceReport(report tablesink.SourceReport) { l.report.Store(report) }

func (s cdcServer) newTask() *cdcTask {
	c := &cdcTask{Task: tasktest.New(s.T), cdcServer: s}
	s.Cleanup(c.stop)
	return c
}

func cdcPlugin() connect.Plugin { return sql.Plugins()[2] }

// start stops an earlier run. It keeps the stored offset.
func (c *cdcTask) start(settings ...string) *cdcTask {
	c.Helper()
	c.stop()
	config, err := cdcPlugin().Configure(c.config(settings...))
	fixture.Check(c.T, err)
	ctx := connect.WithAccess(c.Context(), c.Access)
	c.source, err = cdcPlugin().Source().Open(ctx, config, cdcLogged{c.Task, slog.New(slog.NewTextHandler(&c.log, nil)), &c.report})
	fixture.Check(c.T, err)
	return c
}

func (c *cdcTask) stop() {
	if c.source != nil {
		c.Stop()
		c.source.Close()
		c.Waiting("")
		c.NeedsAdministrator("")
		c.source, c.pending = nil, nil
	}
}

// read makes one Read, stores its offset and acknowledges it. It returns the records that have a topic.
func (c *cdcTask) read() (sent []connect.Record, _ error) {
	c.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), await.Limit)
	defer cancel()
	records, err := c.source.Read(ctx)
	if ctx.Err() != nil {
		c.Fatalf("no record for %v; the log:\n%s", await.Limit, &c.log)
	}
	c.Commit(records...)
	fixture.Check(c.T, c.source.(connect.Acknowledger).Acked(ctx, records))
	for _, r := range records {
		if r.Topic != "" {
			sent = append(sent, r)
		}
	}
	return sent, err
}

// readUntil keeps what it reads in pending.
func (c *cdcTask) readUntil(done func() bool) {
	c.Helper()
	for !done() {
		records, err := c.read()
		fixture.Check(c.T, err)
		c.pending = append(c.pending, records...)
	}
}

func (c *cdcTask) next(n int) []connect.Record {
	c.Helper()
	c.readUntil(func() bool { return len(c.pending) >= n })
	records := c.pending[:n]
	c.pending = c.pending[n:]
	return records
}

func (c *cdcTask) stored() map[string]any {
	offset, _ := c.Offset(context.Background(), map[string]any{"server": "shop"})
	return offset
}

// ready waits until the snapshot, if there is one, is stored.
func (c *cdcTask) ready() *cdcTask {
	c.Helper()
	c.readUntil(func() bool { return c.stored() != nil && c.stored()["snapshot"] == nil })
	return c
}

// want compares the next records with lines of cdcLine.
func (c *cdcTask) want(lines ...string) {
	c.Helper()
	for i, r := range c.next(len(lines)) {
		if got := cdcLine(r); got != lines[i] {
			c.Fatalf("record %d is %.300s, want %s", i, got, lines[i])
		}
	}
}

func (c *cdcTask) failure() error {
	c.Helper()
	for {
		if _, err := c.read(); err != nil {
			return err
		}
	}
}

func (c *cdcTask) wantFailure(texts ...string) {
	c.Helper()
	err := c.failure()
	for _, text := range texts {
		if !strings.Contains(err.Error(), text) {
			c.Fatalf("the task fails with %q, want %q in it", err, text)
		}
	}
}

func (c *cdcTask) wantStatus(text string) {
	c.Helper()
	await.Until(c.T, "a status with "+text, func() (bool, string) { return strings.Contains(c.WaitingFor(), text), c.WaitingFor() })
}

// wantNeed waits until the task needs an administrator because of text, or needs none if text is empty.
func (c *cdcTask) wantNeed(text string) {
	c.Helper()
	await.Until(c.T, "a cause with "+text, func() (bool, string) {
		need := c.Need()
		return strings.Contains(need, text) && (need == "") == (text == ""), need
	})
}

func (c *cdcTask) wantWarning(text, subject string) {
	c.Helper()
	await.Until(c.T, "one warning "+text+" for "+subject, func() (bool, string) {
		n := 0
		for line := range strings.Lines(c.log.String()) {
			if strings.Contains(line, text) && strings.HasSuffix(line, "subject="+subject+"\n") {
				n++
			}
		}
		return n == 1, c.log.String()
	})
}

// cdcLine describes a record as TABLE OPERATION BEFORE AFTER, or a tombstone as TABLE tombstone KEY.
func cdcLine(r connect.Record) string {
	asJSON := func(v any) string {
		text, _ := convert.AppendJSON(nil, connect.Data{Value: v})
		return strings.ReplaceAll(string(text), `"`, "")
	}
	table := strings.TrimPrefix(r.Topic, "shop.public.")
	envelope, ok := r.Value.Value.(connect.Struct)
	if !ok {
		return table + " tombstone " + asJSON(r.Key.Value)
	}
	return fmt.Sprint(table, " ", envelope.Get("op"), " ", asJSON(envelope.Get("before")), " ", asJSON(envelope.Get("after")))
}

func cdcAfter(r connect.Record) connect.Struct {
	return r.Value.Value.(connect.Struct).Get("after").(connect.Struct)
}

// cdcChange is a change event in plain JSON, of a table with the columns id and n.
type cdcChange struct {
	Op            string
	Before, After *struct{ ID, N int }
	Source        struct{ LSN int64 }
}

func cdcChanges(t *testing.T, values []string) (changes []cdcChange) {
	for _, value := range values {
		if value != "" {
			var c cdcChange
			fixture.Check(t, json.Unmarshal([]byte(value), &c))
			changes = append(changes, c)
		}
	}
	return changes
}
