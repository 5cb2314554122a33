//go:build interop

// SPDX-License-Identifier: Apache-2.0

package lake

import (
	"fmt"
	"net/http"
	"strings"
	"time"

	"gregor/interop/randomtable"
)

// This file has the tables and the events of random_database_test.go. In a statement, @ stands for the table.

// tableKey is a way to define a table.
type tableKey struct {
	create string
	// allowsNull is set if k2 is NULL in some rows. The source cannot read such a table again.
	allowsNull, isPartitioned bool
}

func keyWith(constraint, more string) tableKey {
	return tableKey{
		create:     "CREATE TABLE @ (k1 int NOT NULL, k2 int, n int, body json, " + constraint + ") " + more + "; ALTER TABLE @ REPLICA IDENTITY FULL",
		allowsNull: strings.HasPrefix(constraint, "UNIQUE"), isPartitioned: more != "",
	}
}

var (
	primaryKey          = keyWith("PRIMARY KEY (k1)", "")
	nullableKey         = keyWith("UNIQUE (k1, k2)", "")
	nullsNotDistinctKey = keyWith("UNIQUE NULLS NOT DISTINCT (k1, k2)", "")

	tableKeys = []tableKey{
		primaryKey, primaryKey, nullableKey, nullableKey, nullsNotDistinctKey,
		keyWith("PRIMARY KEY (k2, k1)", ""),
		keyWith("PRIMARY KEY (k1) DEFERRABLE", ""),
		keyWith("PRIMARY KEY (k1)", `PARTITION BY HASH (k1);
			CREATE TABLE @_a PARTITION OF @ FOR VALUES WITH (MODULUS 2, REMAINDER 0); ALTER TABLE @_a REPLICA IDENTITY FULL;
			CREATE TABLE @_b PARTITION OF @ FOR VALUES WITH (MODULUS 2, REMAINDER 1); ALTER TABLE @_b REPLICA IDENTITY FULL`),
	}
)

// insert returns a statement that adds rows with new keys. Now and then they are more than an offset can list.
func (c *databaseCopy) insert(tb *sourceTable) string {
	first, k2 := tb.lastKey+1, "i"
	tb.lastKey += randomtable.Pick(c.random, []int{1, 5, 20, 20, 40, 40, 600})
	if tb.key.allowsNull {
		k2 = "CASE WHEN i % 3 <> 1 THEN i END"
	}
	return fmt.Sprintf("INSERT INTO @ (k1, k2, n) SELECT i, %s, 0 FROM generate_series(%d, %d) i", k2, first, tb.lastKey)
}

func (c *databaseCopy) someRows() string {
	return fmt.Sprintf(" WHERE k1 %% %d = %d", 2+c.random.IntN(4), c.random.IntN(2))
}

// change returns an insert, an update or a delete.
func (c *databaseCopy) change(tb *sourceTable) string {
	return randomtable.Pick(c.random, []string{c.insert(tb), "UPDATE @ SET n = n + 1" + c.someRows(), "DELETE FROM @" + c.someRows()})
}

// repair returns the statements that remove each cause for which the source can report a table.
func (c *databaseCopy) repair(tb *sourceTable) string {
	statements := fmt.Sprintf("ALTER TABLE @ REPLICA IDENTITY FULL; DELETE FROM @ WHERE abs(k1) / 1000000 <> %d", tb.lastKey/1_000_000)
	if tb.key.allowsNull {
		statements += "; DELETE FROM @ WHERE k2 IS NULL; ALTER TABLE @ ALTER k2 SET NOT NULL"
		tb.key.allowsNull = false
	}
	return statements
}

// allowRead notes that the source may read the tables of a copy again.
func (tc *tableCopy) allowRead() {
	tc.mayBeRead = true
	tc.mayBeReported = tc.mayBeReported || tc.sources[0].key.allowsNull
}

// allowDoubt notes a restart, at which the source may forget that it has yet to check many deleted keys.
func (c *databaseCopy) allowDoubt() {
	for _, tc := range c.copies {
		hasCheckedKeys := tc.sources[0].key.allowsNull || (len(tc.sources) > 1 && c.route == mergingRoute)
		for _, tb := range tc.sources {
			tc.mayBeReported = tc.mayBeReported || (hasCheckedKeys && tb.lastKey%1_000_000 > 200)
		}
	}
}

// neighbour returns another table of the same copy, or else the next table.
func (c *databaseCopy) neighbour(tb *sourceTable) *sourceTable {
	others := tb.copy.sources
	if len(others) == 1 {
		others = c.firstTables
	}
	for i, other := range others {
		if other == tb {
			return others[(i+1)%len(others)]
		}
	}
	return tb
}

// databaseEvent does something to a table, or to a connector. It notes in the copies what it allows the connectors to do.
type databaseEvent struct {
	name string
	run  func(c *databaseCopy, tb *sourceTable)
}

// harmless returns an event after which the copy must simply be equal.
func harmless(name string, statements func(c *databaseCopy, tb *sourceTable) string) databaseEvent {
	return databaseEvent{name, func(c *databaseCopy, tb *sourceTable) { c.run(tb, statements(c, tb)) }}
}

// harmful returns an event after which the copy may be reported. Its statements are one transaction or several.
func harmful(name string, statements func(c *databaseCopy, tb *sourceTable) []string) databaseEvent {
	return databaseEvent{name, func(c *databaseCopy, tb *sourceTable) {
		tb.copy.mayBeReported = true
		all := statements(c, tb)
		if c.random.IntN(2) == 0 {
			all = []string{strings.Join(all, "; ")}
		}
		for _, statement := range all {
			c.run(tb, statement)
		}
	}}
}

func changeAs(c *databaseCopy, tb *sourceTable, name string) string {
	return strings.ReplaceAll(c.change(tb), "@", name)
}

var ordinaryEvents = []databaseEvent{
	harmless("insert", (*databaseCopy).insert),
	harmless("change", (*databaseCopy).change),
	harmless("change", (*databaseCopy).change),
	harmless("change", (*databaseCopy).change),
	harmless("delete and insert", func(c *databaseCopy, _ *sourceTable) string {
		some := c.someRows()
		return "CREATE TEMPORARY TABLE kept ON COMMIT DROP AS SELECT * FROM @" + some + "; DELETE FROM @" + some + "; INSERT INTO @ TABLE kept"
	}),
	harmless("rename without a change", func(*databaseCopy, *sourceTable) string {
		return "ALTER TABLE @ RENAME TO away; ALTER TABLE away RENAME TO @"
	}),
	{"change keys", func(c *databaseCopy, tb *sourceTable) {
		if strings.Contains(tb.key.create, "DEFERRABLE") {
			tb.copy.allowRead()
			tb.lastKey++
			c.run(tb, "UPDATE @ SET k1 = k1 + sign(k1)")
		}
		c.run(tb, "UPDATE @ SET k1 = -k1"+c.someRows())
	}},
	{"truncate", func(c *databaseCopy, tb *sourceTable) {
		if len(tb.copy.sources) > 1 || tb.key.isPartitioned {
			tb.copy.allowRead()
		}
		c.run(tb, "TRUNCATE @; "+c.change(tb))
	}},
	{"stop a connector", func(c *databaseCopy, _ *sourceTable) {
		c.allowDoubt()
		c.request(http.MethodPut, randomtable.Pick(c.random, []string{c.name, c.sinkName()}), "stop")
	}},
	{"resume the connectors", func(c *databaseCopy, _ *sourceTable) {
		c.request(http.MethodPut, c.name, "resume")
		c.request(http.MethodPut, c.sinkName(), "resume")
	}},
}

// creating returns an event that creates a table. In its transactions, # stands for a working name that the source's lists match.
func creating(name string, key tableKey, transactions func(c *databaseCopy, tb *sourceTable) []string) databaseEvent {
	return databaseEvent{name, func(c *databaseCopy, _ *sourceTable) {
		tb := c.addTable(key)
		tb.copy.allowRead()
		tb.copy.mayBeReported = tb.copy.mayBeReported || c.rights == fewRights
		for _, statements := range transactions(c, tb) {
			c.run(tb, strings.ReplaceAll(statements, "#", "work"+tb.name[1:]))
			time.Sleep(randomtable.Pick(c.random, []time.Duration{0, 400}) * time.Millisecond)
		}
	}}
}

func underWorkingName(statements string) string { return strings.ReplaceAll(statements, "@", "#") }

// newTableEvents leave the table that they get alone.
var newTableEvents = []databaseEvent{
	creating("fill and rename", primaryKey, func(c *databaseCopy, tb *sourceTable) []string {
		return []string{underWorkingName(tb.key.create+"; "+c.insert(tb)) + "; ALTER TABLE # RENAME TO @; " + c.change(tb)}
	}),
	creating("fill and attach", keyWith("PRIMARY KEY (k1)", "PARTITION BY RANGE (k1)"), func(c *databaseCopy, tb *sourceTable) []string {
		return []string{
			tb.key.create + "; CREATE TABLE @_rest PARTITION OF @ DEFAULT; ALTER TABLE @_rest REPLICA IDENTITY FULL; " + c.insert(tb),
			`CREATE TABLE # (LIKE @ INCLUDING ALL); ALTER TABLE # REPLICA IDENTITY FULL;
				WITH moved AS (DELETE FROM @_rest RETURNING *) INSERT INTO # TABLE moved;
				ALTER TABLE @ ATTACH PARTITION # FOR VALUES FROM (0) TO (MAXVALUE)`,
			c.change(tb),
		}
	}),
	creating("add the key last", primaryKey, func(c *databaseCopy, tb *sourceTable) []string {
		return []string{
			"CREATE TABLE @ (k1 int NOT NULL, k2 int, n int, body json); " + c.insert(tb),
			"ALTER TABLE @ ADD PRIMARY KEY (k1), REPLICA IDENTITY FULL", c.change(tb),
		}
	}),
	creating("create an unlogged table", primaryKey, func(c *databaseCopy, tb *sourceTable) []string {
		tb.copy.mayBeReported = true
		return []string{strings.Replace(tb.key.create, "TABLE", "UNLOGGED TABLE", 1) + "; " + c.insert(tb)}
	}),
	creating("NOT NULL that is not valid", nullableKey, func(c *databaseCopy, tb *sourceTable) []string {
		const constrain = `DO $$BEGIN IF current_setting('server_version_num')::int >= 180000 THEN
			EXECUTE 'ALTER TABLE @ ADD NOT NULL k2 NOT VALID'; END IF; END$$`
		return []string{tb.key.create + "; " + c.insert(tb) + "; INSERT INTO @ (k1, n) SELECT k1, 1 FROM @; " + constrain}
	}),
	{"stage rows", func(c *databaseCopy, tb *sourceTable) {
		c.run(tb, "CREATE TABLE work0 AS TABLE @")
		time.Sleep(randomtable.Pick(c.random, []time.Duration{0, 400}) * time.Millisecond)
		c.run(tb, "INSERT INTO work0 TABLE @; DROP TABLE work0")
	}},
}

var harmfulEvents = []databaseEvent{
	{"kill the worker", func(c *databaseCopy, _ *sourceTable) {
		c.allowDoubt()
		c.worker.Kill()
		c.worker.start()
	}},
	{"lose the topic", func(c *databaseCopy, tb *sourceTable) {
		tb.copy.mayBeReported = true
		c.stop(c.sinkName())
		c.run(tb, c.insert(tb))
		c.admin.DeleteTopic(c.t.Context(), tb.copy.topic) // An earlier event may have deleted it.
		c.request(http.MethodPut, c.sinkName(), "resume")
	}},
	{"delete the topic", func(c *databaseCopy, tb *sourceTable) {
		tb.copy.mayBeReported = true
		c.admin.DeleteTopic(c.t.Context(), tb.copy.topic) // An earlier event may have deleted it.
	}},
	{"rewrite the values", func(c *databaseCopy, tb *sourceTable) {
		tb.copy.allowRead()
		c.run(tb, "ALTER TABLE @ ALTER n TYPE int USING n + 100")
	}},
	{"row-level security", func(c *databaseCopy, tb *sourceTable) {
		tb.copy.allowRead()
		tb.copy.mayBeReported = tb.copy.mayBeReported || c.rights == fewRights
		c.run(tb, "ALTER TABLE @ ENABLE ROW LEVEL SECURITY, ALTER n TYPE int USING n + 100")
	}},
	{"truncate a partition or two tables", func(c *databaseCopy, tb *sourceTable) {
		other := c.neighbour(tb)
		tb.copy.allowRead()
		if tb.key.isPartitioned {
			c.run(tb, "TRUNCATE @_a")
			return
		}
		other.copy.allowRead()
		c.run(tb, "TRUNCATE @, "+other.name)
	}},
	harmful("share a key", func(_ *databaseCopy, tb *sourceTable) []string {
		if !tb.key.allowsNull || tb.key.create == nullsNotDistinctKey.create {
			return []string{"SELECT"}
		}
		tb.lastKey++
		return []string{fmt.Sprintf("INSERT INTO @ (k1, n) VALUES (%[1]d, 1), (%[1]d, 2)", tb.lastKey)}
	}),
	harmful("share a key briefly", func(_ *databaseCopy, tb *sourceTable) []string {
		if !tb.key.allowsNull || tb.key.create == nullsNotDistinctKey.create {
			return []string{"SELECT"}
		}
		tb.lastKey++
		return []string{fmt.Sprintf("INSERT INTO @ (k1, n) VALUES (%[1]d, -1), (%[1]d, -2); DELETE FROM @ WHERE n = -1", tb.lastKey)}
	}),
	harmful("copy or move rows to another table", func(c *databaseCopy, tb *sourceTable) []string {
		other, some := c.neighbour(tb), c.someRows()+" AND k2 IS NOT NULL"
		other.copy.mayBeReported = true
		insert := "INSERT INTO " + other.name + " (k1, k2, n) SELECT k1, k2, n + 7 FROM @" + some + " AND NOT EXISTS (SELECT FROM " +
			other.name + " o WHERE abs(o.k1) = abs(@.k1))"
		return []string{insert, randomtable.Pick(c.random, []string{"SELECT", "DELETE FROM @" + some})}
	}),
	harmful("rename and back", func(c *databaseCopy, tb *sourceTable) []string {
		change := randomtable.Pick(c.random, []string{"UPDATE away SET n = n + 1", "DELETE FROM away", "TRUNCATE away"})
		return []string{"ALTER TABLE @ RENAME TO away", change, "ALTER TABLE away RENAME TO @"}
	}),
	harmful("another schema and back", func(c *databaseCopy, tb *sourceTable) []string {
		return []string{
			"CREATE SCHEMA IF NOT EXISTS other; ALTER TABLE @ SET SCHEMA other", changeAs(c, tb, "other.@"), "ALTER TABLE other.@ SET SCHEMA public",
		}
	}),
	harmful("swap names and back", func(c *databaseCopy, tb *sourceTable) []string {
		other := c.neighbour(tb)
		other.copy.mayBeReported = true
		swap := "ALTER TABLE @ RENAME TO away; ALTER TABLE " + other.name + " RENAME TO @; ALTER TABLE away RENAME TO " + other.name
		return []string{swap, changeAs(c, tb, other.name), swap}
	}),
	harmful("replace the table", func(c *databaseCopy, tb *sourceTable) []string {
		return []string{c.change(tb), "DROP TABLE @; " + tb.key.create, c.insert(tb)}
	}),
	harmful("another replica identity", func(c *databaseCopy, tb *sourceTable) []string {
		if tb.key.allowsNull || strings.Contains(tb.key.create, "DEFERRABLE") { // The server would refuse an update.
			return []string{"ALTER TABLE @ REPLICA IDENTITY NOTHING", c.insert(tb), "ALTER TABLE @ REPLICA IDENTITY FULL"}
		}
		return []string{"ALTER TABLE @ REPLICA IDENTITY DEFAULT", c.change(tb), "ALTER TABLE @ REPLICA IDENTITY FULL"}
	}),
	harmful("another type", func(c *databaseCopy, tb *sourceTable) []string {
		return []string{"ALTER TABLE @ ALTER body TYPE " + randomtable.Pick(c.random, []string{"json", "jsonb"}), c.change(tb)}
	}),
	harmful("detach a partition and attach it", func(_ *databaseCopy, tb *sourceTable) []string {
		if !tb.key.isPartitioned {
			return []string{"SELECT"}
		}
		return []string{
			"ALTER TABLE @ DETACH PARTITION @_a", "DELETE FROM @_a WHERE k1 % 3 = 0",
			"ALTER TABLE @ ATTACH PARTITION @_a FOR VALUES WITH (MODULUS 2, REMAINDER 0)",
		}
	}),
	harmful("leave the publication", func(c *databaseCopy, tb *sourceTable) []string {
		// The source adds the table again if it may. No table can leave a publication for all tables.
		const drop = `DO $$BEGIN ALTER PUBLICATION dbz_publication DROP TABLE @;
			EXCEPTION WHEN undefined_object OR object_not_in_prerequisite_state THEN END$$`
		return []string{drop, c.change(tb)}
	}),
	{"publish only inserts for a while", func(c *databaseCopy, tb *sourceTable) {
		for _, tc := range c.copies {
			tc.mayBeReported = true
		}
		c.run(tb, "ALTER PUBLICATION dbz_publication SET (publish = 'insert'); DELETE FROM @"+c.someRows()+
			"; ALTER PUBLICATION dbz_publication SET (publish = 'insert, update, delete, truncate')")
	}},
}
