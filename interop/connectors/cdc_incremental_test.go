//go:build interop

// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect/connecttest"
	"gregor/connect/sql"
	"gregor/internal/service/connect/convert"
	"gregor/interop/fixture"
)

const cdcReadItems = `{"data-collections":["public.items"]}`

// withSignals creates the table of signals, and returns the settings of a connector that sends old rows only when it is asked.
func (s cdcServer) withSignals() []string {
	s.sql("CREATE TABLE signals (id serial PRIMARY KEY, type text, data text)")
	return []string{cdcFiltered, "signal.data.collection=public.signals", "table.exclude.list=public.signals", "snapshot.mode=no_data",
		"incremental.snapshot.chunk.size=10"}
}

func cdcSignal(kind, data string) string {
	return "INSERT INTO signals (type, data) VALUES ('" + kind + "', $d$" + data + "$d$);"
}

func cdcSignals(s cdcServer) {
	settings := append(s.withSignals(), "status.update.interval.ms=60000")
	s.copyRows("items", 1, 30)
	c := s.newTask().start(settings...).ready()
	where := func(filter string) string {
		return cdcSignal("execute-snapshot",
			`{"data-collections":["public.it.*"],"additional-conditions":[{"data-collection":"public.items","filter":"`+filter+`"}]}`)
	}

	s.sql("CREATE TABLE late (id int NOT NULL); ALTER TABLE late REPLICA IDENTITY FULL; INSERT INTO late VALUES (1);" +
		cdcSignal("execute-snapshot", `{"data-collections":["public.late"],"surrogate-key":"id"}`))
	c.want("late r null {id:1}")

	s.sql(cdcSignal("execute-snapshot", "{"), where("nonsense"), where("true); DELETE FROM items; --"), where("id = 5 OR id = 25 -- two"))
	c.want("items r null {id:5,n:0}", "items r null {id:25,n:0}")
	if refused, failed := c.Counter("refused_signals"), c.Counter("failed_incremental_snapshots"); refused != 1 || failed != 2 {
		s.Errorf("%d signals are refused and %d snapshots have failed, want 1 and 2", refused, failed)
	}

	s.sql(where("id = 1")+cdcSignal("stop-snapshot", "")+where("id = 2")+cdcSignal("pause-snapshot", ""), "INSERT INTO late VALUES (2)")
	c.want("late c null {id:2}")
	c.stop()
	s.sql("INSERT INTO late VALUES (3)")
	c.start(settings...).want("late c null {id:3}")
	c.wantStatus("resume-snapshot")

	locker := s.another()
	locker.sql("BEGIN", "LOCK items")
	s.sql(cdcSignal("resume-snapshot", ""))
	c.wantStatus("lock timeout")
	s.sql("INSERT INTO late VALUES (4)")
	c.want("late c null {id:4}")
	locker.sql("ALTER TABLE items ALTER n TYPE bigint USING 7", "COMMIT")
	c.want("items r null {id:2,n:7}")
}

// hiddenCitext creates the type hidden.citext, whose operators are not in the search path.
const hiddenCitext = "DROP SCHEMA IF EXISTS hidden CASCADE; CREATE SCHEMA hidden; CREATE EXTENSION citext SCHEMA hidden"

// cdcCitextKey has a key that the server sorts without regard to case, but compares as text.
func cdcCitextKey(s cdcServer) {
	s.sql(hiddenCitext, "CREATE DOMAIN email AS hidden.citext; CREATE TABLE users (id email PRIMARY KEY)",
		"INSERT INTO users VALUES ('a'), ('B'), ('c'), ('D')")
	defer s.sql("DROP SCHEMA hidden CASCADE")
	c := s.newTask().start(append(s.withSignals(), "incremental.snapshot.chunk.size=1")...).ready()

	s.sql(cdcSignal("execute-snapshot", `{"data-collections":["public.users"]}`))
	c.want("users r null {id:B}")
	c.want("users r null {id:D}", "users r null {id:a}", "users r null {id:c}")
}

// cdcEarlyWriter has a row that is written before its table is published, and committed afterwards.
func cdcEarlyWriter(s cdcServer) {
	c := s.newTask().start(cdcOwnName, cdcFiltered, "table.include.list=public.none").ready()
	writer := s.another()
	writer.sql("BEGIN", "INSERT INTO items VALUES (1)")
	c.start(cdcOwnName, cdcFiltered).wantStatus("transactions that are still open")
	writer.sql("COMMIT")
	c.want("items r null {id:1,n:0}")
}

// cdcInvisibleCommit has an update that is in the log, but that queries do not see while it waits for a standby.
func cdcInvisibleCommit(s cdcServer) {
	s.sql("INSERT INTO items VALUES (1)")
	settings := s.withSignals()
	c := s.newTask().start(settings...).ready()
	c.stop()
	s.sql("ALTER SYSTEM SET synchronous_standby_names = absent")
	fixture.Check(s.T, s.server.Control("restart", "--mode=fast"))
	s = s.another()
	release := func() { s.sql("ALTER SYSTEM RESET synchronous_standby_names", "SELECT pg_reload_conf()") }
	defer release()

	s.sql("SET synchronous_commit = local", "CHECKPOINT")
	update := s.another().conn.Exec(context.Background(), "UPDATE items SET n = 1")
	c.start(settings...).want("items u null {id:1,n:1}")
	s.sql(cdcSignal("execute-snapshot", cdcReadItems))
	c.wantStatus("transactions that are still open")
	release()
	fixture.Check(s.T, update.Close())
	c.want("items r null {id:1,n:1}")
}

// cdcSnapshotUnderWrites restarts the task while a snapshot runs and the table changes. No record may take a row back in time.
func cdcSnapshotUnderWrites(s cdcServer) {
	const rows = 400
	settings := s.withSignals()
	s.copyRows("items", 1, rows)
	c := s.newTask()
	c.Memory = 128 << 10
	c.start(settings...).ready()

	writer := s.another()
	writes := writer.conn.Exec(context.Background(), `DO $$ BEGIN PERFORM setseed(0.5);
		FOR i IN 1..1500 LOOP
			UPDATE items SET n = n + 1 WHERE id % 80 = (SELECT (random() * 80)::int);
			DELETE FROM items WHERE id = (SELECT (random() * 8000)::int);
			COMMIT; PERFORM pg_sleep(0.001);
		END LOOP; END $$`)
	s.sql(cdcSignal("execute-snapshot", cdcReadItems))

	var changes []cdcChange
	random := rand.New(rand.NewPCG(1, 2))
	read := func() {
		records, err := c.read()
		fixture.Check(s.T, err)
		for _, r := range records {
			if r.Value.Value != nil {
				text, err := convert.AppendJSON(nil, r.Value)
				fixture.Check(s.T, err)
				changes = append(changes, cdcChanges(s.T, []string{string(text)})...)
			}
		}
	}
	for c.stored()["gregor.incremental"] == nil {
		read()
	}
	for restarts := 0; c.stored()["gregor.incremental"] != nil; read() {
		if restarts < 5 && random.IntN(20) == 0 {
			restarts++
			c.start(settings...)
		}
	}
	fixture.Check(s.T, writes.Close())
	want := s.sql("SELECT id || '=' || n FROM items ORDER BY id")
	for !slices.Equal(cdcFold(changes), want) {
		read()
	}

	cdcWantNoRepeats(s.T, changes)
	newest := map[int]int{}
	for _, change := range changes {
		if row := change.After; row != nil {
			if row.N < newest[row.ID] {
				s.Fatalf("the row %d goes from n=%d to n=%d by the operation %s, want no older value", row.ID, newest[row.ID], row.N, change.Op)
			}
			newest[row.ID] = row.N
		}
	}
}

// TestChangeCaptureSignalTopic also shows that a worker keeps NULL for a new connector, and stores the tables' definitions.
func TestChangeCaptureSignalTopic(t *testing.T) {
	t.Parallel()
	broker := fixture.StartGregor(t, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1", "gregor.durable=false")
	s, h := cdcStart(t, cdcDebian(t)), connecttest.New(t, broker.Addr, sql.Plugins()...)
	s.sql("CREATE TABLE items (id int PRIMARY KEY, n int DEFAULT 5)", "INSERT INTO items VALUES (1, NULL), (2, 2), (3, 3)")
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.Addr), kgo.AllowAutoTopicCreation(), kgo.DefaultProduceTopic("shop-signal"))
	fixture.Check(t, err)
	defer client.Close()
	send := func(key string, id int) {
		value := fmt.Sprintf(`{"type":"execute-snapshot","data":{"data-collections":["public.items"],"additional-condition":"id=%d"}}`, id)
		fixture.Check(t, client.ProduceSync(t.Context(), kgo.KeyStringRecord(key, value)).FirstErr())
	}

	config := s.config("name=signalled", cdcOwnName, cdcFiltered, "signal.enabled.channels=kafka", "exactly.once.support=required",
		"topic.creation.default.partitions=1", "topic.creation.default.replication.factor=1",
		"value.converter=JsonConverter", "value.converter.schemas.enable=false")
	for id := 1; id <= 2; id++ {
		running := h.Start(config)
		h.Await("the snapshot", func() bool { return len(h.Values("shop.public.items")) >= 3 })
		send("another", 3)
		send("shop", id)
		h.Await("the signal's row", func() bool { return len(h.Values("shop.public.items")) >= 3+id })
		running.Stop()
	}

	values := h.Values("shop.public.items")[3:]
	if len(values) != 2 || !strings.Contains(values[0], `{"id":1,"n":null}`) || !strings.Contains(values[1], `{"id":2,"n":2}`) {
		t.Errorf("the signals have sent %v, want the row 1 with NULL and the row 2", values)
	}
}
