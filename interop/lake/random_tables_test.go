//go:build interop

// SPDX-License-Identifier: Apache-2.0

package lake

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"gregor/internal/testing/await"
	"gregor/internal/testing/seeds"
	"gregor/interop/fixture"
	"gregor/interop/randomtable"
)

// beyondIceberg has the texts of values that no type of Iceberg holds, by PostgreSQL's type. The recipe clamps them.
var beyondIceberg = map[string][]string{
	"date":         {"infinity", "-infinity"},
	"timestamp":    {"infinity", "-infinity"},
	"timestamp(3)": {"infinity", "-infinity", "294276-12-31 23:59:59"},
	"timestamptz":  {"infinity", "-infinity"},
}

// TestRandomTables copies the tables of the change-capture tests to a lake. A copy must be equal, or be refused with the expected cause.
func TestRandomTables(t *testing.T) {
	t.Parallel()
	count := 3 * len(randomtable.Keys)
	if testing.Short() {
		count = 7 // These have all types.
	}

	server, broker := startPostgres(t), startBroker(t)
	w := startWorker(t, broker, "lake")
	directory := inDirectory(t)
	places := []place{directory, directory.servedBy(w), directory, directory.servedBy(w), directory}
	for _, seed := range seeds.Shard(t, below(count)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			copyRandomTable(newDatabase(t, server, fmt.Sprint("seed", seed)), broker, w, places[seed%len(places)], seed)
		})
	}
}

// below returns the numbers from 0 to n-1.
func below(n int) (numbers []int) {
	for i := range n {
		numbers = append(numbers, i)
	}
	return numbers
}

// randomCopy is a random table on its way to a lake.
type randomCopy struct {
	database
	statements *randomtable.Table
	key        randomtable.Key
	history    []string
	// hasPartitions gives the topic several partitions, unlike the guide.
	hasPartitions bool
}

func newRandomCopy(d database, seed int) *randomCopy {
	c := &randomCopy{database: d, key: randomtable.Keys[seed%len(randomtable.Keys)]}
	c.key.Columns = strings.Replace(c.key.Columns, "'infinity'", "'2024-02-29'", 1)
	c.statements = randomtable.New(uint64(seed), c.key)
	for i, line := range c.statements.Values {
		parts := strings.Split(line, "|")
		beyond := beyondIceberg[parts[0]]
		parts = slices.DeleteFunc(parts, func(text string) bool { return slices.Contains(beyond, text) })
		c.statements.Values[i] = strings.Join(parts, "|")
	}
	d.t.Cleanup(func() {
		if d.t.Failed() {
			d.t.Log("the statements:\n" + strings.Join(c.history, ";\n"))
		}
	})

	d.sql(randomtable.Types)
	for _, statement := range c.statements.Create(seed) {
		c.run(statement)
	}
	return c
}

func (c *randomCopy) run(statement string) {
	c.history = append(c.history, statement)
	c.sql(statement)
}

// truncate returns a transaction with rows before and after a TRUNCATE, or an insert if the copy would have to stop there.
func (c *randomCopy) truncate() string {
	if c.hasPartitions {
		return c.statements.Insert()
	}
	if c.statements.IsPartitioned() && c.statements.IntN(2) == 0 {
		add, name := c.statements.AddPartition()
		return add + "; TRUNCATE " + name + "; " + c.statements.Insert()
	}
	return c.statements.Insert() + "; TRUNCATE customers; " + c.statements.Insert()
}

// startSource waits for the topic, because a sink looks for new topics only every few seconds.
func (c *randomCopy) startSource(w *worker) {
	s := c.source()
	if c.statements.IsPartitioned() {
		s["publish.via.partition.root"] = "true"
	}
	if c.hasPartitions {
		s["topic.creation.default.partitions"] = "3"
	}
	w.apply(c.t, c.name, s)

	await.Until(c.t, "the topic or a refusal", func() (bool, string) {
		_, topics := w.call(http.MethodGet, "/connectors/"+c.name+"/topics", nil)
		return strings.Contains(string(topics), c.topic()) || w.failure(c.name) != "", string(topics)
	})
}

func copyRandomTable(d database, broker *fixture.Server, w *worker, p place, seed int) {
	rc := newRandomCopy(d, seed)
	t, statements, run := d.t, rc.statements, rc.run
	source, sink, lake := d.name, d.name+"-table", p.table(d.tableName(""))
	rc.startSource(w)
	w.apply(t, sink, d.sink(p, ""))
	hasNullKey := strings.HasSuffix(rc.key.Refusal, "is missing or null") // Only sql-sink refuses such a key.
	if rc.key.Refusal != "" && !hasNullKey {
		w.wantFailure(t, rc.key.Refusal, sink, source)
		return
	}

	catchUp := func() {
		t.Helper()
		c := d.content()
		w.awaitRows(t, lake, c.columns, c.rows, source, sink)
	}
	catchUp()

	// A change of the schema has the table read again, which would hide a fault of the updates.
	for range 2 {
		for range 4 {
			run(statements.Change())
		}
		catchUp()
	}
	d.wantEqual(lake, statements.Rand, 2)

	// A renamed column has the table read again, which needs a key without NULL.
	if hasNullKey {
		run("ALTER TABLE customers RENAME price TO cost")
		await.Until(t, "a status that names the key", func() (bool, string) {
			_, status := w.call(http.MethodGet, "/gregor/status", nil)
			return strings.Contains(string(status), "whose columns are NOT NULL"), string(status)
		})
		return
	}

	for range 2 {
		isStopped := statements.IntN(2) == 0
		if isStopped {
			w.remove(sink)
		}
		for range 3 {
			run(statements.Change())
			run(randomtable.Pick(statements.Rand, []func() string{statements.Change, statements.Alter})())
		}
		run(rc.truncate())
		run(statements.Change())
		run(statements.Alter())
		if isStopped {
			w.apply(t, sink, d.sink(p, ""))
		}
		catchUp()
	}
	filters := 100
	if testing.Short() {
		filters = 4
	}
	d.wantEqual(lake, statements.Rand, filters)

	// Compaction leaves the truncated rows in the topic, and a new table must not get them.
	w.remove(sink)
	compact(t, broker, d.topic(), func() { run(statements.Insert()) })
	w.apply(t, sink, d.sink(p, "_rebuilt"))
	c := d.content()
	w.awaitRows(t, p.table(d.tableName("_rebuilt")), c.columns, c.rows, source, sink)
}
