//go:build interop

// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/connect"
	"gregor/internal/service/connect/tablesink"
	"gregor/internal/testing/await"
	"gregor/internal/testing/seeds"
	"gregor/interop/fixture"
	"gregor/interop/randomtable"
)

// This file tests that no table holds up another with stop_table. While the table bad has an obstacle:
//
//  1. The other tables get their changes and snapshots, and are called complete.
//  2. The status names the obstacle, and the copy of bad is equal if it is called complete.
//
// Once the obstacle is removed, all copies are equal and are called complete.

// cdcObstacle has statements in which # stands for the columns of a table, and @ for the statements that prepare bad.
type cdcObstacle struct {
	// before runs before the copy begins, commit while it runs, and hold in a transaction that stays open.
	before, commit, hold string
	// named is a part of the status, and remedy removes the cause that the status names.
	named, remedy string
	// mustBeStopped is set if a review would otherwise see commit before hold has begun.
	mustBeStopped bool
	setting       string
	leastVersion  int
}

const (
	cdcColumns   = "(id int PRIMARY KEY, n int DEFAULT 0)"
	cdcCreateBad = "CREATE TABLE bad #; @"
	cdcLockBad   = "LOCK TABLE bad"
	cdcRewrite   = "ALTER TABLE bad ALTER n TYPE int USING n + 1"
	cdcPublish   = "; ALTER PUBLICATION dbz_publication ADD TABLE "
	cdcRoot      = `CREATE TABLE bad # PARTITION BY RANGE (id); CREATE TABLE low PARTITION OF bad FOR VALUES FROM (0) TO (100);
		ALTER TABLE low REPLICA IDENTITY FULL; @`
)

var cdcObstacles = map[string]cdcObstacle{
	"a lock":                {before: cdcCreateBad, hold: cdcLockBad},
	"a long migration":      {before: cdcCreateBad, hold: cdcRewrite},
	"a lock after a change": {before: cdcCreateBad, commit: "UPDATE bad SET n = 7", hold: cdcLockBad, mustBeStopped: true},
	"a lock before a snapshot": {
		before: cdcCreateBad, commit: cdcRewrite, hold: cdcLockBad, mustBeStopped: true, named: "public.bad, which is held up",
	},
	"a writer before a snapshot": {
		before: cdcCreateBad, commit: cdcRewrite, hold: "DELETE FROM bad WHERE id = 1", mustBeStopped: true, named: "still open",
	},
	"a lock on an unlisted table": {
		before: "CREATE TABLE unlisted #; " + cdcCreateBad, commit: "ALTER PUBLICATION dbz_publication ADD TABLE unlisted",
		hold: "LOCK TABLE unlisted", mustBeStopped: true,
	},
	"a lock and a row filter": {
		before: cdcCreateBad + cdcPublish + "bad WHERE (id > 0)", commit: cdcRewrite, hold: cdcLockBad, mustBeStopped: true,
		named: "public.bad, which is held up", leastVersion: 15,
	},
	"a lock on an unpublished table": {
		commit: cdcCreateBad, hold: cdcLockBad + " IN SHARE UPDATE EXCLUSIVE MODE", mustBeStopped: true, named: "does not copy public.bad",
	},
	"a lock on an attached partition": {
		before: cdcRoot, hold: "LOCK TABLE high", mustBeStopped: true, named: "checking public.bad",
		setting: "publish.via.partition.root=true", leastVersion: 15,
		commit: `CREATE TABLE high #; ALTER TABLE high REPLICA IDENTITY FULL; INSERT INTO high VALUES (100);
			ALTER TABLE bad ATTACH PARTITION high DEFAULT`,
	},
	"a lock on a partition": {
		before: cdcRoot, commit: "UPDATE bad SET n = 7", hold: "LOCK TABLE low", mustBeStopped: true,
		setting: "publish.via.partition.root=true",
	},
	"a lock before a count of keys": {
		before: "CREATE TABLE bad (id int, n int DEFAULT 0, k int, UNIQUE (id, k)); @",
		commit: "INSERT INTO bad VALUES (9)", hold: cdcLockBad, mustBeStopped: true, named: "checking public.bad",
	},
	"a lock before the replica identity is set": {
		commit: "CREATE TABLE bad #; INSERT INTO bad VALUES (1)", hold: "TABLE bad", mustBeStopped: true,
		setting: "replica.identity.autoset.values=public.bad:FULL", named: "REPLICA IDENTITY FULL", remedy: "ALTER TABLE bad REPLICA IDENTITY FULL",
	},
	"a right for only one column": {
		before: cdcCreateBad, commit: "ALTER TABLE bad OWNER TO postgres; GRANT SELECT (id) ON bad TO reader; " + cdcRewrite,
		named: "GRANT SELECT ON", remedy: "GRANT SELECT ON bad TO reader",
	},
	"row-level security": {
		before: cdcCreateBad, commit: "ALTER TABLE bad ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; " + cdcRewrite,
		named: "BYPASSRLS", remedy: "ALTER TABLE bad DISABLE ROW LEVEL SECURITY",
	},
	"a value that no record can hold": {
		before: cdcCreateBad + "; ALTER TABLE bad ADD price numeric(5,2)", commit: "UPDATE bad SET n = 7, price = 'NaN'",
		named: "column.exclude.list", remedy: "UPDATE bad SET price = 1",
	},
	"two columns with one name in records": {
		before: cdcCreateBad, commit: `ALTER TABLE bad ADD "a b" int, ADD a_b int; UPDATE bad SET n = 7`, setting: "field.name.adjustment.mode=avro",
		named: "two columns of public.bad", remedy: "ALTER TABLE bad DROP a_b",
	},
	"a new table without a key": {
		commit: "CREATE TABLE bad (id int NOT NULL, n int); @", named: "needs a primary key", remedy: "ALTER TABLE bad ADD PRIMARY KEY (id)",
	},
	"two new tables with one topic": {
		commit: cdcTwins(`"bad "`, "bad_u0020"), named: "share the topic", remedy: "ALTER TABLE bad_u0020 RENAME TO bad",
	},
	"two tables with one topic from the start": {
		before: cdcTwins(`"bad "`, "bad_u0020"), named: "share the topic", remedy: "ALTER TABLE bad_u0020 RENAME TO bad",
	},
	"two topics that Kafka takes for one": {
		commit: cdcTwins(`"bad.a"`, "bad_a"), named: "differ only in", remedy: "ALTER TABLE bad_a RENAME TO bad",
	},
	"two new tables with one name": {
		commit: cdcTwins(`"public.bad".a`, `"bad.a"`), named: "given up public.bad.a", remedy: `ALTER TABLE "bad.a" RENAME TO bad`,
	},
	"two tables with one name from the start": {
		before: cdcTwins(`"public.bad".a`, `"bad.a"`), named: "given up public.bad.a", remedy: `ALTER TABLE "bad.a" RENAME TO bad`,
	},
}

func cdcFilled(name string, firstID int) string {
	return fmt.Sprintf("ALTER TABLE %[1]s REPLICA IDENTITY FULL; INSERT INTO %[1]s SELECT i, i FROM generate_series(%[2]d, %[2]d + 4) i", name, firstID)
}

func cdcTwins(older, younger string) string {
	return "CREATE TABLE " + older + " #; CREATE TABLE " + younger + " #; " + cdcFilled(older, 1) + "; " + cdcFilled(younger, 11) +
		cdcPublish + older + ", " + younger
}

// cdcCopies applies the records of an exact copy to maps. Its user owns the tables, and is no superuser.
type cdcCopies struct {
	*cdcTask
	owner    cdcServer
	settings []string
	// copies has the column n by topic and id.
	copies map[string]map[any]any
}

func (s cdcServer) newTables(settings ...string) *cdcCopies {
	c := &cdcCopies{cdcTask: s.newTask(), owner: s.another(), copies: map[string]map[any]any{}}
	c.settings = slices.Concat(cdcRecipe(s.T, "shop"), []string{
		"gregor.exact.copy.truncate=follow", "gregor.exact.copy.on.failure=stop_table", `table.include.list=public\.(bad.*|good|fresh)`,
		"database.user=reader", "gregor.topic.escape=true",
	}, settings)
	s.sql(`DROP SCHEMA IF EXISTS "public.bad" CASCADE; GRANT ALL ON SCHEMA public TO reader`)
	c.owner.sql("SET ROLE reader", `CREATE SCHEMA "public.bad"`, fmt.Sprint("CREATE PUBLICATION dbz_publication WITH (publish_via_partition_root = ",
		slices.Contains(settings, "publish.via.partition.root=true"), ")"))
	c.run("CREATE TABLE good #; " + cdcFilled("good", 1))
	return c
}

func cdcStartWithReader(t *testing.T, programs string) cdcServer {
	s := cdcStart(t, programs)
	s.sql("CREATE ROLE reader LOGIN REPLICATION; GRANT CREATE ON DATABASE postgres TO reader")
	return s
}

// run creates tables as the connector's user, and does all else as the superuser.
func (c *cdcCopies) run(statements string) {
	c.Helper()
	session := c.cdcServer
	if strings.Contains(statements, "CREATE TABLE") {
		session = c.owner
	}
	if statements != "" {
		session.sql(strings.NewReplacer("#", cdcColumns, "@", cdcFilled("bad", 1)).Replace(statements))
	}
}

// runUntil applies records until nothing is missing.
func (c *cdcCopies) runUntil(what string, missing func() string) {
	c.Helper()
	await.Until(c.T, what, func() (bool, string) {
		ctx, cancel := context.WithTimeout(c.Context(), 20*time.Millisecond)
		defer cancel()
		records, err := c.source.Read(ctx)
		if err != nil {
			c.Fatalf("the task has failed while the test waits for %s: %v", what, err)
		}
		for _, r := range records {
			c.apply(r)
		}
		c.Commit(records...)
		fixture.Check(c.T, c.source.(connect.Acknowledger).Acked(ctx, records))
		text := missing()
		return text == "", text + "; the status: " + c.WaitingFor()
	})
}

func (c *cdcCopies) apply(r connect.Record) {
	envelope, isChange := r.Value.Value.(connect.Struct)
	if !isChange {
		return
	}
	if c.copies[r.Topic] == nil || envelope.Get("op") == "t" {
		c.copies[r.Topic] = map[any]any{}
	}
	id := r.Key.Value.(connect.Struct).Get("id")
	delete(c.copies[r.Topic], id)
	if after, exists := envelope.Get("after").(connect.Struct); exists {
		c.copies[r.Topic][id] = after.Get("n")
	}
}

func (c *cdcCopies) rowsOf(table string) []string {
	return slices.Sorted(slices.Values(c.sql("SELECT id || ' ' || n FROM " + table)))
}

// difference is empty if the copy has the rows.
func (c *cdcCopies) difference(topic string, want []string) string {
	var got []string
	for id, n := range c.copies[topic] {
		got = append(got, fmt.Sprint(id, " ", n))
	}
	slices.Sort(got)
	if slices.Equal(got, want) {
		return ""
	}
	return fmt.Sprintf("%s has %q, want %q", topic, got, want)
}

func (c *cdcCopies) isComplete(topic string) bool {
	return c.report.Load().(tablesink.SourceReport).About(topic).State == tablesink.CopyComplete
}

func (c *cdcCopies) wantComplete(table string) {
	c.Helper()
	topic := "shop." + strings.NewReplacer(`"`, "", " ", "_u0020").Replace(table)
	c.runUntil("a complete copy of "+table, func() string {
		if !c.isComplete(topic) {
			return "it is not called complete"
		}
		return c.difference(topic, c.rowsOf(table))
	})
}

func (c *cdcCopies) wantOthersToGoOn() {
	c.Helper()
	c.run("CREATE TABLE fresh #; " + cdcFilled("fresh", 1))
	c.run("ALTER TABLE good ALTER n TYPE int USING n + 1; DELETE FROM good WHERE id = 2")
	c.wantComplete("public.fresh")
	c.wantComplete("public.good")
}

func (c *cdcCopies) wantNamed(text string) {
	c.Helper()
	c.runUntil("a status with "+text, func() string {
		if strings.Contains(c.WaitingFor(), text) {
			return ""
		}
		return "it is missing"
	})
}

// TestNoTableHoldsUpAnother has each obstacle once for each seed, which decides what the task does meanwhile.
func TestNoTableHoldsUpAnother(t *testing.T) {
	t.Parallel()
	for version, programs := range cdcVersions(t) {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			server := cdcStartWithReader(t, programs)
			for seed := range seeds.All(t, 2, 5000) {
				for i, name := range slices.Sorted(maps.Keys(cdcObstacles)) {
					t.Run(fmt.Sprint("seed=", seed, "/", name), func(t *testing.T) {
						cdcMeetObstacle(server.emptied(t), cdcObstacles[name], rand.New(rand.NewPCG(seed, uint64(i))))
					})
				}
			}
			t.Run("a lock after the export", func(t *testing.T) { cdcLockAfterExport(server.emptied(t)) })
			t.Run("a lock before the first start", func(t *testing.T) { cdcLockBeforeFirstStart(server.emptied(t), "") })
			t.Run("a lock before the publication exists", func(t *testing.T) {
				cdcLockBeforeFirstStart(server.emptied(t), "DROP PUBLICATION dbz_publication")
			})
		})
	}
}

func cdcMeetObstacle(s cdcServer, o cdcObstacle, random *rand.Rand) {
	if !s.isVersion(o.leastVersion) {
		s.Skip("the server is too old")
	}
	c := s.newTables(fmt.Sprint("incremental.snapshot.chunk.size=", 1+random.IntN(8)), o.setting,
		"status.update.interval.ms="+randomtable.Pick(random, []string{"50", "200"}))
	c.run(o.before)
	c.start(c.settings...)
	c.wantComplete("public.good")
	if strings.Contains(o.before, "@") {
		c.wantComplete("public.bad")
	}

	// PostgreSQL creates the slot for another snapshot only when no transaction is open.
	isStopped, again := o.mustBeStopped || random.IntN(3) > 0, c.settings
	if o.hold == "" && random.IntN(2) == 0 {
		again = append(slices.Clip(again), "snapshot.mode=always")
	}
	s.Log("the task is stopped meanwhile:", isStopped, "and has the settings", again)
	if isStopped {
		c.stop()
	}
	c.run(o.commit)
	var committed []string
	holder := s.another()
	if o.hold != "" {
		committed = c.rowsOf("bad")
		holder.sql("BEGIN", o.hold)
	}
	if isStopped {
		c.start(again...)
	}

	c.wantOthersToGoOn()
	c.wantNamed(o.named)
	if o.named != "" { // The task replaces its report just after its status.
		await.Until(s.T, "a copy of bad that is not called complete", func() (bool, string) {
			return !c.isComplete("shop.public.bad"), c.WaitingFor()
		})
	}
	if o.named == "" {
		c.runUntil("the committed rows", func() string { return c.difference("shop.public.bad", committed) })
	}

	holder.sql("COMMIT")
	c.run(o.remedy)
	if token := regexp.MustCompile(`gregor\.exact\.copy\.again=\w+`).FindString(c.WaitingFor()); token != "" {
		c.start(append(c.settings, token)...)
	}
	for _, table := range s.sql(`SELECT format('%I.%I', schemaname, tablename) FROM pg_tables WHERE schemaname = 'public.bad' OR tablename ~ '^bad'`) {
		c.wantComplete(table)
	}
}

// cdcLockAfterExport locks a table between the creation of the slot and the first snapshot.
func cdcLockAfterExport(s cdcServer) {
	c, holder := s.newTables(), s.another()
	c.run(cdcCreateBad)
	var mu sync.Mutex
	isLocked := false
	c.Access.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		mu.Lock()
		defer mu.Unlock()
		if !isLocked && len(holder.sql("SELECT 1 FROM pg_replication_slots")) > 0 {
			holder.sql("BEGIN", cdcLockBad)
			isLocked = true
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}

	c.start(c.settings...)
	c.wantOthersToGoOn()
	c.wantNamed("public.bad, which is held up")
	c.wantWarning("leaves a table to an incremental snapshot", "public.bad")
	mu.Lock()
	holder.sql("COMMIT")
	mu.Unlock()
	c.wantComplete("public.bad")
}

// cdcLockBeforeFirstStart holds the lock of CREATE INDEX CONCURRENTLY, which keeps a table from being published.
func cdcLockBeforeFirstStart(s cdcServer, preparation string) {
	c, holder := s.newTables(), s.another()
	c.run(cdcCreateBad)
	c.run(preparation)
	holder.sql("BEGIN", cdcLockBad+" IN SHARE UPDATE EXCLUSIVE MODE")

	c.start(c.settings...)
	c.wantNamed("publishing public.bad;")
	holder.sql("COMMIT")
	c.wantComplete("public.good")
	c.wantComplete("public.bad")
}
