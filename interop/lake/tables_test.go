//go:build interop

// SPDX-License-Identifier: Apache-2.0

package lake

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/interop/fixture"
)

// rowsOf reads rows whose values are separated by bars.
func rowsOf(lines ...string) (rows []row) {
	for _, line := range lines {
		var r row
		for text := range strings.SplitSeq(line, "|") {
			r = append(r, &text)
			if text == "null" {
				r[len(r)-1] = nil
			}
		}
		rows = append(rows, r)
	}
	return rows
}

// newTopic returns a function that writes records of the form KEY=VALUE to a new topic. An empty value is a tombstone.
func newTopic(t *testing.T, broker *fixture.Server, topic string) (produce func(records ...string)) {
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.Addr), kgo.DefaultProduceTopic(topic))
	fixture.Check(t, err)
	t.Cleanup(client.Close)
	_, err = kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, nil, topic)
	fixture.Check(t, err)

	return func(records ...string) {
		var batch []*kgo.Record
		for _, text := range records {
			key, value, _ := strings.Cut(text, "=")
			r := kgo.KeyStringRecord(key, value)
			if value == "" {
				r.Value = nil
			}
			batch = append(batch, r)
		}
		fixture.Check(t, client.ProduceSync(t.Context(), batch...).FirstErr())
	}
}

var plainJSON = settings{"key.converter": "StringConverter", "value.converter.schemas.enable": "false"}

// TestNestedAndWidenedColumns reads files that were written before and after each change of the schema.
func TestNestedAndWidenedColumns(t *testing.T) {
	t.Parallel()
	broker, p := startBroker(t), inDirectory(t)
	w, produce, lake := startWorker(t, broker, "lake"), newTopic(t, broker, "orders"), p.table("orders")
	w.apply(t, "orders", sinkOf("orders", "orders", p).with(settings{"key.converter": "StringConverter", "time.type": "time"}))

	record := func(key, integer, float string, precision int, moreFields, payload string) string {
		return fmt.Sprintf(`%s={"schema":{"type":"struct","fields":[
			{"field":"n","type":%q}, {"field":"x","type":%q},
			{"field":"price","type":"bytes","name":"org.apache.kafka.connect.data.Decimal",
				"parameters":{"scale":"2","connect.decimal.precision":"%d"}},
			{"field":"tags","type":"map","keys":{"type":"string"},"values":{"type":"array","items":{"type":"int32","optional":true}}},
			{"field":"lines","type":"array","items":{"type":"struct","fields":[{"field":"count","type":%[2]q}%[5]s]}}
			]},"payload":%s}`, key, integer, float, precision, moreFields, payload)
	}
	produce(record("a", "int32", "float", 4, "", `{"n":-1,"x":1.5,"price":-12.34,"tags":{"t":[1,null]},"lines":[{"count":1},{"count":2}]}`),
		record("b", "int32", "float", 4, "", `{"n":2,"x":2,"price":0.01,"tags":{},"lines":[]}`))
	w.awaitRows(t, lake, []column{{"n", "int"}, {"price", "decimal(4,2)"}}, rowsOf("-1|-12.34", "2|0.01"), "orders")

	produce(record("c", "int64", "double", 30, `,{"field":"note","type":"string"}`,
		`{"n":5000000000,"x":0.1,"price":"/wAAAAAAAAAA","tags":{"u":[]},"lines":[{"count":6000000000,"note":"new"}]}`))
	columns := []column{
		{"key", "string"}, {"n", "long"}, {"x", "double"}, {"price", "decimal(30,2)"}, {"tags", "nested"}, {"lines", "nested"},
	}
	want := rowsOf("a|-1|3ff8000000000000|-12.34|[[t,[1,null]]]|[[1,null],[2,null]]", "b|2|4000000000000000|0.01|[]|[]",
		"c|5000000000|3fb999999999999a|-184467440737095516.16|[[u,[]]]|[[6000000000,new]]")
	w.awaitRows(t, lake, columns, want, "orders")

	for _, reader := range withFlink {
		lake.wantRows(t, reader, columns, "", want)
		lake.wantRows(t, reader, columns, "n < 0", want[:1])
		lake.wantRows(t, reader, columns, "n > 3000000000", want[2:])
		lake.wantRows(t, reader, columns[:1], "price < 0.00", rowsOf("a", "c"))
	}
}

// TestChangesBySpark gives the sink tables that another writer has made or changed. It must follow, or stop and leave them alone.
func TestChangesBySpark(t *testing.T) {
	t.Parallel()
	broker, p := startBroker(t), inForeignCatalog(t, &faults{})
	w := startWorker(t, broker, "lake")
	columns := []column{{"key", "string"}, {"n", "long"}}
	const alter = "ALTER TABLE $CATALOG.$NAME "

	for name, c := range map[string]struct {
		statements []string
		// refusal is a part of the task's failure, if it must fail.
		refusal string
		want    []row
	}{
		"deleted_rows": {statements: []string{"DELETE FROM $CATALOG.$NAME WHERE n = 1 OR n = 3"}, want: rowsOf("b|20", "d|4")},
		"branch_and_tag": {
			statements: []string{alter + "CREATE TAG kept", alter + "CREATE BRANCH side", "DELETE FROM $CATALOG.$NAME.branch_side"},
			want:       rowsOf("a|1", "b|20", "d|4"),
		},
		"added_column": {statements: []string{alter + "ADD COLUMN more string FIRST"}, want: rowsOf("a|1", "b|20", "d|4")},
		"rolled_back": {
			statements: []string{"CALL $CATALOG.system.rollback_to_snapshot('$NAME', $FIRST)"},
			refusal:    "rolled back", want: rowsOf("a|1"),
		},
		"version_3": {
			statements: []string{alter + "SET TBLPROPERTIES ('format-version' = '3')"},
			refusal:    "format version", want: rowsOf("a|1", "b|2", "c|3"),
		},
		"buckets": {
			statements: []string{alter + "ADD PARTITION FIELD bucket(4, n)"},
			refusal:    "bucket", want: rowsOf("a|1", "b|2", "c|3"),
		},
	} {
		t.Run(name, func(t *testing.T) {
			produce, lake := newTopic(t, broker, name), p.table(name)
			w.apply(t, name, sinkOf(name, name, p).with(plainJSON, settings{"json.columns": "n:long"}))
			produce(`a={"n":1}`)
			w.awaitRows(t, lake, columns, rowsOf("a|1"), name)
			first, err := lake.runInSpark("SELECT snapshot_id FROM $CATALOG.$NAME.refs")
			fixture.Check(t, err)
			produce(`b={"n":2}`, `c={"n":3}`)
			w.awaitRows(t, lake, columns, rowsOf("a|1", "b|2", "c|3"), name)

			for _, statement := range c.statements {
				_, err := lake.runInSpark(strings.ReplaceAll(statement, "$FIRST", *first[0][0]))
				fixture.Check(t, err)
			}
			produce(`b={"n":20}`, `c=`, `d={"n":4}`)
			if c.refusal == "" {
				w.awaitRows(t, lake, columns, c.want, name)
			} else {
				w.wantFailure(t, c.refusal, name)
			}
			lake.wantRows(t, spark, columns, "", c.want)
		})
	}

	t.Run("wrong secret", func(t *testing.T) {
		newTopic(t, broker, "refused")(`a={"n":1}`)
		w.apply(t, "refused", sinkOf("refused", "refused", p).with(plainJSON, settings{"catalog.oauth2.client.secret": "mistaken"}))
		w.wantFailure(t, "check the credentials", "refused")
	})
}
