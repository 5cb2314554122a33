// SPDX-License-Identifier: Apache-2.0

package event

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pglogrepl"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/column"
	"gregor/connect/sql/internal/cdc/logtest"
	"gregor/connect/sql/internal/cdc/offset"
	"gregor/internal/service/connect/convert/jsondata"
)

func config(settings string) connect.Config {
	c := connect.Config{
		"topic.prefix": "db", "topic.delimiter": ".", "topic.transaction": "transaction", "heartbeat.topics.prefix": "beat",
		"tombstones.on.delete": "true", "unavailable.value.placeholder": "?", "extended.headers.enabled": "true",
	}
	for pair := range strings.FieldsSeq(settings) {
		name, value, _ := strings.Cut(pair, "=")
		c[name] = value
	}
	return c
}

// items has a key, a required text and an optional one.
func items() Relation {
	of := func(name string) column.Type { return column.Type{Name: name, Declared: name, Modifier: -1} }
	return Relation{Schema: "public", Name: "items", Key: []string{"id"}, Columns: []column.Column{
		{Name: "id", Type: of("int4"), NotNull: true}, {Name: "name", Type: of("text"), NotNull: true}, {Name: "note", Type: of("text")},
	}}
}

// recorder is an Output that keeps a line for each record, and the offset of each Put with the number of lines up to it.
type recorder struct {
	t         *testing.T
	lines     []string
	offsets   []offset.Offset
	ends      []int
	warnings  []string
	conflicts int
}

func (r *recorder) Put(records []connect.Record, at *offset.Offset, _ int) error {
	for _, record := range records {
		r.lines = append(r.lines, r.describe(record))
	}
	r.offsets, r.ends = append(r.offsets, *at), append(r.ends, len(r.lines))
	return nil
}

func (r *recorder) Reject(letter connect.Record, cause error) error {
	r.lines = append(r.lines, fmt.Sprint("rejected ", letter.Key.Value, ": ", cause))
	return nil
}

func (r *recorder) Begin(uint32) error   { return nil }
func (r *recorder) Signal(Row) error     { return nil }
func (r *recorder) Changed(Change) error { return nil }
func (r *recorder) KeyConflict(string)   { r.conflicts++ }

func (r *recorder) Identify(uint32, string) error { return nil }
func (r *recorder) Admit(_ uint32, _ *Table, failure error) (bool, error) {
	return failure == nil, failure
}
func (r *recorder) Truncated([]string) {}

func (r *recorder) GiveUp(_, _ string, failure error) error { return failure }
func (r *recorder) HasGivenUp(string) bool                  { return false }

func (r *recorder) warn(message, subject string) {
	r.warnings = append(r.warnings, subject+": "+message)
}

func (r *recorder) describe(record connect.Record) string {
	if err := errors.Join(record.Key.Schema.Validate(record.Key.Value), record.Value.Schema.Validate(record.Value.Value)); err != nil {
		r.t.Errorf("a record for %s does not fit its schema: %v", record.Topic, err)
	}
	parts := []any{record.Key.Value}
	if value, ok := record.Value.Value.(connect.Struct); ok {
		for _, name := range []string{"op", "before", "after", "message", "transaction", "status", "data_collections"} {
			if v := value.Get(name); v != nil {
				parts = append(parts, v)
			}
		}
		if source, ok := value.Get("source").(connect.Struct); ok && source.Values[4] != nil {
			parts = append(parts, source.Get("snapshot"))
		}
	}
	if len(record.Headers) > 4 {
		parts = append(parts, record.Headers[0].Key, record.Headers[0].Data.Value)
	}
	text, _ := jsondata.Format{}.Append(nil, nil, parts)
	return strings.ReplaceAll(string(text[1:len(text)-1]), `"`, "")
}

func (r *recorder) options(settings string) *Options {
	o, err := ReadOptions(config(settings))
	if err != nil {
		r.t.Fatal(err)
	}
	return &o
}

type logged struct {
	lsn  offset.LSN
	data []byte // It is nil for a keepalive.
}

func (r *recorder) stream(settings string, c StreamConfig, relation Relation, log []logged) error {
	c.Out, c.Warn = r, r.warn
	c.Observer = r
	c.Catalog = func(*pglogrepl.RelationMessage) (Relation, error) { return relation, nil }
	s := r.options(settings).NewEnvelopes("run", time.Now).NewStream(c)
	err := s.Handle(0, logtest.Relation(1, "items", logtest.Column{IsIdentity: true}, logtest.Column{}, logtest.Column{}))
	for i := 0; i < len(log) && err == nil; i++ {
		if log[i].data == nil {
			err = s.Keepalive(log[i].lsn)
		} else {
			err = s.Handle(log[i].lsn, log[i].data)
		}
	}
	return err
}

func inTransaction(message []byte) []logged {
	return []logged{{10, logtest.Begin(7, 19)}, {10, message}, {20, logtest.Commit(20)}}
}

func insert(cells ...string) []byte { return logtest.Change('I', 1, logtest.Row('N', cells...)) }

func TestChanges(t *testing.T) {
	const null, unchanged = logtest.Null, logtest.Unchanged
	row, change := logtest.Row, logtest.Change
	newKey := change('U', 1, row('K', "1", null, null), row('N', "2", "a", unchanged))
	for _, c := range []struct {
		settings string
		message  []byte
		want     string
	}{
		{"", insert("1", "a", null), "{id:1},c,{id:1,name:a,note:null}"},
		{"", insert("1", null, null), "{id:1},c,{id:1,name:null,note:null}"},
		{"", insert("x", "a", null), `rejected id=x: column public.items.id: strconv.ParseInt: parsing "x": invalid syntax`},
		{"", change('U', 1, row('N', "1", "a", unchanged)), "{id:1},u,{id:1,name:a,note:?}"},
		{"", change('U', 1, row('O', "1", "a", "big"), row('N', "1", "b", unchanged)), "{id:1},u,{id:1,name:a,note:big},{id:1,name:b,note:big}"},
		{"", change('D', 1, row('K', "1", null, null)), "{id:1},d,{id:1,name:,note:null} | {id:1}"},
		{"", newKey, "{id:1},d,{id:1,name:,note:null},__debezium.newkey,{id:2} | {id:1},__debezium.newkey,{id:2} | {id:2},c,{id:2,name:a,note:?},__debezium.oldkey,{id:1}"},
		{"skipped.operations=u,c tombstones.on.delete=false", newKey, "{id:1},d,{id:1,name:,note:null},__debezium.newkey,{id:2}"},
		{"skipped.operations=c", insert("1", "a", null), ""},
		{"skipped.operations=t", logtest.Truncate(1), ""},
		{"", logtest.Truncate(1), "null,t"},
		{"table.exclude.list=PUBLIC.it.*", insert("1", "a", null), ""},
		{"schema.include.list=pub", insert("1", "a", null), ""},
		{`column.include.list=public.items.n\w{1\,3}`, insert("1", "a", "b"), "{id:1},c,{name:a,note:b}"},
		{"skip.messages.without.change=true column.exclude.list=.*note", change('U', 1, row('O', "1", "a", "b"), row('N', "1", "a", "c")), ""},
		{"message.key.columns=public.items:name,id", insert("1", "a", null), "{name:a,id:1},c,{id:1,name:a,note:null}"},
		{"message.key.columns=public.items:name", change('D', 1, row('K', "1", null, null)), `rejected name=: the log lacks a column of the key of public.items; for later changes, run: ALTER TABLE "public"."items" REPLICA IDENTITY FULL;`},
		{"column.mask.with.2.chars=.*[.]n.*", insert("1", "secret", null), "{id:1},c,{id:1,name:**,note:**}"},
		{"column.truncate.to.2.chars=.*[.]n.*", insert("1", "a😀", "abc"), "{id:1},c,{id:1,name:a,note:ab}"},
		{"column.mask.hash.v2.MD5.with.salt.a=.*name column.propagate.source.type=.*", insert("1", "bc", null), "{id:1},c,{id:1,name:900150983cd24fb0d6963f7d28e17f72,note:null}"},
		{"", logtest.Message(true, "audit", "hi"), "{prefix:audit},m,{prefix:audit,content:aGk=}"},
		{"message.prefix.exclude.list=audit", logtest.Message(true, "audit", "hi"), ""},
		{"provide.transaction.metadata=true", logtest.Truncate(1), "{id:7:10},BEGIN | null,t,{id:7:10,total_order:1,data_collection_order:1} | {id:7:20},END,[{data_collection:public.items,event_count:1}]"},
	} {
		r := &recorder{t: t}
		err := r.stream(c.settings, StreamConfig{}, items(), inTransaction(c.message))
		if got := strings.Join(r.lines, " | "); err != nil || got != c.want {
			t.Errorf("%q with %q gives %s, %v; want %s", c.message, c.settings, got, err, c.want)
		}
	}
}

func TestSchemasWidenForRowsThatDoNotFit(t *testing.T) {
	mood := column.Type{Labels: []string{"ok"}}
	for _, c := range []struct {
		typ        column.Type
		text, want string
	}{
		{mood, "new", "name:new"},
		{column.Type{Element: &mood}, "{new,NULL}", "name:[new,null]"},
		{column.Type{Name: "numeric", Modifier: -1}, "NaN", "name:null"},
	} {
		r, relation := &recorder{t: t}, items()
		relation.Columns[1].Type = c.typ
		if err := r.stream("", StreamConfig{}, relation, inTransaction(insert("1", c.text, ""))); err != nil ||
			!strings.Contains(r.lines[0], c.want) {
			t.Errorf("%s gives %v, %v; want %s", c.text, r.lines, err, c.want)
		}
	}
}

// history has transactions that overlap, changes that share an LSN, and messages that share one with a change.
func history() [][]logged {
	return [][]logged{
		{{50, logtest.Begin(8, 59)}, {50, insert("1", "", "")}, {60, logtest.Commit(60)}},
		{{65, nil}},
		{
			{10, logtest.Begin(7, 79)}, {10, insert("2", "", "")}, {10, insert("3", "", "")}, {20, logtest.Message(true, "m", "")},
			{20, insert("4", "", "")}, {68, nil}, {70, logtest.Truncate(1)}, {80, logtest.Commit(80)},
		},
		{{90, logtest.Message(false, "n", "")}},
		{{90, logtest.Begin(9, 99)}, {90, insert("5", "", "")}, {100, logtest.Commit(100)}},
	}
}

// resend is what a server sends for an offset. It reports its position before each transaction.
func resend(from offset.Offset) (log []logged) {
	for _, part := range history() {
		if end := part[len(part)-1].lsn; end > from.Commit {
			log = append(append(log, logged{lsn: end - 9}), part...)
		}
	}
	return log
}

// TestResumingFromEveryOffset also resumes from every offset of the resumed run.
func TestResumingFromEveryOffset(t *testing.T) {
	for _, settings := range []string{"", "provide.transaction.metadata=true"} {
		var check func(from offset.Offset, want []string, depth int)
		check = func(from offset.Offset, want []string, depth int) {
			stored, err := offset.Parse(from.Members())
			if err != nil {
				t.Fatal(err)
			}
			r := &recorder{t: t}
			if err := r.stream(settings, StreamConfig{From: stored}, items(), resend(stored)); err != nil {
				t.Fatal(err)
			}
			if depth > 0 && !slices.Equal(sortedParts(r.lines), sortedParts(want)) {
				t.Fatalf("from %+v with %q:\n%q, want\n%q", stored, settings, r.lines, want)
			}
			for i := 0; depth < 2 && i < len(r.offsets); i++ {
				check(r.offsets[i], r.lines[r.ends[i]:], depth+1)
			}
		}
		check(offset.Between(1, 0, nil), nil, 0)
	}
}

// sortedParts disregards the order of the tables in the mark of a transaction's end.
func sortedParts(lines []string) (sorted []string) {
	for _, line := range lines {
		parts := strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune("[]{}", r) })
		slices.Sort(parts)
		sorted = append(sorted, strings.Join(parts, " "))
	}
	return sorted
}

func TestAStreamEndsAtItsLimit(t *testing.T) {
	for limit, want := range map[offset.LSN]int{59: 0, 60: 1, 79: 1, 80: 6, 90: 7} {
		r := &recorder{t: t}
		if err := r.stream("", StreamConfig{Limit: limit}, items(), slices.Concat(history()...)); !errors.Is(err, ErrLimit) ||
			len(r.lines) != want {
			t.Errorf("limit %d: %d records and %v, want %d and ErrLimit", limit, len(r.lines), err, want)
		}
	}
}

func TestSnapshotMarksAndProgress(t *testing.T) {
	r := &recorder{t: t}
	o := r.options("column.include.list=none")
	s := o.NewEnvelopes("run", time.Now).NewSnapshot(offset.Between(5, 0, &offset.Progress{}), 7, r)
	for i, ids := range []string{"1 2 3", "", "4 x 5", "6"} {
		table, err := o.NewTable(items(), r.warn)
		for id := range strings.FieldsSeq(ids) {
			err = errors.Join(err, s.Add(table, Row{{Text, id}, {}, {}}, &offset.Progress{Table: i}, []string{id}))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := s.End(); err != nil {
		t.Fatal(err)
	}
	var got []string
	for i, line := range r.lines {
		got = append(got, fmt.Sprint(line[strings.LastIndexAny(line, ", ")+1:], r.offsets[i].Snapshot))
	}
	want := []string{
		"first&{0 [1]  false}", "true&{0 [2]  false}", "last_in_data_collection&{2 []  false}",
		"first_in_data_collection&{2 [4]  false}", "syntax&{2 [x]  false}", "last_in_data_collection&{3 []  false}", "last<nil>",
	}
	if !slices.Equal(got, want) {
		t.Errorf("marks and progress = %q, want %q", got, want)
	}
}

func TestRefusedTables(t *testing.T) {
	for settings, change := range map[string]func(*Relation){
		"column.mask.with.1.chars=.*id":   func(*Relation) {},
		"field.name.adjustment.mode=avro": func(r *Relation) { r.Columns[1].Name, r.Columns[2].Name = "a-b", "a b" },
		"include.unknown.datatypes=false": func(r *Relation) { r.Columns[0].Type.Name = "pg_lsn" },
	} {
		r, relation := &recorder{t: t}, items()
		change(&relation)
		name, _, _ := strings.Cut(settings, "=")
		if _, err := r.options(settings).NewTable(relation, r.warn); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s gives %v, want an error that names it", settings, err)
		}
	}
}

func TestWrongOptionsNameTheirProperty(t *testing.T) {
	for _, settings := range []string{
		"table.include.list=(", "table.exclude.list=a table.include.list=b", "message.key.columns=items", "column.mask.with.n.chars=a",
		"column.mask.hash.CRC.with.salt.a=b", "column.truncate.to.1.chars=(", "unavailable.value.placeholder=hex:x",
	} {
		_, err := ReadOptions(config(settings))
		if e, ok := errors.AsType[*connect.SettingError](err); !ok || !strings.HasPrefix(settings, e.Name+"=") {
			t.Errorf("%s gives %v, want a refusal of the first", settings, err)
		}
	}
}

func TestNames(t *testing.T) {
	r := &recorder{t: t}
	got := map[string]string{
		"beat.db":  r.options("").Heartbeat(time.Now()).Topic,
		"own.db":   r.options("topic.heartbeat.prefix=own").HeartbeatTopic,
		"a.b-c___": new(Options).Topic("", "a.b-c 😀"),
		"\xac\xed\x00\x05t\x00\x08é\xed\xa0\xbd\xed\xb8\x80": string(serializeAsJava("é😀")),
	}
	for _, want := range slices.Sorted(maps.Keys(got)) {
		if got[want] != want {
			t.Errorf("got %q, want %q", got[want], want)
		}
	}
}

func FuzzChange(f *testing.F) {
	whole := logtest.Change('U', 1, logtest.Row('K', "1", logtest.Null, logtest.Null), logtest.Row('N', "2", "a", logtest.Unchanged))
	for n := range len(whole) {
		f.Add(whole[1 : n+1])
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		for _, kind := range []byte("IUD") {
			r := &recorder{t: t}
			if err := r.stream("", StreamConfig{}, items(), inTransaction(append([]byte{kind}, body...))); err != nil &&
				!errors.Is(err, errMalformed) {
				t.Errorf("%c%q gives %v, want errMalformed or records", kind, body, err)
			}
		}
	})
}
