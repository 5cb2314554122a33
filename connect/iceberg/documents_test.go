// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/connect/iceberg/internal/catalog"
	"gregor/connect/iceberg/internal/rows"
	"gregor/connect/iceberg/internal/schema"
	"gregor/connect/iceberg/internal/table"
	"gregor/internal/service/connect/tablesink"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func isCopy(f schema.Field) bool {
	return f.Name == rows.RowKeyColumn || f.Name == rows.RecordTimeColumn
}

func decimalOf(t schema.Type, v schema.Value) *big.Rat {
	return fraction(connect.DecimalFromBytes(v.Bytes(), int32(t.Scale)).String())
}

func fraction(text string) *big.Rat {
	n, _ := new(big.Rat).SetString(text)
	return n
}

func (r *rig) loadTable() *catalog.Table {
	return assert.Must(r.task.lake.catalog.Load(r.t.Context(), tableName(r.task.config, "t")))
}

// leaves has a document's values by their paths. An object has an entry too, and a null member has none.
type leaves map[string]string

func (l leaves) addText(text string) {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	var v any
	if err := decoder.Decode(&v); err != nil {
		l["invalid JSON"] = text
	}
	l.addJSON("", v)
}

func (l leaves) addJSON(path string, v any) {
	switch v := v.(type) {
	case map[string]any:
		l[path+"{}"] = "object"
		for name, member := range v {
			l.addJSON(path+strconv.Quote(name), member)
		}
	case []any:
		l.add(path, fmt.Sprint("list of ", len(v)))
		for i, element := range v {
			l.addJSON(fmt.Sprint(path, "/", i), element)
		}
	case json.Number:
		exact := fraction(string(v))
		if held := fraction(l[path]); held != nil && isRounded(held, exact) {
			l[path] = ""
		}
		l.add(path, exact.String())
	case string, bool:
		l.add(path, fmt.Sprintf("%#v", v))
	}
}

// add spoils an entry on which a column and the overflow disagree.
func (l leaves) add(path, value string) {
	if l[path] != value {
		l[path] += value
	}
}

// isRounded says by how much the overflow, which is added last, may correct a column's number.
func isRounded(held, exact *big.Rat) bool {
	a, _ := held.Float64()
	b, _ := exact.Float64()
	return a != 0 && math.Abs(a) < 1e13 && math.Abs(a-b) < 2e-9
}

func jsonOf(t schema.Type, v schema.Value) any {
	switch {
	case v.IsNull():
		return nil
	case t.Kind == schema.Struct:
		object := map[string]any{}
		for i, f := range t.Fields {
			object[f.Name] = jsonOf(f.Type, v.Items()[i])
		}
		return object
	case t.Kind == schema.List:
		list := []any{}
		for _, item := range v.Items() {
			list = append(list, jsonOf(t.Fields[0].Type, item))
		}
		return list
	case t.Kind == schema.Decimal:
		return json.Number(decimalOf(t, v).String())
	case t.Kind == schema.Double:
		return json.Number(fmt.Sprint(v.Float()))
	case t.Kind == schema.Boolean:
		return v.Bool()
	case v.Form() == schema.IntegerForm:
		return json.Number(fmt.Sprint(v.Int()))
	}
	return strings.Clone(v.Text())
}

// documents puts each row's columns and its overflow together again, and returns them by offset.
func (r *rig) documents() map[int64]leaves {
	loaded, found := r.loadTable(), map[int64]leaves{}
	assert.NoError(r.t, table.Scan(r.t.Context(), loaded, func(row []schema.Value) error {
		l, overflow := leaves{}, "{}"
		for i, f := range loaded.Metadata.Schema().Fields {
			switch {
			case f.Name == rows.KafkaColumn:
				found[row[i].Items()[1].Int()] = l
			case f.Name == rows.OverflowColumn && !row[i].IsNull():
				overflow = row[i].Text()
			case !isCopy(f):
				l.addJSON(strconv.Quote(f.Name), jsonOf(f.Type, row[i]))
			}
		}
		l.addText(overflow)
		return nil
	}))
	return found
}

var (
	awkwardNames = append(strings.Fields(`a b A userId userid a.b a.element element _kafka _KAFKA _kafka.key _kafka_overflow
		_kafka_row_key _kafka_record_time _day _pos ß İ \u0000 x,y value`), "", strings.Repeat("n", 300))
	awkwardValues = strings.Fields(`null true false "" "x" "20" "[1]" "\u0000é\"" 0 -1 20 19.99 -0.5 1.0 1e3 0.30000000000000004
		9007199254740993 -9223372036854775808 18446744073709551615 123456789012345678901234567890 1e20 1e300 1e-30 1e999 4.9e-324
		0.1234567890123456789012345 1234567890123456.78 [] {} [null] [[]] [{}]`)
)

func randomValue(random *rand.Rand, names []string, depth int) string {
	switch n := random.IntN(20); {
	case n < 4 && depth > 0:
		return randomObject(random, names, depth-1)
	case n < 7 && depth > 0:
		elements := make([]string, 1+random.IntN(2))
		for i := range elements {
			elements[i] = randomValue(random, names, depth-1)
		}
		return "[" + strings.Join(elements, ",") + "]"
	case n == 7:
		levels := random.IntN(20)
		return strings.Repeat(`{"a":[`, levels) + "1" + strings.Repeat("]}", levels)
	case n < 11:
		return fmt.Sprintf("%de%d", int64(random.Uint64())>>random.IntN(64), random.IntN(30)-22)
	}
	return awkwardValues[random.IntN(len(awkwardValues))]
}

func randomObject(random *rand.Rand, names []string, depth int) string {
	var members []string
	for _, i := range random.Perm(len(names))[:random.IntN(4)] {
		members = append(members, `"`+names[i]+`":`+randomValue(random, names, depth))
	}
	return "{" + strings.Join(members, ",") + "}"
}

func TestNoValueOfAnyDocumentIsLostOrChanged(t *testing.T) {
	random := seeds.Random(t)
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	for range 12 {
		settings := fmt.Sprint("json.max.columns=", random.IntN(2<<random.IntN(9)), pick(" mode=append", " mode=upsert"),
			pick("", " partition.by=day"), pick("", "", " json.columns=a.b:int,b:list<double>,userId:decimal(6,2)"))
		r, names := newRig(t, 1, settings), awkwardNames[:3+random.IntN(len(awkwardNames)-2)]
		r.Memory = 1 << (20 + random.IntN(6))
		assert.Must(r.start())

		// Each document has its key as a field, so both modes give the same rows.
		want, commits := map[int]int64{}, 1+random.IntN(4)
		var texts []string
		for range commits {
			for range 1 + random.IntN(4) {
				var batch []connect.Record
				for range 1 + random.IntN(30) {
					key := len(texts)
					if r.config[modeSetting] == modeUpsert {
						key = random.IntN(key + 1)
					}
					text := strings.Replace(fmt.Sprintf(`{"key":%d,%s`, key, randomObject(random, names, 3)[1:]), ",}", "}", 1)
					record := r.records(0, fmt.Sprint(key, "=", text))[0]
					record.Receipt, want[key] = &kgo.Record{Value: []byte(text)}, record.Offset
					batch, texts = append(batch, record), append(texts, text)
				}
				assert.NoError(t, r.task.Write(t.Context(), batch))
			}
			assert.NoError(t, r.commit(0))
			if random.IntN(2) == 0 {
				assert.Must(r.start())
			}
		}

		got := r.documents()
		assert.Equal(t, settings+": rows", len(got), len(want))
		for _, offset := range want {
			sent := leaves{}
			sent.addText(texts[offset])
			assert.Equal(t, settings+": "+texts[offset], got[offset], sent)
		}
		if schemas := len(r.loadTable().Metadata.Schemas); schemas > commits+1 {
			t.Errorf("%s: %d commits have made %d schemas", settings, commits, schemas)
		}
	}
}

func TestWhereTheValuesOfDocumentsGo(t *testing.T) {
	const byTime = "partition.by=hour partition.field=t "
	for _, c := range []struct{ settings, commits, rows, counts string }{
		{"", `={"v":20} | ={"v":19.99}`, "1999/100 20", ""},
		{"", `={"v":0.30000000000000004}`, `3/10:{"v":0.30000000000000004}`, `1 of "v (rounded)" in t`},
		{"", `={"v":2} | ={"v":0.1234567891}`, `123456789/1000000000:{"v":0.1234567891} 2`, `1 of "v (rounded)" in t`},
		{"", `={"l":[{"a":1}]} | ={"l":[{"a":"x"},{"a":"y","b":[]}]}`, ` {"l":[{"a":"x"},{"a":"y","b":[]}]}`, `1 of "l.a" in t`},
		{byTime, `={"t":20240131} ={"t":2024}`, `{"t":20240131} {"t":2024}`, `2 of "t" in t`},
		{byTime + "json.timestamp.unit=seconds", `={"t":2024}`, "2024000000", ""},
		{"", `={"n":1,"v":[]} | ={"n":2,"v":[1]} ={"n":3,"v":[]}`, `1:{"v":[]} 2 3`, ""},
		{"", `={"n":1} ={"n":2,"v":[]} ={"n":3,"v":[1]}`, "1 2 3", ""},
		{"", `={"v":"SW1"} | ={"v":4711} | ={"v":[1]}`, `SW1 {"v":4711} {"v":[1]}`, `2 of "v" in t`},
		{"", `={"v":"n/a"} ={"v":1} ={"v":2}`, `1 2 {"v":"n/a"}`, `1 of "v" in t`},
		{"", `={"userId":1} ={"userid":2} ={"userid":3}`, `2 3 {"userId":1}`, `1 of "userId" in t`},
		{"", `={"u":{"a":1,"b":1}} | ={"u":{"a":2,"b":"x"}}`, ` {"u":{"b":"x"}}`, `1 of "u.b" in t`},
		{"", `="__debezium_unavailable_value" | =1e19999`, `__debezium_unavailable_value {"value":1e19999}`, `1 of "value" in t`},
		{"json.max.columns=1", `={"a":1,"b":2} ={"b":3}`, `2:{"a":1} 3`, `1 of "a" in t`},
		{"json.columns=n:int,j:json", `={"n":1,"j":"x"} | ={"n":1.5,"j":[1]}`, `1:"x" [1]:{"n":1.5}`, `1 of "n" in t`},
		{"json.columns=m:map<string,long>", `={"m":{"a":1}} ={"m":{"b":"x"}}`, ` {"m":{"b":"x"}}`, `1 of "m" in t`},
		{"json.columns=born:timestamptz", `={"born":1700000000}`, `{"born":1700000000}`, `1 of "born" in t`},
		{byTime, `={"t":1700000000} ={"t":1700000001000} ={"t":1700000002.5}`, "1700000000000000 1700000001000000 1700000002500000", ""},
		{byTime + "table.layout=1", `={"t":1700000000} ={"t":1700000001000}`, "1700000000000000 1700000001000000", ""},
		{byTime + "json.timestamp.unit=milliseconds", `={"t":-1700}`, "-1700000", ""},
		{byTime + "json.timestamp.unit=microseconds", `={"t":1700000000000001}`, "1700000000000001", ""},
		{byTime, `={"n":1} | ={"t":"now"} ={"t":1700000000000001}`, `1 {"t":"now"} {"t":1700000000000001}`, `2 of "t" in t`},
		{byTime, `={"t":"1970-01-01T00:00:01.0000005Z"}`, `1000000:{"t":"1970-01-01T00:00:01.0000005Z"}`, `1 of "t (rounded)" in t`},
	} {
		r := newRig(t, 1, c.settings)
		for lines := range strings.SplitSeq(c.commits, "|") {
			assert.Must(r.start())
			assert.NoError(t, r.commit(0, strings.Fields(lines)...))
		}
		assert.Equal(t, c.commits+": rows", r.rows(), c.rows)
		assert.Equal(t, c.commits+": counts", r.overflow.Summary(), c.counts)
	}
}

func TestDocumentsStillNeedKeysAndWholeValues(t *testing.T) {
	for line, want := range map[string]string{`={"v":1}`: "has no key", `1={"v":["__debezium_unavailable_value"]}`: "REPLICA IDENTITY"} {
		r := newRig(t, 1, "mode=upsert")
		assert.Must(r.start())
		assert.Result(t, line, "", r.commit(0, line), "error: "+want)
	}
}

func TestTheAdviceForATableOfTheFirstLayoutWorks(t *testing.T) {
	r := newRig(t, 1, "table.layout=1")
	assert.Must(r.start())
	assert.NoError(t, r.commit(0, `={"price":20}`))

	delete(r.config, layoutSetting)
	for _, line := range []string{`={"price":19.99}`, `={"Price":1}`} {
		assert.Must(r.start())
		assert.Result(t, line, "", r.commit(0, line), "error: set json.overflow=all")
	}

	r.config[rows.OverflowSetting] = "all"
	assert.Must(r.start())
	assert.NoError(t, r.commit(0, `={"price":19.99}`, `={"Price":1}`, `={"price":5}`))
	assert.Equal(t, "rows", r.rows(), `20 5 {"Price":1} {"price":19.99}`)
	assert.Equal(t, "the property that release 0.5 compares", r.loadTable().Metadata.Properties["gregor.key"], "[]")
}

func TestNewTablesUseTopLevelColumns(t *testing.T) {
	r := newRig(t, 1, "mode=upsert partition.by=day")
	assert.Must(r.start())
	assert.NoError(t, r.commit(0, `1={"v":"a"}`))

	// The table decides from now on.
	r.config[periodSetting], r.config[layoutSetting] = "none", "1"
	assert.Must(r.start())
	assert.NoError(t, r.commit(0, `2={"v":"b"}`))

	m := r.loadTable().Metadata
	columns := m.Schema().Fields
	assert.Equal(t, "identifier", schema.PathOf(columns, m.Schema().IdentifierIDs[0]).String(), rows.RowKeyColumn)
	assert.Equal(t, "source of partitions", schema.PathOf(columns, m.Specs[0].Fields[0].SourceID).String(), rows.RecordTimeColumn)
	assert.Equal(t, "release 0.5 would write the table", m.Properties["gregor.key"] == `[["_kafka","key"]]`, false)
	assert.NoError(t, table.Scan(t.Context(), r.loadTable(), func(row []schema.Value) error {
		cells := jsonOf(schema.StructOf(columns...), schema.NestedValue(row)).(map[string]any)
		kafka := cells[rows.KafkaColumn].(map[string]any)
		assert.Equal(t, "copies", []any{cells[rows.RowKeyColumn], cells[rows.RecordTimeColumn]}, []any{kafka["key"], kafka["timestamp"]})
		return nil
	}))
}

func TestSchemasAndFilesFollowTheCommits(t *testing.T) {
	const days, records = 70, 280
	for _, layout := range []string{"1", "2"} {
		r := newRig(t, 1, "partition.by=day table.layout="+layout)
		assert.Must(r.start())
		for i := range records {
			batch := r.records(0, fmt.Sprintf(`={"f%d":1}`, i/10))
			batch[0].Time = time.Unix(int64(i%days)*86400, 0)
			assert.NoError(t, r.task.Write(t.Context(), batch))
		}
		assert.NoError(t, r.commit(0))

		assert.Equal(t, "schemas in layout "+layout, len(r.loadTable().Metadata.Schemas), 2)
		assert.Equal(t, "files in layout "+layout, r.task.topics["t"].table.Stats().DataFiles, days)
		assert.Equal(t, "rows in layout "+layout, r.rows()+" ", strings.Repeat("1 ", records))
	}
}

func TestTwoTasksInferDifferentTypes(t *testing.T) {
	first, second := newRig(t, 2, ""), newRig(t, 2, "")
	second.config = first.config
	assert.Must(first.start())
	assert.Must(second.start())
	assert.NoError(t, first.commit(0, `={"a":1}`))

	// The second task loses both the race for the table and that for the column b.
	lost := second.records(1, `={"a":"x"}`, `={"b":"y"}`)
	assert.NoError(t, second.task.Write(t.Context(), lost))
	assert.NoError(t, first.commit(0, `={"b":2}`))
	if err := second.commit(1); !errors.Is(err, tablesink.ErrReadAgain) {
		t.Fatalf("the second commit = %v, want %v", err, tablesink.ErrReadAgain)
	}

	second.setLog(0, 0, 2)
	assert.Must(second.start())
	assert.NoError(t, second.task.Write(t.Context(), lost))
	assert.NoError(t, second.commit(1))
	assert.Equal(t, "rows", second.rows(), `1 2 {"a":"x"} {"b":"y"}`)
	assert.Equal(t, "counts", second.overflow.Summary(), `1 of "a" in t, 1 of "b" in t`)
}

func TestTheConverterNeitherRefusesNorRoundsANumber(t *testing.T) {
	c := newCluster(t)
	c.Produce("t", `{"n":1}`, `{"n":1e999999}`, `{"n":1.00000000000000000001}`)
	c.Start(c.config("name=sink topics=t" + plainJSON))
	c.awaitRows("t", `1 1:{"n":1.00000000000000000001} {"n":1e999999}`)
}

func TestRowsWithoutTheFieldForPartitionsAreCounted(t *testing.T) {
	r := newRig(t, 1, "partition.by=day partition.field=t")
	assert.Must(r.start())
	assert.NoError(t, r.commit(0, `={"t":1700000000}`, `={"time":1700000000}`, `={"event":{"t":1700000000}}`))
	assert.Equal(t, "rows without a time", r.Counter("rows_without_time"), 2)
}

func TestPlainJSONMayHaveKeysOfAnyForm(t *testing.T) {
	r := newRig(t, 1, "mode=upsert")
	assert.Must(r.start())
	assert.NoError(t, r.commit(0, `1={"v":"a"}`, `{"id":1}={"v":"b"}`, `{"n":2}={"v":"c"}`))
	assert.Must(r.start())
	assert.NoError(t, r.commit(0, `{"id":1}={"v":"d"}`, `{"n":2}=`))
	assert.Equal(t, "rows", r.rows(), "1:d a:1")
}

func TestAnotherKeyConverterDoesNotRepeatRows(t *testing.T) {
	r := newRig(t, 1, "mode=upsert")
	assert.Must(r.start())
	asText := r.records(0, `={"v":"a"}`)
	asText[0].Key = connect.Data{Schema: &connect.Schema{Kind: connect.KindString}, Value: `{"id":1}`}
	assert.NoError(t, r.task.Write(t.Context(), asText))
	if err := r.commit(0, `{"id":1}={"v":"b"}`); !strings.Contains(fmt.Sprint(err), "the key has the fields") {
		t.Errorf("the same key as an object gives %v, want a refusal", err)
	}
}

func TestATombstoneBeginsAPartitionedTable(t *testing.T) {
	date := &connect.Schema{Kind: connect.KindInt32, Name: "io.debezium.time.Date"}
	typed := &connect.Schema{Kind: connect.KindStruct, Fields: []connect.Field{{Name: "at", Schema: date}}}
	for name, c := range map[string]struct {
		settings   string
		value      connect.Data
		firstBatch int
		want       schema.Kind
	}{
		"alone":           {"", parsed(`{"at":1700000000}`), 1, schema.TimestampTZ},
		"in layout 1":     {"table.layout=1", parsed(`{"at":1700000000}`), 1, schema.TimestampTZ},
		"declared":        {"json.columns=at:date", parsed(`{"at":"2024-01-31"}`), 1, schema.Date},
		"before a schema": {"", connect.Data{Schema: typed, Value: connect.Struct{Schema: typed, Values: []any{int32(9)}}}, 2, schema.Date},
	} {
		r := newRig(t, 1, "partition.by=day partition.field=at "+c.settings)
		assert.Must(r.start())
		records := r.records(0, `1=`, `2=`, `3=`)
		records[1].Value = c.value
		assert.NoError(t, r.task.Write(t.Context(), records[:c.firstBatch]))
		assert.NoError(t, r.task.Write(t.Context(), records[c.firstBatch:]))
		assert.NoError(t, r.commit(0))

		hasTime := map[bool]int{}
		assert.NoError(t, table.Scan(t.Context(), r.loadTable(), func(row []schema.Value) error {
			hasTime[!row[0].IsNull()]++
			return nil
		}))
		assert.Equal(t, name+": rows with a time", hasTime, map[bool]int{true: 1, false: 2})
		assert.Equal(t, name+": type", r.loadTable().Metadata.Schema().Fields[0].Type.Kind, c.want)
	}
}
