// SPDX-License-Identifier: Apache-2.0

package source

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/connect"
	fake "gregor/connect/sql/internal/databasetest"
	"gregor/connect/tasktest"
)

// fixture is a database whose tables all have the columns id, at and name.
// It ignores the conditions of a query, so a test sets the rows that match them.
type fixture struct {
	*testing.T
	fake.Server
	runtime  *tasktest.Task
	task     connect.SourceTask
	tables   []string
	nullable bool
	rows     [][]string
	writers  [][]string
	query    string // The last one for rows.
}

func withDatabase(t *testing.T, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{T: t, runtime: tasktest.New(t), tables: []string{"shop.orders"}}
		f.Answer = f.answer
		defer f.stop()
		test(f)
	})
}

func (f *fixture) answer(sql string, _ []string) fake.Result {
	columns := []fake.Column{{Name: "id", OID: fake.Bigint, Table: 7}, {Name: "at", OID: fake.Timestamp}, {Name: "name", OID: fake.Text}}
	switch {
	case strings.Contains(sql, "secret"):
		return fake.Result{State: "42601"}
	case strings.Contains(sql, "typnotnull"):
		return fake.Rows([]string{"7.1"})
	case strings.Contains(sql, "pg_attribute") && f.nullable:
		return fake.Rows([]string{"id", "0", "1", "1", "0", "0", ""})
	case strings.Contains(sql, "pg_attribute"):
		return fake.Rows([]string{"id", "1", "1", "1", "0", "0", ""}, []string{"at", "1", "0", "0", "0", "0", ""})
	case strings.Contains(sql, "pg_locks"):
		return fake.Rows(f.writers...)
	case strings.Contains(sql, "pg_namespace"):
		var rows [][]string
		for _, table := range f.tables {
			rows = append(rows, append(strings.Split(table, "."), "TABLE"))
		}
		return fake.Rows(rows...)
	case strings.Contains(sql, "CURRENT_TIMESTAMP"):
		return fake.Rows([]string{"2024-01-02 00:00:00+00"})
	case strings.HasPrefix(sql, `SELECT MAX("id")`):
		return fake.Rows(f.rows[len(f.rows)-1][:1])
	case strings.HasPrefix(sql, `SELECT MAX(`):
		return fake.Rows(f.rows[len(f.rows)-1][1:2])
	case strings.HasSuffix(sql, "LIMIT 0"):
		return fake.Result{Columns: columns}
	}
	f.query = strings.ReplaceAll(sql, `"`, "")
	return fake.Result{Columns: columns, Rows: f.rows}
}

// setRows gives each row the time of as many seconds into 2024 as its id says.
func (f *fixture) setRows(ids ...int) {
	f.Change(func() {
		f.rows = nil
		for _, id := range ids {
			f.rows = append(f.rows, []string{fmt.Sprint(id), fmt.Sprintf("2024-01-01 00:00:%02d", id), fake.Null})
		}
	})
}

func configure(settings string) (connect.Config, error) {
	properties := map[string]string{"connection.url": fake.URL, "mode": modeBulk}
	for setting := range strings.FieldsSeq(settings) {
		name, value, _ := strings.Cut(setting, "=")
		properties[name] = strings.ReplaceAll(value, "~", " ")
	}
	return Plugin().Configure(properties)
}

func (f *fixture) plan(c *connector, settings string, maxTasks int) ([]connect.Config, error) {
	config, err := configure(settings)
	if err != nil {
		f.Fatal(err)
	}
	return c.Plan(f.Context(f.T.Context()), config, maxTasks)
}

func (f *fixture) open(settings string) error {
	c := &connector{}
	tasks, err := f.plan(c, settings, 1)
	if err != nil {
		return err
	}
	f.task, err = c.Open(f.Context(f.T.Context()), tasks[0], f.runtime)
	return err
}

func (f *fixture) start(settings string) {
	f.Helper()
	if err := f.open(settings); err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) stop() {
	f.runtime.Stop()
	if f.task != nil {
		_ = f.task.Close()
		f.task = nil
	}
}

func idsOf(records []connect.Record) (ids []int64) {
	for _, r := range records {
		if r.Topic != "" {
			ids = append(ids, r.Value.Value.(connect.Struct).Get("id").(int64))
		}
	}
	return ids
}

// expect reads and commits the next batch that has rows.
func (f *fixture) expect(want ...int64) {
	f.Helper()
	var got []int64
	for len(got) == 0 {
		records, err := f.task.Read(f.T.Context())
		if err != nil {
			f.Fatal(err)
		}
		f.runtime.Commit(records...)
		got = idsOf(records)
	}
	if !slices.Equal(got, want) {
		f.Errorf("ids = %v, want %v", got, want)
	}
}

func (f *fixture) expectQuery(want string) {
	f.Helper()
	f.Change(func() {
		if f.query != want {
			f.Errorf("query:\n%s\nwant:\n%s", f.query, want)
		}
	})
}

func TestRowThatCommitsLateIsFoundAfterARestart(t *testing.T) {
	withDatabase(t, func(f *fixture) {
		f.writers = [][]string{{"open", "3/17"}}
		f.setRows(1, 3)
		f.start("mode=incrementing")
		f.expect(1, 3)
		f.stop()

		f.setRows(2, 4)
		f.start("mode=incrementing")
		f.expect(2, 4)
		f.expectQuery("SELECT * FROM shop.orders WHERE id > -1 AND (id > 3 OR id BETWEEN 0 AND 0 OR id BETWEEN 2 AND 2) ORDER BY id")
	})
}

func TestTimestampModesResumeAtTheirPosition(t *testing.T) {
	const since = "SELECT * FROM shop.orders WHERE at BETWEEN '2024-01-01 00:00:02+00:00:00' AND '2024-01-02 00:00:00+00:00:00'"
	for mode, want := range map[string]string{
		modeTimestamp: since + " AND (at > '2024-01-01 00:00:02+00:00:00') ORDER BY at",
		modeBoth:      since + " AND (at > '2024-01-01 00:00:02+00:00:00' OR id > 2) AND id IS NOT NULL ORDER BY at, id",
	} {
		withDatabase(t, func(f *fixture) {
			settings := "gregor.late.commit.ms=0 timestamp.column.name=o.at mode=" + mode
			f.setRows(1, 2)
			f.start(settings)
			f.expect(1, 2)
			f.stop()

			f.setRows(3)
			f.start(settings)
			f.expect(3)
			f.expectQuery(want)
		})
	}
}

func TestBulkQueryIsRepeatedInBatches(t *testing.T) {
	withDatabase(t, func(f *fixture) {
		f.setRows(1, 2, 3)
		f.start("query=SELECT~1; topic.prefix=out batch.max.rows=2")
		for range 2 {
			f.expect(1, 2)
			f.expect(3)
		}
		f.expectQuery("SELECT * FROM (SELECT 1\n) AS source")
	})
}

func TestUnsuitableColumnsAreRefused(t *testing.T) {
	for settings, want := range map[string]string{
		"mode=incrementing incrementing.column.name=name": `no integer column "name"`,
		"mode=timestamp timestamp.column.name=id":         `no timestamp column "id"`,
		"mode=incrementing":                               "may be NULL",
	} {
		withDatabase(t, func(f *fixture) {
			f.nullable = true
			if err := f.open(settings); err == nil || !strings.Contains(err.Error(), want) {
				f.Errorf("%s: error %v, want one with %q", settings, err, want)
			}
		})
	}
}

func TestTablesAreSpreadOverTasks(t *testing.T) {
	for settings, want := range map[string]string{
		"table.exclude.list=b\\..*":     `"a"."x","a"."z" "a"."y"`,
		"table.whitelist=b.x,y":         `"a"."y" "b"."x"`,
		"table.include.list=z":          `"a"."z"`,
		"table.include.list=x":          "tables a.x and b.x would share the topic x",
		"table.include.list=notPresent": "no table matches",
	} {
		// The clock of regular expressions has a goroutine that outlives a test, which synctest does not allow.
		t.Run(settings, func(t *testing.T) {
			f := &fixture{T: t, tables: []string{"a.x", "a.y", "a.z", "b.x"}}
			f.Answer = f.answer
			tasks, err := f.plan(&connector{}, settings, 2)
			var parts []string
			for _, task := range tasks {
				parts = append(parts, task["tables"])
			}
			got := strings.Join(parts, " ")
			if err != nil {
				got, _, _ = strings.Cut(err.Error(), ";")
			}
			if got != want {
				f.Errorf("%s: %s, want %s", settings, got, want)
			}
		})
	}
}

func TestWatchReturnsAfterATableIsAdded(t *testing.T) {
	withDatabase(t, func(f *fixture) {
		c := &connector{}
		tasks, err := f.plan(c, "", 1)
		if err != nil {
			f.Fatal(err)
		}
		start := time.Now()
		time.AfterFunc(90*time.Second, func() { f.Change(func() { f.tables = append(f.tables, "shop.new") }) })
		if err := c.Watch(f.Context(f.T.Context()), tasks[0]); err != nil || time.Since(start) != 2*time.Minute {
			f.Errorf("Watch = %v after %v, want nil after the second look", err, time.Since(start))
		}
	})
}

func TestIncompleteSettingsAreRefused(t *testing.T) {
	for settings, want := range map[string]string{
		"mode=timestamp": "timestamp.column.name", "query=q": "topic.prefix", "table.include.list=(": "table.include.list",
		"query.masked=q": "topic.prefix", "query=q query.masked=q topic.prefix=t": "query.masked",
		"mode=incrementing query.suffix=AND~a=1": "query.suffix", "incrementing.column.mapping=id": idMapping,
		"incrementing.column.mapping=a:[b|c]": idMapping, "timestamp.columns.mapping=(:[at]": timeMapping,
		"query=q topic.prefix=t timestamp.columns.mapping=a:[at]": timeMapping, "db.timezone=Paris": "db.timezone",
		"query=q topic.prefix=t mode=incrementing": "incrementing.column.name", "query=q topic.prefix=t table.whitelist=a": "query",
	} {
		_, err := configure(settings)
		if refusal, ok := errors.AsType[*connect.SettingError](err); !ok || refusal.Name != want {
			t.Errorf("%s: error %v, want one about %s", settings, err, want)
		}
	}
}

func TestAlteredOffsetsAreChecked(t *testing.T) {
	type object = map[string]any
	table := object{"protocol": "1", "table": "shop.orders"}
	for name, c := range map[string]struct {
		position connect.Position
		valid    bool
	}{
		"an id":                {connect.Position{Partition: table, Offset: object{"incrementing": int64(5)}}, true},
		"a deletion":           {connect.Position{Partition: object{"other": "x"}}, true},
		"an unknown partition": {connect.Position{Partition: object{"other": "x"}, Offset: object{"incrementing": int64(5)}}, false},
		"an id that is a word": {connect.Position{Partition: table, Offset: object{"incrementing": "five"}}, false},
	} {
		err := (&connector{}).ValidateOffsets(connect.Config{"mode": modeIncrementing}, []connect.Position{c.position})
		if (err == nil) != c.valid {
			t.Errorf("%s: error %v, want valid = %v", name, err, c.valid)
		}
	}
}

func TestGapsStayOpenOnAReplicaThatShowsNoSign(t *testing.T) {
	withDatabase(t, func(f *fixture) {
		f.setRows(1, 3)
		f.start("mode=incrementing")
		f.expect(1, 3)
		f.setRows(4)
		f.expect(4)
		f.expectQuery("SELECT * FROM shop.orders WHERE id > 1 AND (id > 3 OR id BETWEEN 2 AND 2) ORDER BY id")
		for start := time.Now(); time.Since(start) <= blindWait; {
			f.expect(4) // The fixture ignores conditions.
		}
		f.expect(4)
		f.expectQuery("SELECT * FROM shop.orders WHERE id > 4 AND (id > 4) ORDER BY id")
	})
}

func TestSettingsDecideTheQuery(t *testing.T) {
	const upToNow = " AND '2024-01-02 00:00:00+00:00:00'"
	for settings, want := range map[string]string{
		"query.masked=SELECT~1 topic.prefix=t":                            "SELECT * FROM (SELECT 1\n) AS source",
		"query=SELECT~1 query.suffix=LIMIT~5; topic.prefix=t":             "SELECT 1\nLIMIT 5",
		"query.suffix=WHERE~id>0":                                         "SELECT * FROM shop.orders\nWHERE id>0",
		"mode=incrementing query.suffix=fetch~first~5~rows~only":          "SELECT * FROM shop.orders WHERE id > -1 AND (id > -1) ORDER BY id",
		"mode=timestamp timestamp.column.name=at timestamp.initial=-2000": "SELECT * FROM shop.orders WHERE at BETWEEN '1969-12-31 23:59:58+00:00:00'" + upToNow + " AND (at > '1969-12-31 23:59:58+00:00:00') ORDER BY at",
	} {
		withDatabase(t, func(f *fixture) {
			f.setRows(1)
			f.start(settings)
			f.expect(1)
			f.expectQuery(want)
		})
	}
}

func TestMaskedQueryHidesTheMessage(t *testing.T) {
	withDatabase(t, func(f *fixture) {
		err := f.open("query.masked=secret topic.prefix=t")
		if err == nil || !strings.Contains(err.Error(), "42601") || strings.Contains(err.Error(), "refused") {
			f.Errorf("error %v, want the SQLSTATE without the server's message", err)
		}
	})
}

func TestFieldsOfAQueryAreRequiredAsUnderEachName(t *testing.T) {
	for settings, wantOptional := range map[string]bool{
		"connector.class=JdbcSourceConnector": false, "connector.class=sql-source": true,
		"connector.class=sql-source gregor.query.nullability=declared": false,
	} {
		withDatabase(t, func(f *fixture) {
			f.setRows(1)
			f.start("query=SELECT~1 topic.prefix=t " + settings)
			records, err := f.task.Read(f.T.Context())
			if err != nil {
				f.Fatal(err)
			}
			if got := records[0].Value.Schema.Fields[0].Schema.Optional; got != wantOptional {
				f.Errorf("%s: the id is optional = %v, want %v", settings, got, wantOptional)
			}
		})
	}
}

func TestQueryKeepsTheNullabilityOfItsOffset(t *testing.T) {
	type object = map[string]any
	partition := object{"query": "query"}
	for name, c := range map[string]struct {
		offset       object
		wantOptional bool
	}{
		"none":               {nil, false},
		"Java's":             {object{"incrementing": int64(1)}, false},
		"an earlier release": {object{"incrementing": int64(0), "gregor.highest": int64(2), "gregor.gaps": "1:1"}, true},
	} {
		withDatabase(t, func(f *fixture) {
			f.runtime.Commit(connect.Record{Position: &connect.Position{Partition: partition, Offset: c.offset}})
			// The second start finds an offset without gaps, and the third one with them.
			for _, step := range []struct{ id, lateMillis int }{{4, 0}, {6, 1000}, {7, 0}} {
				f.setRows(step.id)
				f.start("connector.class=JdbcSourceConnector query=SELECT~1 topic.prefix=t mode=incrementing incrementing.column.name=id " +
					fmt.Sprint("gregor.late.commit.ms=", step.lateMillis))
				records, err := f.task.Read(f.T.Context())
				if err != nil {
					f.Fatal(err)
				}
				f.runtime.Commit(records...)
				f.stop()
				if got := records[0].Value.Schema.Fields[0].Schema.Optional; got != c.wantOptional {
					f.Errorf("offset of %s, row %d: the id is optional = %v, want %v", name, step.id, got, c.wantOptional)
				}
			}
		})
	}
}

func TestTimestampsStayOpenOnAReplicaThatShowsNoSign(t *testing.T) {
	// wantStart checks from which time the last query has read.
	wantStart := func(f *fixture, want string) {
		f.Helper()
		f.Change(func() {
			if !strings.Contains(f.query, "BETWEEN '"+want) {
				f.Errorf("query %s, want one from %s", f.query, want)
			}
		})
	}
	const settings = "mode=timestamp timestamp.column.name=at"
	withDatabase(t, func(f *fixture) {
		f.setRows(1, 3)
		f.rows = slices.Insert(f.rows, 0, []string{"0", "2023-12-31 23:00:00", fake.Null})
		f.start(settings)
		f.expect(0, 1, 3)
		f.setRows(1, 2, 3)
		f.expect(2)
		wantStart(f, "2023-12-31 23:00:00")
		if records, err := f.task.Read(f.T.Context()); err != nil || len(records) != 1 || records[0].Topic != "" {
			f.Fatalf("after the grace period: %v, %v; want only a position", records, err)
		}
		f.setRows(4)
		f.expect(4)
		wantStart(f, "2024-01-01 00:00:03")
	})
}
