//go:build interop

// SPDX-License-Identifier: Apache-2.0

package lake

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"gregor/internal/testing/await"
	"gregor/internal/testing/seeds"
	"gregor/interop/fixture"
	"gregor/interop/randomtable"
)

// TestRandomTablesUnderFaults kills and pauses the sink of each random table, while its store or its catalog loses requests
// and answers. The long form has each kind of key that can be copied, and all types, in both places.
func TestRandomTablesUnderFaults(t *testing.T) {
	t.Parallel()
	for turn, where := range []string{"minio", "catalog"} {
		t.Run(where, func(t *testing.T) {
			f, server, broker := &faults{}, startPostgres(t), startBroker(t)
			open := inMinIO
			if where == "catalog" {
				open = inForeignCatalog
			}
			p := open(t, f)
			sources, sinks := startWorker(t, broker, "sources"), []*worker{startWorker(t, broker, "sinks"), startWorker(t, broker, "sinks")}

			// Spark has no Hadoop client for S3 here, so it finds the tables through the worker's catalog.
			readable := p
			if where == "minio" {
				readable = p.servedBy(sinks[0])
			}

			for _, seed := range seeds.Shard(t, below(len(randomtable.Keys))) {
				if randomtable.Keys[seed].Refusal != "" || (testing.Short() && seed != 2+3*turn) {
					continue
				}
				t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
					c := &disturbedCopy{
						randomCopy: newRandomCopy(newDatabase(t, server, fmt.Sprint("seed", seed)), seed),
						sources:    sources, sinks: sinks, place: p, faults: f,
					}
					c.hasPartitions = seed%3 == 0
					c.disturb()
					c.wantEqual(readable.table(c.tableName("")), c.statements.Rand, 4)
				})
			}
		})
	}
}

// disturbedCopy has a source that is left alone, and a sink that moves between two workers.
type disturbedCopy struct {
	*randomCopy
	sources *worker
	sinks   []*worker
	place   place
	faults  *faults
}

func (c *disturbedCopy) disturb() {
	c.faults.begin(seeds.Fresh(c.t))
	c.startSource(c.sources)
	c.sinks[0].apply(c.t, c.name, c.sink(c.place, ""))
	c.catchUp()

	// A change of the schema has the table read again, which would hide a fault of the updates. So each state is compared first.
	for _, statement := range []func() string{c.statements.Change, c.truncate, c.statements.Alter} {
		w := c.interrupt(statement, syscall.SIGKILL)
		w.Wait()
		w.start()
		c.change()

		c.pause(statement)
		c.change()
	}

	await.Until(c.t, "each fault in a commit", func() (bool, string) {
		c.change()
		hits := c.faults.ofCommits()
		return !slices.ContainsFunc(allFaults, func(kind fault) bool { return hits[kind] == 0 }), fmt.Sprint(hits)
	})
	c.faults.end()
	c.catchUp()
	c.t.Log("faults of commits:", c.faults.ofCommits())
}

// catchUp lets the sink fail, as it does when another task has moved the table's offsets.
func (c *disturbedCopy) catchUp() {
	c.t.Helper()
	want := c.content()
	c.sources.awaitRows(c.t, c.place.table(c.tableName("")), want.columns, want.rows, c.name)
}

// change includes an insert, so that the table does not have the right rows without a commit.
func (c *disturbedCopy) change() {
	c.t.Helper()
	c.run(c.statements.Change())
	c.run(c.statements.Insert())
	c.catchUp()
}

// interrupt signals the sink's worker at a random moment after a statement.
func (c *disturbedCopy) interrupt(statement func() string, signal syscall.Signal) *worker {
	w := ownerOf(c.t, c.sinks, c.name)
	c.run(statement())
	c.run(c.statements.Change())
	time.Sleep(time.Duration(c.statements.IntN(300)) * time.Millisecond)
	fixture.Check(c.t, w.Signal(signal))
	return w
}

// pause wakes the worker after its successor has committed.
func (c *disturbedCopy) pause(statement func() string) {
	w := c.interrupt(statement, syscall.SIGSTOP)
	defer w.Signal(syscall.SIGCONT)
	c.change()
}
