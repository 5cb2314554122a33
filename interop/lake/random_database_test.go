//go:build interop

// SPDX-License-Identifier: Apache-2.0

package lake

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/localpostgres"
	"gregor/internal/testing/seeds"
	"gregor/interop/fixture"
	"gregor/interop/randomtable"
)

// This file copies a database of several tables with the guide's recipe, disturbs it with the events of
// database_events_test.go, and then compares the rows. These rules must hold:
//
//  1. Each Iceberg table equals its PostgreSQL tables, or a status names it with a cause.
//  2. A table that only harmless events have touched is equal, is not named, and has not been read again.
//  3. After the remedies that the statuses show, all tables are equal and are called complete.

// TestRandomDatabases takes more seeds from SEEDS and SEED_BLOCK, or a single one from SEED.
func TestRandomDatabases(t *testing.T) {
	t.Parallel()
	servers, broker := []*localpostgres.Server{startPostgres(t)}, startBroker(t)
	newest := fixture.Cache("postgres-18", "bin") // The long form of the suite connectors installs it.
	if _, err := os.Stat(newest); err == nil {
		servers = append(servers, startPostgresOf(t, newest))
	}
	for seed := range seeds.All(t, 10, 1) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(seed, 2))
			keys := make([]tableKey, 5)
			for i := range keys {
				keys[i] = randomtable.Pick(random, tableKeys)
			}
			setup := copySetup{route: randomtable.Pick(random, routeKinds), rights: randomtable.Pick(random, rightsKinds), keys: keys}
			c := startDatabaseCopy(t, servers[seed%uint64(len(servers))], broker, fmt.Sprint("db", seed), random, setup)

			// A few kinds of harm leave tables for rule 2, and keep one report from hiding all other faults.
			events := slices.Clone(ordinaryEvents)
			for range 2 {
				events = append(events, randomtable.Pick(random, newTableEvents))
			}
			for range 1 + random.IntN(4) {
				events = append(events, randomtable.Pick(random, harmfulEvents))
			}
			for range 10 + random.IntN(25) {
				c.happen(randomtable.Pick(random, events), randomtable.Pick(random, c.firstTables))
				time.Sleep(randomtable.Pick(random, []time.Duration{0, 0, 0, 30, 400}) * time.Millisecond)
			}
			c.judge()
		})
	}
}

// TestLossesOfACopyAreRepairedOrReported has the events in which copies have lost rows unnoticed, each beside its harmless twin.
func TestLossesOfACopyAreRepairedOrReported(t *testing.T) {
	t.Parallel()
	server, broker := startPostgres(t), startBroker(t)
	for name, s := range map[string]struct {
		copySetup
		// events has the event of each table.
		events []string
	}{
		"unrouted": {
			copySetup{noRoute, ownPublication, []tableKey{
				nullableKey, nullableKey, nullableKey, nullsNotDistinctKey, primaryKey, primaryKey,
			}},
			[]string{"share a key", "share a key briefly", "delete and insert", "delete and insert", "rename and back", "lose the topic"},
		},
		"merged": {
			copySetup{mergingRoute, ownPublication, slices.Repeat([]tableKey{primaryKey}, 5)},
			[]string{"truncate", "insert", "delete and insert", "truncate", "lose the topic"},
		},
		"migrated": {
			copySetup{noRoute, allTables, slices.Repeat([]tableKey{primaryKey}, 4)},
			[]string{"fill and rename", "fill and attach", "stage rows", "add the key last"},
		},
		"restricted": {
			copySetup{noRoute, fewRights, slices.Repeat([]tableKey{primaryKey}, 4)},
			[]string{"row-level security", "rewrite the values", "fill and rename", "create an unlogged table"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startDatabaseCopy(t, server, broker, name, rand.New(rand.NewPCG(1, 2)), s.copySetup)
			c.awaitComplete()
			all := slices.Concat(ordinaryEvents, newTableEvents, harmfulEvents)
			for i, eventName := range s.events {
				c.happen(all[slices.IndexFunc(all, func(e databaseEvent) bool { return e.name == eventName })], c.tables[i])
			}
			c.judge()
		})
	}
}

// The kinds of routes. Each renames all topics, and the last two send the first mergedTables tables to one topic.
const noRoute, renamingRoute, mergingRoute, logicalRoute = "none", "rename", "merge", "logical"

const mergedTables = 3

var routeKinds = []string{noRoute, noRoute, renamingRoute, mergingRoute, mergingRoute, logicalRoute}

// The kinds of rights. A superuser fills a filtered publication or has one for all tables. The guide's user owns
// nothing, so an administrator creates its publication.
const ownPublication, allTables, fewRights = "own publication", "all tables", "few rights"

var rightsKinds = []string{ownPublication, allTables, fewRights}

// copySetup has a key for each table that exists from the start.
type copySetup struct {
	route, rights string
	keys          []tableKey
}

// sourceTable has the columns k1, k2 and n, and others that are not compared.
type sourceTable struct {
	name string
	key  tableKey
	copy *tableCopy
	// lastKey is the highest k1 so far. Each table has a range of its own.
	lastKey int
}

// tableCopy is a topic with its Iceberg table.
type tableCopy struct {
	topic   string
	sources []*sourceTable
	// mayBeRead and mayBeReported are set by the events that allow a snapshot and a report.
	mayBeRead, mayBeReported bool
}

// databaseCopy has a worker of its own, so that it can kill the worker.
type databaseCopy struct {
	recipeCopy
	copySetup
	random *rand.Rand
	// Events pick from firstTables. tables also has those that events have created.
	tables, firstTables []*sourceTable
	copies              []*tableCopy
	history             []string
	// ran has the advised commands that have been run.
	ran map[string]bool
}

func startDatabaseCopy(
	t *testing.T, server *localpostgres.Server, broker *fixture.Server, name string, random *rand.Rand, setup copySetup,
) *databaseCopy {
	c := &databaseCopy{random: random, copySetup: setup, ran: map[string]bool{}}
	c.place, c.database = inDirectory(t), newDatabase(t, server, name)
	t.Cleanup(func() { // The server has a limited number of slots.
		c.sql("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = '" + name + "' AND NOT active")
	})
	var more []string
	if random.IntN(4) == 0 {
		more = append(more, "exactly.once.source.support=enabled")
	}
	c.worker, c.admin = startWorker(t, broker, name, more...), kadm.NewClient(fixture.Connect(t, broker.Addr))
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the route %s, %s, the worker's settings %v, and the events:\n%s", c.route, c.rights, more, strings.Join(c.history, "\n"))
		}
	})

	for _, key := range c.keys {
		tb := c.addTable(key)
		c.run(tb, tb.key.create+"; "+c.insert(tb))
	}
	c.firstTables = slices.Clone(c.tables)
	if random.IntN(2) == 0 { // A server in FIPS mode refuses the function.
		c.sql("ALTER FUNCTION md5(text) RENAME TO refused_md5")
	}
	c.setSource(c.routeSettings().with(c.grantRights(), settings{
		"table.include.list": `public.t\d+,public.work\d+`, "publish.via.partition.root": "true",
		"incremental.snapshot.chunk.size": fmt.Sprint(16 + random.IntN(60)),
		"status.update.interval.ms":       randomtable.Pick(random, []string{"200", "200", "3000"}),
		"gregor.restart.backoff.ms":       "100", "gregor.restart.backoff.max.ms": "1000",
	}))
	await.True(t, "the topics", func() bool {
		topics := assert.Must(c.admin.ListTopics(t.Context()))
		return !slices.ContainsFunc(c.copies, func(tc *tableCopy) bool { return !topics.Has(tc.topic) })
	})
	c.setSink(settings{"topics.regex": name + `[.]public[.](t\d+|new_t\d+|merged)`}) // The topics of working names are no copies.
	if c.route != noRoute {
		await.True(t, "the command that confirms the topics", func() bool { return c.runCommands("confirm") > 0 })
	}
	return c
}

// grantRights returns the source's settings for its kind of rights.
func (c *databaseCopy) grantRights() settings {
	switch c.rights {
	case allTables:
		return settings{"publication.autocreate.mode": "all_tables"}
	case fewRights:
		var names []string
		for _, tb := range c.tables {
			names = append(names, tb.name)
		}
		c.sql(fmt.Sprintf(`CREATE ROLE %[1]s LOGIN REPLICATION; GRANT SELECT ON %[2]s TO %[1]s;
			CREATE PUBLICATION dbz_publication FOR TABLE %[2]s WITH (publish_via_partition_root)`, c.name, strings.Join(names, ", ")))
		return settings{"database.user": c.name}
	}
	return settings{}
}

// addTable leaves it to the caller to create the table.
func (c *databaseCopy) addTable(key tableKey) *sourceTable {
	number := len(c.tables)
	tb := &sourceTable{name: fmt.Sprint("t", number), key: key, lastKey: number * 1_000_000}
	isMerged := (c.route == mergingRoute || c.route == logicalRoute) && number < mergedTables
	switch {
	case isMerged && number > 0:
		tb.key, tb.copy = c.tables[0].key, c.tables[0].copy
	case isMerged:
		tb.copy = &tableCopy{topic: c.name + ".public.merged"}
	case c.route == noRoute:
		tb.copy = &tableCopy{topic: c.name + ".public." + tb.name}
	default:
		tb.copy = &tableCopy{topic: c.name + ".public.new_" + tb.name}
	}

	if tb.copy.sources == nil {
		c.copies = append(c.copies, tb.copy)
	}
	tb.copy.sources, c.tables = append(tb.copy.sources, tb), append(c.tables, tb)
	return tb
}

func (c *databaseCopy) routeSettings() settings {
	if c.route == noRoute {
		return settings{}
	}
	s := settings{
		"transforms": "rename", "transforms.rename.type": "RegexRouter",
		"transforms.rename.regex": `(.*)\.(t\d+)`, "transforms.rename.replacement": "$1.new_$2",
	}
	if c.route == renamingRoute {
		return s
	}

	class, prefix := "RegexRouter", "transforms.merge."
	if c.route == logicalRoute {
		class, prefix = "ByLogicalTableRouter", "transforms.merge.topic."
	}
	return s.with(settings{
		"transforms": "merge,rename", "transforms.merge.type": class,
		prefix + "regex": fmt.Sprintf(`(.*)\.t[0-%d]`, mergedTables-1), prefix + "replacement": "$1.merged",
	})
}

// run replaces each @ in the statements with the table's name.
func (c *databaseCopy) run(tb *sourceTable, statements string) {
	statements = strings.ReplaceAll(statements, "@", tb.name)
	c.history = append(c.history, "  "+strings.Join(strings.Fields(statements), " "))
	await.Until(c.t, statements, func() (bool, string) { // The source's queries can be part of a deadlock.
		_, err := c.conn.Exec(c.t.Context(), statements).ReadAll()
		if err != nil && !strings.Contains(err.Error(), "SQLSTATE 40P01") {
			c.t.Fatalf("%s: %v", statements, err)
		}
		return err == nil, fmt.Sprint(err)
	})
}

func (c *databaseCopy) happen(e databaseEvent, tb *sourceTable) {
	c.history = append(c.history, time.Now().Format("15:04:05.000 ")+e.name+", "+tb.name)
	e.run(c, tb)
}

// request repeats a request about a connector until the worker accepts it.
func (c *databaseCopy) request(method, connector, resource string) {
	await.Until(c.t, method+" "+resource, func() (bool, string) {
		status, answer := c.worker.call(method, "/connectors/"+connector+"/"+resource, nil)
		return status/100 == 2, string(answer)
	})
}

func (c *databaseCopy) stop(connector string) {
	c.request(http.MethodPut, connector, "stop")
	await.True(c.t, connector+" to stop", func() bool { return len(c.worker.tasks(connector)) == 0 })
}

// runCommands pastes the new commands of the source's status that set a token of some kind, and counts them.
func (c *databaseCopy) runCommands(kind string) (count int) {
	pattern := regexp.MustCompile(`run: gregor (connect set \S+ gregor\.exact\.copy\.` + kind + `=\w+)`)
	for _, match := range pattern.FindAllStringSubmatch(c.status(c.name), -1) {
		if c.ran[match[1]] {
			continue
		}
		c.ran[match[1]], c.history = true, append(c.history, time.Now().Format("15:04:05.000 ")+match[1])
		await.Until(c.t, match[1], func() (bool, string) {
			output, err := c.worker.gregor(strings.Fields(match[1])...)
			return err == nil, output
		})
		count++
	}
	return count
}

// runStatements pastes the SQL that the source's status shows. The status may be outdated, so errors are only noted.
func (c *databaseCopy) runStatements() {
	pattern := regexp.MustCompile(`run this in the database: ((?:[A-Z][^;]*; ?)+)`)
	for _, match := range pattern.FindAllStringSubmatch(c.status(c.name), -1) {
		statements := strings.ReplaceAll(match[1], `\"`, `"`)
		_, err := c.conn.Exec(c.t.Context(), statements).ReadAll()
		if !c.ran[statements] {
			c.ran[statements], c.history = true, append(c.history, fmt.Sprint(time.Now().Format("15:04:05.000 "), statements, " ", err))
		}
	}
}

func (c *databaseCopy) icebergTable(tc *tableCopy) table {
	return c.place.table(strings.ReplaceAll(tc.topic, ".", "_"))
}

// difference is empty if the copy is equal.
func (c *databaseCopy) difference(tc *tableCopy) string {
	columns := []column{{Name: "k1", Type: "int"}, {Name: "k2", Type: "int"}, {Name: "n", Type: "int"}}
	var want []row
	for _, tb := range tc.sources {
		want = append(want, c.sql("SELECT k1, k2, n FROM "+tb.name)...)
	}

	// A table appears with its first row.
	if _, err := os.Stat(filepath.FromSlash(c.icebergTable(tc).Location)); err != nil && len(want) == 0 {
		return ""
	}
	got, err := c.icebergTable(tc).read(pyIceberg, columns, "")
	if err != nil {
		return err.Error()
	}
	return difference(columns, got, want)
}

// isNamed reports whether the source's status asks for a person because of one of the copy's tables.
func (tc *tableCopy) isNamed(sourceStatus string) bool {
	_, doubts, _ := strings.Cut(sourceStatus, "an administrator")
	return strings.Contains(doubts, "ALTER PUBLICATION may have") || slices.ContainsFunc(tc.sources, func(tb *sourceTable) bool {
		return regexp.MustCompile(`(given up|does not copy|of) public\.` + tb.name + `\b`).MatchString(doubts)
	})
}

// hasStopped reports whether the sink has stopped the copy because its topic is a new one.
func (c *databaseCopy) hasStopped(tc *tableCopy) bool {
	return strings.Contains(c.worker.failure(c.sinkName()), fmt.Sprintf("those of a topic %q with the id", tc.topic))
}

// judge applies the rules.
func (c *databaseCopy) judge() {
	for _, connector := range []string{c.name, c.sinkName()} {
		c.request(http.MethodPut, connector, "resume")
	}
	end := *c.sql("SELECT pg_logical_emit_message(true, 'end', '')")[0][0]
	await.Until(c.t, "the source to catch up", func() (bool, string) {
		return c.sql("SELECT FROM pg_replication_slots WHERE slot_name = '"+c.name+"' AND confirmed_flush_lsn >= '"+end+"'") != nil,
			c.worker.failure(c.name)
	})

	reported := 0
	for _, tc := range c.copies {
		await.Until(c.t, "equal rows or a report for "+tc.topic, func() (bool, string) {
			d := c.difference(tc)
			if d == "" {
				return true, ""
			}
			time.Sleep(readPause)
			status := c.status(c.name)
			if tc.mayBeReported && (tc.isNamed(status) || c.hasStopped(tc)) {
				reported++
				return true, ""
			}
			return false, d + "\n" + status + c.status(c.sinkName())
		})
	}
	c.wantHarmlessCopiesUntouched()
	c.wantMetricsOfUncopiedTables()
	c.t.Logf("%d of %d copies differ and are reported", reported, len(c.copies))

	for _, tc := range c.copies {
		for _, tb := range tc.sources {
			if tc.mayBeReported {
				c.run(tb, c.repair(tb))
			}
		}
	}
	for _, tb := range c.tables { // A sink vouches for a table only after a record.
		c.run(tb, c.insert(tb))
	}
	c.awaitComplete()
}

// wantMetricsOfUncopiedTables also wants no word about a working name, because no table has one any more.
func (c *databaseCopy) wantMetricsOfUncopiedTables() {
	pattern := regexp.MustCompile(`(?:given up|does not copy) (public\.\w+)`)
	await.Until(c.t, "the metrics of the named tables", func() (bool, string) {
		status := c.status(c.name)
		_, metrics := c.worker.call(http.MethodGet, "/metrics", nil)
		lacksMetric := func(match []string) bool {
			return !strings.Contains(string(metrics), `table_given_up{connector="`+c.name+`",table="`+match[1]+`"`)
		}
		named := pattern.FindAllStringSubmatch(status, -1)
		return !strings.Contains(status, "public.work") && !slices.ContainsFunc(named, lacksMetric), status
	})
}

func (c *databaseCopy) wantHarmlessCopiesUntouched() {
	status := c.status(c.name)
	_, offsets := c.worker.call(http.MethodGet, "/connectors/"+c.name+"/offsets", nil)
	for _, tb := range c.tables {
		if !tb.copy.mayBeReported && tb.copy.isNamed(status) {
			c.t.Errorf("%s is reported without a cause:\n%s", tb.name, status)
		}
		oid := *c.sql("SELECT '" + tb.name + "'::regclass::oid")[0][0]
		_, definition, isStored := strings.Cut(string(offsets), `{\"oid\":`+oid+",")
		definition, _, _ = strings.Cut(definition, `"partition":`)
		if !tb.copy.mayBeRead && !tb.copy.mayBeReported && (!isStored || strings.Contains(definition, `\"revision\"`)) {
			c.t.Errorf("%s has been read again without a cause: %s", tb.name, definition)
		}
	}
}

// awaitComplete follows the advice of the statuses until all copies are equal and are called complete.
func (c *databaseCopy) awaitComplete() {
	await.Until(c.t, "complete copies", func() (bool, string) {
		time.Sleep(readPause)
		c.runStatements()
		c.runCommands("again")
		if stopped := slices.DeleteFunc(slices.Clone(c.copies), func(tc *tableCopy) bool { return !c.hasStopped(tc) }); len(stopped) > 0 {
			for _, tc := range stopped {
				c.history = append(c.history, time.Now().Format("15:04:05.000 ")+"delete the table of "+tc.topic)
				fixture.Check(c.t, os.RemoveAll(filepath.FromSlash(c.icebergTable(tc).Location)))
			}
			c.worker.gregor("connect", "restart", c.sinkName(), "--failed") // The next round repeats it.
		}

		sink := c.status(c.sinkName())
		if !isComplete(sink) {
			return false, c.status(c.name) + sink
		}
		for _, tc := range c.copies {
			if d := c.difference(tc); d != "" {
				return false, tc.topic + ": " + d + "\n" + c.status(c.name) + sink
			}
		}
		output, _ := c.worker.gregor("connect", "status", c.sinkName())
		return strings.Contains(output, "the table has all records; the sink has applied"), output
	})
}
