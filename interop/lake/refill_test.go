//go:build interop

// SPDX-License-Identifier: Apache-2.0

package lake

import (
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// TestTheRecipeRefillsACopy follows what PostgreSQL's log does not show: the loss of the topic, and the truncation of partitions.
func TestTheRecipeRefillsACopy(t *testing.T) {
	t.Parallel()
	broker, p := startBroker(t), inDirectory(t)
	d, w := newDatabase(t, startPostgres(t), "refill"), startWorker(t, broker, "lake")
	d.sql(`CREATE TABLE customers (id int PRIMARY KEY) PARTITION BY RANGE (id);
		CREATE TABLE low PARTITION OF customers FOR VALUES FROM (0) TO (50); CREATE TABLE high PARTITION OF customers DEFAULT;
		ALTER TABLE customers REPLICA IDENTITY FULL; ALTER TABLE low REPLICA IDENTITY FULL; ALTER TABLE high REPLICA IDENTITY FULL`)
	w.apply(t, d.name, d.source().with(settings{"publish.via.partition.root": "true", "incremental.snapshot.chunk.size": "16"}))
	await.True(t, "the stream", func() bool { return len(d.sql("SELECT 1 FROM pg_stat_replication WHERE state = 'streaming'")) > 0 })

	follow := func(suffix, statements string) {
		t.Helper()
		d.sql(statements)
		c := d.content()
		w.awaitRows(t, p.table(d.tableName(suffix)), c.columns, c.rows, "sink"+suffix)
		await.True(t, "a status without a doubt", func() bool {
			_, status := w.call(http.MethodGet, "/gregor/status", nil)
			return strings.Contains(string(status), "has_tables") && !strings.Contains(string(status), "no_snapshot_tables")
		})
	}
	w.apply(t, "sink", d.sink(p, ""))
	follow("", "INSERT INTO customers SELECT generate_series(1, 99)")

	w.remove("sink")
	admin := kadm.NewClient(fixture.Connect(t, broker.Addr))
	assert.Must(admin.DeleteTopic(t.Context(), d.topic()))
	assert.Must(admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"cleanup.policy": new("compact")}, d.topic()))
	w.apply(t, "sink_new", d.sink(p, "_new"))
	follow("_new", "INSERT INTO customers VALUES (100)")

	follow("_new", "INSERT INTO customers VALUES (0); TRUNCATE low; INSERT INTO customers VALUES (7)")
	follow("_new", "TRUNCATE customers; INSERT INTO customers VALUES (8), (80); TRUNCATE high")
	follow("_new", "TRUNCATE low")
	follow("_new", `CREATE TABLE young PARTITION OF customers FOR VALUES FROM (200) TO (300); ALTER TABLE young REPLICA IDENTITY FULL;
		INSERT INTO customers VALUES (200), (201); TRUNCATE young; INSERT INTO customers VALUES (201)`)
	follow("_new", "INSERT INTO customers VALUES (9)")
	assert.Equal(t, "the source's failure", w.failure(d.name), "")
}
