//go:build interop

// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gregor/connect"
	"gregor/connect/sql"
	"gregor/connect/tasktest"
	"gregor/internal/service/connect/convert"
	"gregor/internal/service/connect/transform"
	"gregor/internal/testing/await"
	"gregor/internal/testing/localpostgres"
	"gregor/interop/fixture"
	"gregor/interop/randomtable"
)

// TestChangeCaptureCopies copies random tables by the guide's recipe. A copy must be equal, or be refused with the expected cause.
func TestChangeCaptureCopies(t *testing.T) {
	t.Parallel()
	seeds := 5 * len(randomtable.Keys)
	if testing.Short() {
		seeds = len(randomtable.Keys)
	}

	for version, programs := range cdcVersions(t) {
		t.Run(version, func(t *testing.T) {
			server := cdcStart(t, programs)
			for seed := range seeds {
				t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { cdcCopyRandomTable(server.emptied(t), seed) })
			}
		})
	}
}

func cdcCopyRandomTable(s cdcServer, seed int) {
	key := randomtable.Keys[seed%len(randomtable.Keys)]
	table := randomtable.New(uint64(seed), key)
	var history []string
	run := func(statement string) {
		history = append(history, statement)
		s.sql(statement)
	}
	defer func() {
		if s.Failed() {
			s.Log("the statements:\n" + strings.Join(history, ";\n"))
		}
	}()

	s.sql(randomtable.Types)
	for _, statement := range table.Create(seed) {
		run(statement)
	}

	isPrepared := strings.HasPrefix(key.Columns, "id ") && key.Refusal == "" && table.IntN(2) == 0
	if isPrepared {
		run("CREATE TABLE copy AS TABLE customers WITH NO DATA; ALTER TABLE copy ADD PRIMARY KEY (id)")
	}
	c := s.newCopy("incremental.snapshot.chunk.size=16", fmt.Sprint("publish.via.partition.root=", table.IsPartitioned()))
	if key.Refusal != "" && !(strings.Contains(key.Refusal, "generated") && s.isVersion(18)) {
		c.wantRefusal(key.Refusal)
		return
	}
	c.wantEqual()

	// A change of the schema has the table read again, which would hide a fault of the stream.
	for range 8 {
		run(table.Change())
	}
	c.wantEqual()

	for range 3 {
		isStopped := table.IntN(2) == 0
		if isStopped {
			c.stop()
		}
		for range 5 {
			run(randomtable.Pick(table.Rand, []func() string{table.Change, table.Change, table.Change, table.Change, table.Alter})())
		}
		if isStopped {
			c.start(c.settings...)
		}
		c.wantEqual()
	}
	run("ALTER TYPE mood RENAME VALUE 'old' TO 'new'; ALTER TYPE pair ADD ATTRIBUTE more int")
	c.wantEqual()

	obstacle := randomtable.Obstacles[seed%len(randomtable.Obstacles)]
	if table.IsPartitioned() {
		add, name := table.AddPartition()
		removal := randomtable.Pick(table.Rand, []string{"TRUNCATE ", "DROP TABLE "})
		obstacle = [2]string{add + "; " + removal + randomtable.Pick(table.Rand, []string{"low", name}), "a partition"}
	}
	run(obstacle[0])
	c.wantRefusal(obstacle[1])
}

// cdcDebeziumForms fills columns of the table's own types from the records that Debezium would send.
func cdcDebeziumForms(s cdcServer) {
	table := randomtable.New(1, randomtable.Key{})
	kinds := strings.Fields("date time timestamp(3) timestamptz point line lseg box path circle hstore timestamp[]")
	lines := slices.DeleteFunc(strings.Split(randomtable.Values, "\n"), func(line string) bool {
		return !slices.Contains(kinds, strings.Split(line, "|")[0])
	})
	columns := "id int PRIMARY KEY, large text"
	for _, line := range append(lines, "timestamp|infinity|-infinity", "polygon|((0,0),(1,1),(2,0))", `hstore[]|{"a=>b",NULL}`,
		"box[]|{(1,1),(0,0);(2,2),(1,1)}") {
		columns += ", " + table.Define(strings.Replace(line, "time|24:00:00", "time", 1))
	}
	s.sql(randomtable.Types, "CREATE TABLE customers ("+columns+")", "CREATE TABLE copy (LIKE customers INCLUDING INDEXES)", table.Insert())

	for _, mode := range []string{"time.precision.mode=adaptive", "time.precision.mode=isostring", "hstore.handling.mode=map"} {
		c := s.newCopy("gregor.exact.copy=false", mode)
		c.wantEqual()
		c.stop()
		s.dropSlots()
		s.sql("TRUNCATE copy")
	}
}

// cdcCopyAnew follows the remedy for what a copy cannot follow.
func cdcCopyAnew(s cdcServer) {
	s.sql("CREATE TABLE customers (id int PRIMARY KEY)", "INSERT INTO customers VALUES (1), (2)")
	c := s.newCopy()
	c.wantRefusal(`ALTER TABLE "public"."customers" REPLICA IDENTITY FULL;`)
	s.sql("ALTER TABLE customers REPLICA IDENTITY FULL")

	for statement, cause := range map[string]string{
		"TRUNCATE customers; INSERT INTO customers VALUES (3)":  "TRUNCATE",
		"ALTER TABLE customers ALTER id TYPE int USING id + 10": "may have been rewritten",
	} {
		c.start(c.settings...)
		c.wantEqual()
		s.sql(statement)
		c.wantRefusal(cause)

		c.start(append(c.settings, "table.include.list=public.none")...)
		s.sql("TRUNCATE copy") // It also extends the log, so that the position of the previous task does not count as caught up.
		c.catchUp()
	}
	c.start(c.settings...)
	c.wantEqual()
}

// cdcCopy passes the records of the table customers through the recipe's converters, transform and sink, to the table copy.
type cdcCopy struct {
	*cdcTask
	settings  []string
	converter connect.Converter
	unwrap    connect.Transform
	sink      connect.SinkTask
}

// cdcRecipe returns the lines of the guide's configuration with a name, without those that say where the database is.
func cdcRecipe(t *testing.T, name string) []string {
	guide, err := os.ReadFile("../../docs/guide/connect/postgres-cdc.md")
	fixture.Check(t, err)
	block := regexp.MustCompile("```properties\nname=" + name + "\n([^`]*)").FindSubmatch(guide)
	if block == nil {
		t.Fatalf("the guide has no configuration with name=%s", name)
	}
	return slices.DeleteFunc(strings.Fields(string(block[1])), func(line string) bool { return strings.HasPrefix(line, "database.") })
}

func (s cdcServer) newCopy(settings ...string) *cdcCopy {
	c := &cdcCopy{cdcTask: s.newTask(), settings: slices.Concat(cdcRecipe(s.T, "shop"), settings)}
	s.sql("SET DateStyle = ISO") // The server cannot read all texts of its default style again.
	source := s.config(c.settings...)
	sink := s.config(append(cdcRecipe(s.T, "reports"), "table.name.format=copy", "connection.user="+localpostgres.User,
		"connection.url=jdbc:postgresql://127.0.0.1:"+s.server.Port+"/postgres")...)

	converter := source.Prefixed("value.converter.")
	maps.Copy(converter, cdcPlugin().ChainDefaults(source))
	var err error
	c.converter, err = convert.New(source["value.converter"], converter, convert.Options{})
	fixture.Check(s.T, err)
	steps, err := transform.NewChain(sink, true)
	fixture.Check(s.T, err)
	c.unwrap = steps[0].Transform
	c.sink, err = tasktest.New(s.T).OpenSink(sql.Plugins()[1], sink)
	fixture.Check(s.T, err)
	s.Cleanup(func() { c.sink.Close() })

	c.start(c.settings...)
	return c
}

// pump writes what the source has ready, and returns the failure of either task.
func (c *cdcCopy) pump() error {
	ctx, cancel := context.WithTimeout(c.Context(), 50*time.Millisecond)
	defer cancel()
	records, failure := c.source.Read(ctx)

	var rows []connect.Record
	for _, r := range records {
		if r.Topic == "" {
			continue
		}
		r.Key, r.Value = c.throughTopic(r.Key), c.throughTopic(r.Value)
		keep, err := c.unwrap.Apply(&r)
		fixture.Check(c.T, err)
		if keep {
			rows = append(rows, r)
		}
	}

	c.Commit(records...)
	fixture.Check(c.T, c.source.(connect.Acknowledger).Acked(ctx, records))
	return errors.Join(failure, c.sink.Write(c.Context(), rows))
}

func (c *cdcCopy) throughTopic(d connect.Data) connect.Data {
	encoded, err := c.converter.Encode("topic", new([]connect.Header), d)
	fixture.Check(c.T, err)
	d, err = c.converter.Decode("topic", nil, encoded)
	fixture.Check(c.T, err)
	return d
}

// catchUp returns when the stream has passed the present end of the log.
func (c *cdcCopy) catchUp() {
	c.Helper()
	end, err := strconv.ParseInt(c.sql("SELECT pg_current_wal_flush_lsn() - '0/0'")[0], 10, 64)
	fixture.Check(c.T, err)
	await.Until(c.T, "the end of the log", func() (bool, string) {
		fixture.Check(c.T, c.pump())
		at, _ := c.stored()["lsn_commit"].(int64)
		return at >= end && c.stored()["snapshot"] == nil, fmt.Sprint(c.stored())
	})
}

func (c *cdcCopy) wantEqual() {
	c.Helper()
	c.catchUp()
	await.Until(c.T, "an equal copy", func() (bool, string) {
		if c.stored()["gregor.incremental"] != nil {
			fixture.Check(c.T, c.pump())
			return false, c.WaitingFor()
		}
		difference := c.difference()
		if difference != "" {
			fixture.Check(c.T, c.pump())
		}
		return difference == "", difference
	})
}

// difference compares texts, because some types have no equality, and others one that ignores differences.
func (c *cdcCopy) difference() string {
	row := c.sql(`SELECT 'ROW(' || string_agg(format('%I::text::%s', attname, format_type(atttypid, -1)), ', ') || ')::text'
		FROM pg_attribute WHERE attrelid = 'customers'::regclass AND attnum > 0 AND NOT attisdropped`)[0]
	results, err := c.conn.Exec(c.Context(), fmt.Sprintf(`SELECT string_agg(side || replace(r, repeat('x', 100), ''), e'\n') FROM (
		(SELECT 'only in the table: ' side, * FROM (SELECT %[1]s r FROM customers EXCEPT ALL SELECT %[1]s FROM copy) a ORDER BY r LIMIT 2) UNION ALL
		(SELECT 'only in the copy: ', * FROM (SELECT %[1]s r FROM copy EXCEPT ALL SELECT %[1]s FROM customers) b ORDER BY r LIMIT 2)) d`, row)).ReadAll()
	if err != nil {
		return err.Error()
	}
	return string(results[0].Rows[0][0])
}

func (c *cdcCopy) wantRefusal(cause string) {
	c.Helper()
	var err error
	await.Until(c.T, "a refusal with "+cause, func() (bool, string) {
		err = c.pump()
		return err != nil, ""
	})
	if !strings.Contains(err.Error(), cause) {
		c.Fatalf("the copy fails with %q, want %q in it", err, cause)
	}
}
