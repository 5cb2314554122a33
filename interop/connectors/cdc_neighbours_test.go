//go:build interop

// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"fmt"
	"slices"

	"gregor/connect"
	"gregor/internal/testing/assert"
	"gregor/interop/fixture"
)

// This file has the cases in which the connector meets the application, an administrator or another connector.

const (
	cdcFiltered  = "publication.autocreate.mode=filtered"
	cdcNotStrict = "gregor.strict.checks=false"
	cdcOwnName   = "connector.class=postgres-cdc"
)

func cdcRenamedKey(s cdcServer) {
	s.sql("CREATE TABLE t (gone int, a int, b int, c int, PRIMARY KEY (b, a))", "ALTER TABLE t DROP gone")
	c := s.newTask().start().ready()
	for i, identity := range []string{"DEFAULT", "FULL", "USING INDEX t_pkey"} {
		c.stop()
		s.sql("ALTER TABLE t REPLICA IDENTITY "+identity, fmt.Sprintf("INSERT INTO t VALUES (%d, 7, 8)", i), "ALTER TABLE t RENAME a TO z")
		key, _ := c.start().next(1)[0].Key.Value.(connect.Struct)
		if got, want := fmt.Sprint(key.Values), fmt.Sprintf("[7 %d]", i); got != want || key.Schema.Fields[1].Schema.Optional {
			s.Errorf("with REPLICA IDENTITY %s the key is %s, want %s with required fields", identity, got, want)
		}
		s.sql("ALTER TABLE t RENAME z TO a")
	}
}

func cdcSharedTopic(s cdcServer) {
	s.sql("CREATE TABLE 注文 (id int PRIMARY KEY)", "INSERT INTO 注文 VALUES (1)")
	c := s.newTask().start()
	c.want("__ r null {id:1}")
	s.sql("CREATE TABLE 顧客 (id int PRIMARY KEY)", "INSERT INTO 顧客 VALUES (1)")
	c.wantFailure("share the topic shop.public.__")
	c.start(cdcOwnName).want("_u9867_u5ba2 c null {id:1}")
	c.start(cdcNotStrict).wantWarning("share the topic", "shop.public.__")
}

// cdcDottedNames follows both remedies for two tables whose names differ only in the place of a dot.
func cdcDottedNames(s cdcServer) {
	s.sql(`CREATE SCHEMA a`, `CREATE SCHEMA "a.b"`, `CREATE TABLE a."b.c" (id int PRIMARY KEY)`, `CREATE TABLE "a.b".c (id int PRIMARY KEY)`,
		`INSERT INTO a."b.c" VALUES (1)`, `INSERT INTO "a.b".c VALUES (2)`)
	defer s.sql(`DROP SCHEMA a, "a.b" CASCADE`)
	wantTopics := func(c *cdcTask, want ...string) {
		var got []string
		for _, r := range c.next(len(want)) {
			got = append(got, r.Topic)
		}
		assert.Equal(s.T, "the topics", slices.Sorted(slices.Values(got)), want)
		c.stop()
	}

	s.newTask().start().wantFailure("another connector and another topic.prefix", "another topic.delimiter")
	wantTopics(s.newTask().start("slot.name=second", "topic.delimiter=-"), "shop-a-b.c", "shop-a.b-c")
	wantTopics(s.newTask().start("slot.name=third", "schema.include.list=a"), "shop.a.b.c")
	wantTopics(s.newTask().start("slot.name=fourth", "schema.exclude.list=a", "topic.prefix=other"), "other.a.b.c")
}

func cdcSharedPublication(s cdcServer) {
	s.sql("CREATE TABLE other (id int PRIMARY KEY)", "CREATE TABLE third (id int PRIMARY KEY)")
	first := s.newTask().start(cdcFiltered, "table.include.list=public.items")
	second := s.newTask().start(cdcFiltered, "table.include.list=public.other", "slot.name=second").ready()
	first.ready()
	for id := range 4 {
		s.sql(fmt.Sprintf("INSERT INTO items VALUES (%d); INSERT INTO other VALUES (%[1]d)", id))
		first.want(fmt.Sprintf("items c null {id:%d,n:0}", id))
		second.want(fmt.Sprintf("other c null {id:%d}", id))
		first.start(cdcFiltered, "table.include.list=public.items")
	}
	s.newTask().start(cdcOwnName, "table.include.list=public.third", "slot.name=third").wantFailure("another publication.name")
}

func cdcUpdatesStayPossible(s cdcServer) {
	c := s.newTask().start(cdcNotStrict).ready() // The publication then lacks generated columns, like one that was made by hand.
	s.sql("CREATE TABLE loose (id int)")
	c.wantStatus(`ALTER TABLE "public"."loose" REPLICA IDENTITY FULL;`)
	c.wantNeed("makes UPDATE and DELETE fail")
	s.sql("ALTER TABLE loose REPLICA IDENTITY FULL")
	c.wantNeed("")
	c.start("replica.identity.autoset.values=public.items:NOTHING").wantFailure("would make UPDATE and DELETE fail")
	s.sql("UPDATE items SET n = 1", "DROP TABLE loose")
	if !s.isVersion(18) {
		return
	}

	const full = "replica.identity.autoset.values=public.items:FULL"
	s.sql("ALTER TABLE items ADD twice int GENERATED ALWAYS AS (2 * n) STORED", "INSERT INTO items VALUES (1)")
	c.start(full).wantFailure("also the generated ones")
	s.sql("UPDATE items SET n = 1", "ALTER TABLE items REPLICA IDENTITY FULL")
	c.start().wantStatus("publish_generated_columns")
	c.stop()
	s.dropSlots()

	s.sql("DROP PUBLICATION dbz_publication", "ALTER TABLE items ADD v int GENERATED ALWAYS AS (n) VIRTUAL")
	s.newTask().start().wantFailure("a virtual column")
	s.sql("UPDATE items SET n = 2", "ALTER TABLE items DROP v, REPLICA IDENTITY DEFAULT")
	c = s.newTask().start(full, cdcNotStrict).ready()
	s.sql("UPDATE items SET n = 3")
	c.want("items r null {id:1,n:2,twice:4}", "items u {id:1,n:2,twice:4} {id:1,n:3,twice:6}")
}

// cdcPausedShutdown does not read while the server restarts, first with room in the task's queue and then without.
func cdcPausedShutdown(s cdcServer) {
	c := s.newTask().start().ready()
	first := 1
	for _, rows := range []int{1, 3000} {
		admin := s.another()
		admin.awaitTrue("SELECT active FROM pg_replication_slots")
		admin.copyRows("items", first, first+rows-1)
		fixture.Check(s.T, s.server.Control("restart", "--mode=fast"))
		if got := cdcAfter(c.start().next(rows)[0]).Get("id"); got != int32(first) {
			s.Errorf("after the restart the first id is %v, want %d", got, first)
		}
		first += rows
	}
}

// cdcTimeouts reads the settings of the task's own session through a snapshot.
func cdcTimeouts(s cdcServer) {
	const names = "name IN ('transaction_timeout', 'idle_session_timeout', 'idle_in_transaction_session_timeout', 'statement_timeout')"
	options := s.sql("SELECT string_agg('-c ' || name || '=1h', ' ') FROM pg_settings WHERE " + names)[0]
	c := s.newTask().start("database.options="+options, "snapshot.select.statement.overrides=public.items",
		"snapshot.select.statement.overrides.public.items=SELECT 1 id, max(setting::int) n FROM pg_settings WHERE "+names)
	c.want("items r null {id:1,n:0}")
}
