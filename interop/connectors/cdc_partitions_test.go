//go:build interop

// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gregor/connect"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// These are the most that a copy may do to become equal again.
const (
	onlyChanges = "only changes"
	readsAgain  = "another snapshot"
	refills     = "a TRUNCATE and another snapshot"
)

// These statements give the table t the partition p, which has the ids from 10 to 19.
const (
	createP = "CREATE TABLE p PARTITION OF t FOR VALUES FROM (10) TO (20); ALTER TABLE p REPLICA IDENTITY FULL"
	stageP  = "CREATE TABLE p (LIKE t INCLUDING DEFAULTS); ALTER TABLE p REPLICA IDENTITY FULL"
	attachP = "ALTER TABLE t ATTACH PARTITION p FOR VALUES FROM (10) TO (20)"
	detachP = "ALTER TABLE t DETACH PARTITION p"
	fillP   = "INSERT INTO p VALUES (11), (12), (13)"

	deleteFromP = "DELETE FROM p WHERE id = 12"

	splitP = " PARTITION BY RANGE (id); ALTER TABLE p REPLICA IDENTITY FULL; " +
		"CREATE TABLE leaf PARTITION OF p DEFAULT; ALTER TABLE leaf REPLICA IDENTITY FULL"
	createTree = "CREATE TABLE p PARTITION OF t FOR VALUES FROM (10) TO (20)" + splitP
	stageTree  = "CREATE TABLE p (LIKE t INCLUDING DEFAULTS)" + splitP
)

// partitionCase has a transaction between two bars.
type partitionCase struct{ name, transactions, want string }

var newPartitionCases = []partitionCase{
	{"filled", createP + "|" + fillP + "| DELETE FROM t WHERE id = 11 | ANALYZE p", onlyChanges},
	{"filled at once", createP + ";" + fillP + "; UPDATE t SET n = 1 WHERE id > 9", onlyChanges},
	{"filled at once and changed", createP + ";" + fillP + "| UPDATE t SET n = 1 | DELETE FROM p", onlyChanges},
	{"filled in a subtransaction", "SAVEPOINT s;" + createP + "; RELEASE s;" + fillP, onlyChanges},
	{"filled sub-partition", createTree + "|" + fillP, onlyChanges},
	{"attached empty", stageP + "|" + attachP, onlyChanges},
	{"filled beside an empty attached one", createP + ";" + fillP + `; CREATE TABLE q (LIKE t); ALTER TABLE q REPLICA IDENTITY FULL;
		ALTER TABLE t ATTACH PARTITION q DEFAULT`, onlyChanges},
	{"never filled and dropped", createP + "; DROP TABLE p", onlyChanges},
	{"first row deleted at once", createP + ";" + fillP + "; DELETE FROM t WHERE id = 11", onlyChanges},
	{"keys changed at once", createP + ";" + fillP + "; UPDATE p SET id = id + 5", onlyChanges},
	{"truncated and filled with the same keys", createP + ";" + fillP + "; TRUNCATE p;" + fillP, onlyChanges},

	{"attached with rows", stageP + ";" + fillP + ";" + attachP, readsAgain},
	{"attached and filled", stageP + "|" + attachP + "|" + fillP, readsAgain},
	{"attached in a subtransaction and filled", stageP + "| SAVEPOINT s;" + attachP + "; RELEASE s;" + fillP, readsAgain},
	{"attached tree with rows", stageTree + "|" + fillP + "|" + attachP, readsAgain},
	{"rewritten, attached and changed", stageP + "| TRUNCATE p |" + fillP + "|" + attachP + "| DELETE FROM t WHERE id = 11", readsAgain},
	{"truncated before its rows", createP + "; SAVEPOINT s; TRUNCATE p |" + fillP, readsAgain},
	{"filled while unlogged", createP + "; ALTER TABLE p SET UNLOGGED;" + fillP + "; ALTER TABLE p SET LOGGED", readsAgain},

	{"truncated", createP + "|" + fillP + "| TRUNCATE p", refills},
	{"truncated and filled again", createP + "|" + fillP + "| TRUNCATE p | INSERT INTO t VALUES (11)", refills},
	{"truncated without its first row", createP + "|" + fillP + "| DELETE FROM t WHERE id = 11 | TRUNCATE p", refills},
	{"truncated in place", createP + ";" + fillP + "; TRUNCATE p", refills},
	{"truncated in place and filled at once", createP + ";" + fillP + "; TRUNCATE p; INSERT INTO t VALUES (11)", refills},
	{"truncated in place and filled later", createP + ";" + fillP + "; TRUNCATE p | INSERT INTO t VALUES (11) | UPDATE t SET n = 1", refills},
	{"truncated sub-partition", createTree + "|" + fillP + "| TRUNCATE p", refills},
	{"attached and truncated", stageP + "|" + attachP + "|" + fillP + "| TRUNCATE p", refills},
	{"attached and truncated at once", stageP + "|" + attachP + ";" + fillP + "; TRUNCATE p", refills},
	{"dropped at once", createP + ";" + fillP + "; DROP TABLE p", refills},
}

// stoppedPartitionCases would stop a task that saw the partition between their transactions.
var stoppedPartitionCases = []partitionCase{
	{"emptied and dropped", createP + "|" + fillP + "| DELETE FROM p | DROP TABLE p", onlyChanges},
	{"rewritten without its first row", createP + "|" + fillP + "| DELETE FROM t WHERE id = 11 | CLUSTER p USING p_pkey", readsAgain},
	{"updated while detached", createP + "|" + fillP + "|" + detachP + "| UPDATE p SET n = 5 |" + attachP, readsAgain},

	{"dropped", createP + "|" + fillP + "| DROP TABLE p", refills},
	{"detached", createP + "|" + fillP + "|" + detachP, refills},
	{"dropped sub-partition", createTree + "|" + fillP + "| DROP TABLE leaf", refills},
	{"attached again", createP + "|" + fillP + "|" + detachP + "|" + deleteFromP + "|" + attachP, refills},
	{"attached again at once", createP + "|" + fillP + ";" + detachP + ";" + deleteFromP + ";" + attachP, refills},
	{"created and attached again at once", createP + ";" + fillP + ";" + detachP + ";" + deleteFromP + ";" + attachP, refills},
	{"tree attached again", createTree + "|" + fillP + "|" + detachP + "|" + deleteFromP + "|" + attachP, refills},
}

// TestChangeCaptureOfNewPartitions changes a partition before the connector has seen it in the catalog.
func TestChangeCaptureOfNewPartitions(t *testing.T) {
	t.Parallel()
	for version, programs := range cdcVersions(t) {
		server := cdcStart(t, programs)
		run := func(name string, test func(*partitionCopy)) {
			t.Run(version+"/"+name, func(t *testing.T) { test(newPartitionCopy(server.emptied(t))) })
		}

		for _, c := range slices.Concat(newPartitionCases, stoppedPartitionCases) {
			run(c.name+" while stopped", func(p *partitionCopy) {
				p.stop()
				p.transact(c.transactions)
				p.startWithoutRefills()
				if c.want == refills {
					p.wantFailure("gregor.exact.copy.truncate=follow")
					p.startWithoutRefills()
					p.wantFailure("gregor.exact.copy.truncate=follow")
					p.start(p.settings...)
				}
				p.want(c.want)
			})
		}
		for _, c := range newPartitionCases {
			if !testing.Short() || c.want == refills {
				run(c.name, func(p *partitionCopy) {
					if c.want == readsAgain && strings.Contains(c.transactions, "TRUNCATE") {
						p.startWithoutRefills()
					}
					p.transact(c.transactions)
					p.want(c.want)
				})
			}
		}

		run("attached under an older writer", func(p *partitionCopy) {
			p.stop()
			writer := p.another()
			writer.sql("BEGIN; INSERT INTO t VALUES (2)")
			p.transact(stageP + "|" + attachP)
			writer.sql(fillP + "; COMMIT")
			p.start(p.settings...)
			p.want(readsAgain)
		})
		run("detached concurrently", func(p *partitionCopy) {
			if !p.isVersion(14) {
				p.Skip("the server cannot do that")
			}
			p.stop()
			p.transact(createP + "|" + fillP)
			p.sql(detachP + " CONCURRENTLY")
			p.startWithoutRefills()
			p.wantFailure("has lost rows")
		})
		run("a key of several types", func(p *partitionCopy) {
			p.stop()
			p.transact(`CREATE TYPE mood AS ENUM ('sad'); CREATE DOMAIN code AS char(3) NOT NULL;
				CREATE TABLE odd (m mood, "A b" code, at timestamptz, u bytea, f float8, other code DEFAULT 'x',
					PRIMARY KEY (m, "A b", at, u, f)) PARTITION BY HASH (m); ALTER TABLE odd REPLICA IDENTITY FULL`)
			p.settings = append(p.settings, "table.include.list=public.t,public.odd")
			p.startWithoutRefills()
			p.catchUp()
			p.stop()
			p.transact(`CREATE TABLE o PARTITION OF odd FOR VALUES WITH (MODULUS 1, REMAINDER 0); ALTER TABLE o REPLICA IDENTITY FULL;
				INSERT INTO odd SELECT 'sad', 'q', now(), '\x00ff', n / 3.0 FROM generate_series(1, 4500) n; DELETE FROM o WHERE f < 1`)
			p.startWithoutRefills()
			p.want(onlyChanges)
		})
		run("a queue with asynchronous commits", func(p *partitionCopy) {
			p.startWithoutRefills()
			p.sql("SET synchronous_commit = off")
			p.transact(createP + ";" + fillP)
			for range 300 {
				p.transact("DELETE FROM p WHERE id = 11 | INSERT INTO t VALUES (11)")
			}
			p.sql("RESET synchronous_commit", "UPDATE t SET n = 2")
			p.want(onlyChanges)
		})
		run("more rows than the task can remember", func(p *partitionCopy) {
			p.stop()
			p.Memory = 1 << 20
			p.transact(createLarge + ";" + fillLarge)
			p.startWithoutRefills()
			p.want(onlyChanges)
		})
		run("a lookup does not scan the old rows", func(p *partitionCopy) {
			p.transact("CREATE TABLE past PARTITION OF t FOR VALUES FROM (MINVALUE) TO (0); ALTER TABLE past REPLICA IDENTITY FULL")
			p.catchUp()
			p.transact("INSERT INTO t SELECT -generate_series(1, 10000) | ANALYZE t")
			p.catchUp()

			p.transact(createLarge + ";" + fillLarge)
			p.want(onlyChanges)
			p.wantScannedRows("past", 0)
		})
		run("a lookup without an index does not scan for each key", func(p *partitionCopy) {
			p.transact(hiddenCitext + `; CREATE TABLE users (id hidden.citext PRIMARY KEY) PARTITION BY HASH (id);
				ALTER TABLE users REPLICA IDENTITY FULL`)
			p.start(append(p.settings, "table.include.list=public.t,public.users")...)
			await.True(p.T, "the review of the new table", func() bool {
				positions, err := p.Offsets(p.Context())
				return p.pump() == nil && err == nil && strings.Contains(fmt.Sprint(positions), "public.users")
			})
			p.catchUp()

			p.transact(`CREATE TABLE u PARTITION OF users FOR VALUES WITH (MODULUS 1, REMAINDER 0); ALTER TABLE u REPLICA IDENTITY FULL;
				INSERT INTO users SELECT generate_series(1, 1000)`)
			p.want(onlyChanges)
			p.wantScannedRows("u", 10_000)
		})
		run("too many rows to judge", func(p *partitionCopy) {
			p.stop()
			p.Memory = 1 << 20
			p.transact(createLarge + ";" + fillLarge + "; DELETE FROM t WHERE id = 100")
			p.startWithoutRefills()
			p.wantEqual(readsAgain)
			p.wantWarning(surplusUnknown, "public.t")
			p.startWithoutRefills()
			p.wantStatus(surplusUnknown)

			p.start(p.settings...)
			await.True(p.T, "the refill", func() bool { return p.pump() == nil && p.ops["t"] })
			p.want(refills)
		})
		run("too many rows after an ATTACH", func(p *partitionCopy) {
			p.stop()
			p.Memory = 1 << 20
			p.transact(stageP + "| ALTER TABLE t ATTACH PARTITION p DEFAULT |" + fillLarge)
			p.startWithoutRefills()
			p.wantEqual(readsAgain)
			p.wantStatus(surplusUnknown)

			p.startWithoutRefills()
			p.transact("UPDATE t SET n = 1 WHERE id = 1")
			p.want(readsAgain)
		})
		run("an unlogged partition", func(p *partitionCopy) {
			p.transact(strings.Replace(createP, "TABLE", "UNLOGGED TABLE", 1))
			p.wantStatus("ALTER TABLE public.p SET LOGGED")
			p.transact(fillP + "| ALTER TABLE p SET LOGGED")
			await.True(p.T, "the refill", func() bool { return p.pump() == nil && p.ops["t"] })
			p.want(refills)
		})
		run("a table that comes and goes", func(p *partitionCopy) {
			p.settings = append(p.settings, "table.include.list=public.t,public.brief")
			p.stop()
			p.transact(`CREATE TABLE brief (id int PRIMARY KEY) PARTITION BY RANGE (id); CREATE TABLE b PARTITION OF brief DEFAULT;
				INSERT INTO brief VALUES (1) | DROP TABLE brief`)
			p.startWithoutRefills()
			p.want(onlyChanges)
		})
		run("a table that is new itself", func(p *partitionCopy) {
			p.start(append(p.settings, "table.include.list=public.none")...)
			p.transact("DROP TABLE t")
			p.catchUp()
			p.stop()
			clear(p.rows)
			p.transact(createT + "|" + createP + "|" + fillP + "| TRUNCATE p")
			p.start(p.settings...)
			p.want(refills)
		})
	}
}

const (
	createLarge    = "CREATE TABLE p PARTITION OF t DEFAULT; ALTER TABLE p REPLICA IDENTITY FULL"
	fillLarge      = "INSERT INTO t SELECT generate_series(100, 5000)"
	surplusUnknown = "it is unknown whether the copy of public.t has surplus rows"
)

const createT = `CREATE TABLE t (id int PRIMARY KEY, n int DEFAULT 0) PARTITION BY RANGE (id); ALTER TABLE t REPLICA IDENTITY FULL;
	CREATE TABLE old PARTITION OF t FOR VALUES FROM (0) TO (10); ALTER TABLE old REPLICA IDENTITY FULL; INSERT INTO t VALUES (1)`

// partitionCopy applies the events of the table t to a map.
type partitionCopy struct {
	*cdcTask
	settings []string
	rows     map[string]string
	ops      map[string]bool
}

func newPartitionCopy(s cdcServer) *partitionCopy {
	// The server counts only the task's scans. It would add those of this session whenever a second has passed.
	s.sql("SET track_counts = off", createT)
	p := &partitionCopy{cdcTask: s.newTask(), rows: map[string]string{}, ops: map[string]bool{}, settings: []string{
		"gregor.exact.copy=true", "gregor.exact.copy.truncate=follow", "publish.via.partition.root=true", "table.include.list=public.t",
	}}
	p.start(p.settings...)
	p.catchUp()
	clear(p.ops)
	return p
}

// startWithoutRefills starts a task with the settings of release 0.5.
func (p *partitionCopy) startWithoutRefills() {
	p.start(append(slices.Clip(p.settings), "gregor.exact.copy.truncate=stop")...)
}

func (p *partitionCopy) transact(transactions string) {
	for statements := range strings.SplitSeq(transactions, "|") {
		p.sql("BEGIN; " + statements + "; COMMIT")
	}
}

func (p *partitionCopy) pump() error {
	ctx, cancel := context.WithTimeout(p.Context(), 50*time.Millisecond)
	defer cancel()
	records, failure := p.source.Read(ctx)
	for _, r := range records {
		event, ok := r.Value.Value.(connect.Struct)
		if !ok || r.Topic != "shop.public.t" {
			continue
		}

		op, id := fmt.Sprint(event.Get("op")), fmt.Sprint(r.Key.Value.(connect.Struct).Get("id"))
		p.ops[op] = true
		delete(p.rows, id)
		if after, ok := event.Get("after").(connect.Struct); ok {
			p.rows[id] = fmt.Sprint(id, "=", after.Get("n"))
		} else if op == "t" {
			clear(p.rows)
		}
	}
	p.Commit(records...)
	return failure
}

var unfinishedWork = regexp.MustCompile(`gregor.incremental|snapshot:|"unread"|"new_partitions"`)

// catchUp returns when the stream has passed the end of the log, and the task has reviewed each partition and has nothing left to do.
func (p *partitionCopy) catchUp() {
	p.Helper()
	end := p.sql("SELECT pg_current_wal_flush_lsn() - '0/0'")[0]
	partitions := p.sql("SELECT relid::oid FROM pg_partition_tree(to_regclass('t'))")
	await.Until(p.T, "the end of the task's work", func() (bool, string) {
		fixture.Check(p.T, p.pump())
		positions, err := p.Offsets(p.Context())
		fixture.Check(p.T, err)
		stored := fmt.Sprint(positions)

		at, _ := p.stored()["lsn_commit"].(int64)
		isUnknown := func(oid string) bool { return !strings.Contains(stored, `"`+oid+`":`) }
		isDone := !unfinishedWork.MatchString(stored) && !slices.ContainsFunc(partitions, isUnknown)
		return isDone && p.sql(fmt.Sprint("SELECT ", at, " >= ", end))[0] == "t", stored
	})
}

func (p *partitionCopy) want(most string) {
	p.Helper()
	p.wantEqual(most)
	if status := p.WaitingFor(); strings.Contains(status, "unknown") || strings.Contains(status, "LOGGED") {
		p.Errorf("the status is %q, want no doubt", status)
	}
}

func (p *partitionCopy) wantEqual(most string) {
	p.Helper()
	p.catchUp()
	got, want := slices.Sorted(maps.Values(p.rows)), p.sql(`SELECT id || '=' || n FROM t ORDER BY (id || '=') COLLATE "C"`)
	if !slices.Equal(got, want) {
		p.Errorf("the copy has %.200s, want %.200s", fmt.Sprint(got), fmt.Sprint(want))
	}
	if (p.ops["t"] && most != refills) || (p.ops["r"] && most == onlyChanges) {
		p.Errorf("the operations are %v, want at most %s", p.ops, most)
	}
}

// wantScannedRows stops the task, because a session reports its statistics when it ends.
func (p *partitionCopy) wantScannedRows(partition string, most int) {
	p.Helper()
	p.stop()
	p.awaitTrue("SELECT NOT EXISTS (SELECT FROM pg_stat_activity WHERE application_name <> '')")

	got, err := strconv.Atoi(p.sql("SELECT pg_stat_get_tuples_returned('" + partition + "'::regclass)")[0])
	fixture.Check(p.T, err)
	if got > most {
		p.Errorf("the task has scanned %d rows of the partition %s, want at most %d", got, partition, most)
	}
}

func (p *partitionCopy) wantFailure(cause string) {
	p.Helper()
	await.Until(p.T, "a failure with "+cause, func() (bool, string) {
		failure := fmt.Sprint(p.pump())
		return strings.Contains(failure, cause), failure
	})
}
