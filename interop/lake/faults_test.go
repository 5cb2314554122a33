//go:build interop

// SPDX-License-Identifier: Apache-2.0

package lake

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/await"
	"gregor/internal/testing/seeds"
	"gregor/interop/fixture"
)

// lastingRows is how many rows of a trial are never deleted.
const lastingRows = 50

// trial changes a table of PostgreSQL while its sinks are disturbed. The sink "current" updates a table, and the two tasks of "log"
// append to another. The source has a worker of its own and is left alone, so the topic has each change once and in order.
//
// An id is never used again and a row's version only grows. So every state that a reader sees can be judged, not only the last.
type trial struct {
	database
	random       *rand.Rand
	broker       *fixture.Server
	workers      []*worker
	current, log table

	highestID int
	// versions has the highest version that was read for each id, and gone the ids that were then missing.
	versions map[int]int
	gone     map[int]bool
}

func newTrial(t *testing.T, seed uint64, p place, current settings) *trial {
	tr := &trial{
		database: newDatabase(t, startPostgres(t), "shop"), random: rand.New(rand.NewPCG(seed, 1)), broker: startBroker(t),
		versions: map[int]int{}, gone: map[int]bool{},
	}
	tr.sql(`CREATE TABLE customers (id int PRIMARY KEY, version int DEFAULT 0, at timestamptz, note text);
		ALTER TABLE customers REPLICA IDENTITY FULL`)
	tr.insert(300)
	source := tr.source().with(settings{"topic.creation.default.partitions": "3", "topic.creation.default.cleanup.policy": "delete"})
	startWorker(t, tr.broker, "sources").apply(t, "shop", source)

	tr.workers = []*worker{startWorker(t, tr.broker, "sinks"), startWorker(t, tr.broker, "sinks")}
	w := tr.workers[0]
	w.apply(t, "current", sinkOf(tr.topic(), "current", p).with(current))
	w.apply(t, "log", sinkOf(tr.topic(), "log", p).with(settings{"mode": "append", "tasks.max": "2", "commit.interval.ms": "500"}))
	tr.current, tr.log = p.table("current"), p.table("log")

	c := tr.content()
	w.awaitRows(t, tr.current, c.columns, c.rows)
	return tr
}

// aroundEpoch spreads rows over three days, two of which have negative numbers.
const aroundEpoch = "timestamptz '1969-12-30 00:00:00+00' + (id * 7 + %s) %% 72 * interval '1 hour'"

func (tr *trial) insert(rows int) {
	tr.sql(fmt.Sprintf("INSERT INTO customers (id, at, note) SELECT id, "+aroundEpoch+", md5(id::text) FROM generate_series(%d, %d) id",
		"0", tr.highestID+1, tr.highestID+rows))
	tr.highestID += rows
}

// change also moves rows to other partitions of the lake.
func (tr *trial) change() {
	tr.sql(fmt.Sprintf("UPDATE customers SET version = version + 1, at = "+aroundEpoch+" WHERE id %% 13 = %d",
		"version * 11", tr.random.IntN(13)))
	tr.sql(fmt.Sprintf("DELETE FROM customers WHERE id > %d AND id %% 41 = %d", lastingRows, tr.random.IntN(41)))
	tr.insert(6)
}

// observe judges what a reader sees at this moment.
func (tr *trial) observe() {
	t := tr.t
	rows, err := tr.current.read(pyIceberg, []column{{"id", "int"}, {"version", "int"}}, "")
	if err != nil {
		t.Fatalf("the table cannot be read during changes: %v", err)
	}

	present := map[int]bool{}
	for _, r := range rows {
		id, _ := strconv.Atoi(*r[0])
		version, _ := strconv.Atoi(*r[1])
		switch {
		case present[id]:
			t.Fatalf("the id %d is in the table twice", id)
		case tr.gone[id]:
			t.Fatalf("the row %d has returned", id)
		case version < tr.versions[id]:
			t.Fatalf("the row %d has the version %d after %d", id, version, tr.versions[id])
		}
		present[id], tr.versions[id] = true, version
	}

	for id := range tr.versions {
		tr.gone[id] = !present[id]
		if id <= lastingRows && !present[id] {
			t.Fatalf("the row %d is lost", id)
		}
	}
}

// changeUntil goes on for at least one step.
func (tr *trial) changeUntil(what string, isDone func() bool) {
	tr.t.Helper()
	await.Until(tr.t, what, func() (bool, string) {
		tr.change()
		time.Sleep(readPause)
		tr.observe()
		return isDone(), "it has not happened"
	})
}

// progress returns a condition that holds once the table has a row which was inserted after this call.
func (tr *trial) progress() func() bool {
	before := tr.highestID
	return func() bool {
		for id := range tr.versions {
			if id > before {
				return true
			}
		}
		return false
	}
}

// ownerOf returns the worker of a connector's only task.
func ownerOf(t *testing.T, workers []*worker, connector string) (owner *worker) {
	await.Until(t, "a running task", func() (bool, string) {
		tasks := workers[0].tasks(connector)
		i := slices.IndexFunc(workers, func(w *worker) bool {
			return len(tasks) == 1 && tasks[0].State == "RUNNING" && strings.HasSuffix(w.url, tasks[0].Worker)
		})
		if i >= 0 {
			owner = workers[i]
		}
		return i >= 0, fmt.Sprint(tasks)
	})
	return owner
}

// interrupt signals the worker of the updating task at a random moment of its work.
func (tr *trial) interrupt(signal syscall.Signal) *worker {
	w := ownerOf(tr.t, tr.workers, "current")
	tr.change()
	time.Sleep(time.Duration(tr.random.IntN(300)) * time.Millisecond)
	fixture.Check(tr.t, w.Signal(signal))
	return w
}

func (tr *trial) kill() {
	w := tr.interrupt(syscall.SIGKILL)
	w.Wait()
	w.start()
	tr.changeUntil("progress after a kill", tr.progress())
}

// pause wakes a worker after its successor has committed, with the rows and the index that it had.
func (tr *trial) pause() {
	w := tr.interrupt(syscall.SIGSTOP)
	defer w.Signal(syscall.SIGCONT)
	tr.changeUntil("progress during a pause", tr.progress())

	fixture.Check(tr.t, w.Signal(syscall.SIGCONT))
	tr.changeUntil("progress after a pause", tr.progress())
}

// finish lets all readers compare the one table with PostgreSQL, and the other with the topic.
func (tr *trial) finish(readable func(table) table) {
	t, w, c := tr.t, tr.workers[0], tr.content()
	w.awaitRows(t, tr.current, c.columns, c.rows)
	tr.observe()

	admin, err := kadm.NewOptClient(kgo.SeedBrokers(tr.broker.Addr))
	fixture.Check(t, err)
	defer admin.Close()
	ends, err := admin.ListEndOffsets(t.Context(), tr.topic())
	fixture.Check(t, err)
	var positions []row
	ends.Each(func(end kadm.ListedOffset) {
		for offset := range end.Offset {
			positions = append(positions, row{new(fmt.Sprint(end.Partition)), new(fmt.Sprint(offset))})
		}
	})
	columns := []column{{"_kafka.partition", "int"}, {"_kafka.offset", "long"}}
	w.awaitRows(t, tr.log, columns, positions)

	tr.wantEqual(readable(tr.current), tr.random, 5)
	for _, reader := range allReaders {
		readable(tr.log).wantRows(t, reader, columns, "", positions)
	}
}

func asItIs(tb table) table { return tb }

// TestKillsPausesAndLostAnswers has no fault of the store in a directory, where the sink makes no requests.
func TestKillsPausesAndLostAnswers(t *testing.T) {
	t.Parallel()
	for _, where := range fixture.Cases([]string{"minio", "catalog"}, "directory") {
		t.Run(where, func(t *testing.T) {
			seed, f := seeds.Fresh(t), &faults{}
			var p place
			switch where {
			case "minio":
				p = inMinIO(t, f)
			case "catalog":
				p = inForeignCatalog(t, f)
			default:
				p = inDirectory(t)
			}
			tr := newTrial(t, seed, p, settings{"partition.by": "day", "partition.field": "at"})

			f.begin(seed)
			rounds := 3 * fixture.Rounds(t)
			if testing.Short() {
				rounds = 1
			}
			for round := range rounds {
				tr.kill()
				tr.sql(fmt.Sprintf("ALTER TABLE customers ADD added%d int DEFAULT %[1]d", round))
				tr.pause()
			}
			tr.changeUntil("each fault twice in a commit", func() bool {
				hits := f.ofCommits()
				return where == "directory" || !slices.ContainsFunc(allFaults, func(kind fault) bool { return hits[kind] < 2 })
			})
			f.end()
			t.Log("faults of commits:", f.ofCommits())

			// Spark has no Hadoop client for S3 here, so it finds the tables through the worker's catalog.
			tr.finish(func(tb table) table {
				if where == "minio" {
					tb.Catalog = p.servedBy(tr.workers[0]).catalog
				}
				return tb
			})
		})
	}
}

// sparkUpkeep has Spark's procedures that replace files of a table. The first gives up if a delete meets one of its files.
var sparkUpkeep = []string{
	"CALL $CATALOG.system.rewrite_data_files(table => '$NAME', strategy => 'sort', sort_order => 'id DESC', " +
		"options => map('rewrite-all', 'true'))",
	"CALL $CATALOG.system.rewrite_position_delete_files(table => '$NAME', options => map('rewrite-all', 'true'))",
	"CALL $CATALOG.system.rewrite_manifests('$NAME')",
	"CALL $CATALOG.system.expire_snapshots(table => '$NAME', older_than => TIMESTAMP '2200-01-01', retain_last => 5)",
}

// TestSparkCompactsMeanwhile makes each of Spark's procedures succeed, and then changes rows in the files that it has written.
func TestSparkCompactsMeanwhile(t *testing.T) {
	t.Parallel()
	for _, upkeep := range fixture.Cases([]string{"true"}, "false") {
		t.Run("upkeep="+upkeep, func(t *testing.T) {
			tr := newTrial(t, seeds.Fresh(t), inForeignCatalog(t, &faults{}), settings{"upkeep": upkeep})
			rounds := 4
			if testing.Short() {
				rounds = 1
			}

			for range rounds {
				for _, statement := range sparkUpkeep {
					tr.changeUntil("progress", tr.progress())
					tr.race(tr.current, statement)
				}
				tr.race(tr.log, strings.Replace(sparkUpkeep[0], "id DESC", "op", 1))
				tr.kill()
			}
			tr.changeUntil("progress", tr.progress())
			tr.finish(asItIs)
		})
	}
}

// race runs a statement of Spark during changes. If it loses to the sink, it runs again, and the changes become rarer until it wins.
func (tr *trial) race(tb table, statement string) {
	tr.t.Helper()
	pause := 200 * time.Millisecond
	await.Until(tr.t, statement, func() (bool, string) {
		defer func() { pause *= 4 }()
		done := make(chan error, 1)
		go func() {
			_, err := tb.runInSpark(statement)
			done <- err
		}()

		for {
			select {
			case err := <-done:
				tr.t.Logf("%.50s with a change every %v: %.150v", statement, pause, err)
				tr.observe()
				return err == nil, fmt.Sprint(err)
			case <-time.After(pause):
				tr.change()
			}
		}
	})
}
