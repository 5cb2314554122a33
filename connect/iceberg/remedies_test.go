// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// typed returns a struct in JsonConverter's form with a schema.
func typed(payload string, fields ...string) string {
	return `{"schema":{"type":"struct","fields":[` + strings.Join(fields, ",") + `]},"payload":` + payload + `}`
}

func field(name, kind string) string {
	return `{"field":"` + name + `","optional":true,"type":"` + kind + `"}`
}

func structField(name string, fields ...string) string {
	return `{"field":"` + name + `","optional":true,"type":"struct","fields":[` + strings.Join(fields, ",") + `]}`
}

func priceField(scale int) string {
	return fmt.Sprintf(`{"field":"p","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"%d"}}`, scale)
}

// remedy is one way out of an error. TRANSFORM in its settings stands for the transform that the error names.
type remedy struct {
	// records have the form KEY=VALUE, and one of them stops the sink.
	records []string
	config  string
	// earlier has the settings with which a sink has written the first record, if it is not empty.
	earlier string
	// advice is a part of the error, and settings are what a reader makes of it.
	advice, settings string
	// trimmed is the number of records that are deleted from the topic before the remedy.
	trimmed int64
	// table is empty unless the remedy fills a new table.
	table, rows string
}

func remedies() map[string]remedy {
	const (
		transform    = "transforms=x transforms.x.type=TRANSFORM transforms.x."
		replaceValue = "transforms=x transforms.x.type=ReplaceField$Value transforms.x."
		plain        = "value.converter.schemas.enable=false table.layout=1 "
		upserts      = "mode=upsert key.converter=JsonConverter "
		nullKeys     = `{"field":"m","type":"map","keys":{"type":"int32","optional":true},"values":{"type":"int32"}}`
		defaulted    = `{"field":"d","type":"int32","optional":true,"default":5}`
	)
	id, number, text := field("id", "int32"), field("n", "int32"), field("n", "string")
	var many []string
	for i := range 4000 {
		many = append(many, field(fmt.Sprint("f", i), "int32"))
	}

	plainTypes := []string{`={"n":1}`, `={"n":"two"}`}
	types := []string{"=" + typed(`{"n":1}`, number), "=" + typed(`{"n":"2"}`, text)}
	scales := []string{"=" + typed(`{"p":"DA=="}`, priceField(1)), "=" + typed(`{"p":"ew=="}`, priceField(2))}
	keys := []string{
		typed(`{"id":1}`, id) + "=" + typed(`{"n":"a"}`, text), typed(`{"nr":1}`, field("nr", "int32")) + "=" + typed(`{"n":"b"}`, text),
	}
	clock := `{"field":"t","type":"int64","name":"io.debezium.time.MicroTime"}`
	times := []string{"=" + typed(`{"t":1}`, clock), "=" + typed(`{"t":86400000000}`, clock)}
	event := func(op, n string) string {
		return typed(`{"id":1}`, id) + "=" + typed(`{"op":"`+op+`","after":{"n":"`+n+`"}}`,
			field("op", "string"), structField("source", id), structField("after", text))
	}
	return map[string]remedy{
		"the end of a day": {records: times,
			advice: "(table.name.format) with time.type=long", settings: "table.name.format=long time.type=long",
			table: "long", rows: "1 86400000000"},
		"a time in microseconds": {records: []string{`={"t":1700000000000001}`}, config: plain + "partition.by=day partition.field=t",
			advice: "set json.timestamp.unit", settings: "json.timestamp.unit=microseconds", rows: "1700000000000001"},
		"the placeholder": {records: []string{event("c", "a"), event("u", "__debezium_unavailable_value"), event("u", "b")}, config: upserts,
			advice: "skip this record (errors.tolerance=all) and update the row again", settings: "errors.tolerance=all", rows: "b:1"},
		"an unknown operation": {records: []string{event("c", "a"), event("x", "x"), event("u", "b")}, config: upserts,
			advice: "skip such events with errors.tolerance=all", settings: "errors.tolerance=all", rows: "b:1"},
		"another key converter": {records: []string{keys[0], typed(`{"id":1}`, id) + "=" + typed(`{"n":"b"}`, text)},
			config: "mode=upsert key.converter=StringConverter", earlier: upserts,
			advice: "or with key.converter", settings: "key.converter=JsonConverter", rows: "b:1"},
		"another type": {records: plainTypes, config: plain,
			advice: "rename the top-level field", settings: transform + "renames=n:m", rows: "1 two"},
		"another type, with overflow": {records: plainTypes, config: plain,
			advice: "set json.overflow=all", settings: "json.overflow=all", rows: `1 {"n":"two"}`},
		"another type in a nested field": {records: []string{`={"id":1,"o":{"n":1}}`, `={"id":2,"o":{"n":"two"}}`}, config: plain,
			advice: "rename the top-level field", settings: transform + "renames=o:p", rows: "1 2"},
		"another type in the schema": {records: types,
			advice: "rename it", settings: replaceValue + "renames=n:m", rows: "1 2"},
		"another type in a new table": {records: types, trimmed: 1,
			advice: "from a topic without the earlier type", settings: "table.name.format=later", table: "later", rows: "2"},
		"another type in the schema, converted": {records: types,
			advice: "convert the field", settings: "transforms=x transforms.x.type=Cast$Value transforms.x.spec=n:int32", rows: "1 2"},
		"another scale": {records: scales,
			advice: "rename the top-level field", settings: transform + "renames=p:q", rows: "123/100 6/5"},
		"another scale, as text": {records: scales,
			advice: "(table.name.format) with decimal.type=string", settings: "table.name.format=u decimal.type=string",
			table: "u", rows: "1.2 1.23"},
		"too many fields": {records: []string{"=" + typed(`{"id":1}`, id, structField("wide", many...))},
			advice: "drop top-level fields", settings: transform + "exclude=wide", rows: "1"},
		"a null key in a map": {records: []string{"=" + typed(`{"id":1,"d":null,"m":[[null,1]]}`, id, defaulted, nullKeys)},
			advice: "drop the top-level field", settings: transform + "exclude=m", rows: "1"},
		"the field _kafka": {records: []string{"=" + typed(`{"_kafka":1}`, field("_kafka", "int32"))},
			advice: "rename it", settings: transform + "renames=_kafka:k", rows: "1"},
		"the field _kafka in a key": {config: upserts,
			records: []string{typed(`{"_kafka":1}`, field("_kafka", "int32")) + "=" + typed(`{"n":"a"}`, text)},
			advice:  "rename it", settings: transform + "renames=_kafka:k", rows: "a:1"},
		"names that differ in case": {records: []string{"=" + typed(`{"id":1,"ID":2}`, id, field("ID", "int32"))},
			advice: "rename the field", settings: replaceValue + "renames=ID:nr", rows: "1:2"},
		"a renamed key": {records: keys, config: upserts,
			advice: "restore the key", settings: transform + "renames=nr:id", rows: "b:1"},
		"no key": {records: []string{"=" + typed(`{"id":1}`, id)}, config: upserts,
			advice: "make one with", settings: transform + "fields=id", rows: "1"},
		"no key, appended": {records: []string{"=" + typed(`{"id":1}`, id)}, config: upserts,
			advice: "use mode=append", settings: "mode=append", rows: "1"},
		"no change event": {records: []string{"=" + typed(`{"id":1}`, id)}, config: "envelope=debezium",
			advice: "set envelope=auto", settings: "envelope=auto", rows: "1"},
		"an update that is appended": {config: "envelope=debezium",
			records: []string{"=" + typed(`{"op":"u"}`, field("op", "string"), structField("source", id), structField("after", id))},
			advice:  "envelope=none", settings: "envelope=none", rows: "u"},
	}
}

func TestTheRemediesThatErrorsAdviseWork(t *testing.T) {
	c := newCluster(t)
	producer, namedTransform := c.client(), regexp.MustCompile(`the transform ([\w$]+)`)
	for name, r := range remedies() {
		t.Run(name, func(t *testing.T) {
			topic := strings.NewReplacer(" ", "_", ",", "").Replace(name)
			c.broker.Topic(topic, 1)
			config := c.config("name=" + topic + " topics=" + topic + " value.converter=JsonConverter " + r.config)
			with := func(settings string) connect.Config {
				changed := maps.Clone(config)
				maps.Copy(changed, configOf(settings))
				return changed
			}

			for i, record := range r.records {
				key, value, _ := strings.Cut(record, "=")
				produced := &kgo.Record{Topic: topic, Value: []byte(value)}
				if key != "" {
					produced.Key = []byte(key)
				}
				assert.NoError(t, producer.ProduceSync(t.Context(), produced).FirstErr())

				if i == 0 && r.earlier != "" {
					earlier := c.Start(with(r.earlier))
					await.True(t, "the first row", func() bool { return rowsOf(t, c.warehouse, topic) != "" })
					earlier.Stop()
				}
			}

			failed := c.Start(config)
			await.True(t, "a failure", func() bool { return failed.Err() != nil })
			failure := failed.Err().Error()
			failed.Stop()
			if !strings.Contains(failure, r.advice) {
				t.Fatalf("got the error %q, want the advice %q", failure, r.advice)
			}

			if r.trimmed > 0 {
				c.trim(topic, r.trimmed)
			}
			if named := namedTransform.FindStringSubmatch(failure); named != nil {
				r.settings = strings.Replace(r.settings, "TRANSFORM", named[1], 1)
			}
			remedied := c.Start(with(r.settings))
			defer remedied.Stop()
			await.Until(t, "the rows "+r.rows, func() (bool, string) {
				assert.NoError(t, remedied.Err())
				rows := rowsOf(t, c.warehouse, cmp.Or(r.table, topic))
				return rows == r.rows, rows
			})
		})
	}
}
