//go:build interop

// SPDX-License-Identifier: Apache-2.0

package lake

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"

	"gregor/interop/fixture"
)

// TestOrdinaryJSON has every engine read a partitioned table with upserts, awkward names and values that fit no column.
func TestOrdinaryJSON(t *testing.T) {
	t.Parallel()
	broker, p := startBroker(t), inDirectory(t)
	w, produce := startWorker(t, broker, "lake"), newTopic(t, broker, "buys")
	lake := p.servedBy(w).table("buys")
	w.apply(t, "buys", sinkOf("buys", "buys", p).with(plainJSON, settings{"partition.by": "day"}))

	columns := []column{{"key", "string"}, {"price", "decimal(38,9)"}, {"_kafka_overflow", "string"}, {"tags", "nested"}}
	produce(`a={"price":20,"tags":[],"userId":1}`, `b={"price":1}`, `gone={"price":2}`)
	w.awaitRows(t, lake, columns[:1], rowsOf("a", "b", "gone"), "buys")

	produce(`gone=`, `b={"price":19.99,"tags":["x"],"userid":2}`, `a={"price":20,"tags":[]}`,
		`c={"price":"free","tags":["y"],"":1,"_pos":1,"a b":1,"a-b":1,"1":1,"é":1,"x,y":1,"q\"'":1,"http.status":200}`)
	want := rowsOf("a|20.000000000|null|[]", `b|19.990000000|{"userid":2}|[x]`, `c|null|{"":1,"_pos":1,"price":"free"}|[y]`)
	w.awaitRows(t, lake, columns, want, "buys")

	for _, reader := range withFlink {
		lake.wantRows(t, reader, columns, "", want)
		lake.wantRows(t, reader, columns, "_kafka_record_time IS NOT NULL AND _kafka_overflow IS NOT NULL", want[1:])
	}

	// The type must leave room for a product, since ClickHouse does not notice an overflow.
	for _, reader := range []string{clickHouse, duckDB} {
		lake.wantRows(t, reader, columns, "price * price = 400", want[:1])
	}
}

// TestWidenedColumnsWithDictionaries has enough repeated values for dictionaries, which readers decode by separate code.
func TestWidenedColumnsWithDictionaries(t *testing.T) {
	t.Parallel()
	broker, p := startBroker(t), inDirectory(t)
	w, produce, lake := startWorker(t, broker, "lake"), newTopic(t, broker, "items"), p.table("items")

	record := func(id int, integer, float string, precision int) string {
		return fmt.Sprintf(`%d={"schema":{"type":"struct","fields":[{"field":"n","type":%q},{"field":"x","type":%q},
			{"field":"s","type":"string"},{"field":"price","type":"bytes","name":"org.apache.kafka.connect.data.Decimal",
			"parameters":{"scale":"2","connect.decimal.precision":"%d"}}]},"payload":{"n":%d,"x":1.5,"s":"s%[5]d","price":-%[5]d.25}}`,
			id, integer, float, precision, id/100)
	}
	var narrow, wide []string
	var want []row
	for id := range 400 {
		narrow, wide = append(narrow, record(id, "int32", "float", 4)), append(wide, record(id, "int64", "double", 30))
		want = append(want, rowsOf(fmt.Sprintf("%d|%d|3ff8000000000000|s%[2]d|-%[2]d.25", id, id/100))...)
	}

	produce(narrow...)
	w.apply(t, "items", sinkOf("items", "items", p).with(settings{"key.converter": "StringConverter", "upkeep": "false"}))
	columns := []column{{"key", "string"}, {"n", "int"}, {"x", "float"}, {"s", "string"}, {"price", "decimal(4,2)"}}
	w.awaitRows(t, lake, columns, want, "items")
	produce(append(wide[250:], "0=")...)
	columns = []column{{"key", "string"}, {"n", "long"}, {"x", "double"}, {"s", "string"}, {"price", "decimal(30,2)"}}
	w.awaitRows(t, lake, columns, want[1:], "items")

	for _, reader := range withFlink {
		lake.wantRows(t, reader, columns, "", want[1:])
		lake.wantRows(t, reader, columns, "n = 2 AND s = 's2' AND price < 0.00", want[200:300])
	}
}

func TestClicksAreAsSmallAsPyArrowWritesThem(t *testing.T) {
	t.Parallel()
	broker, p := startBroker(t), inDirectory(t)
	w, lake, random := startWorker(t, broker, "lake"), p.table("clicks"), rand.New(rand.NewPCG(1, 1))

	visitors := make([]string, 2000)
	for i := range visitors {
		visitors[i] = fmt.Sprintf("%016x%016x", random.Uint64(), random.Uint64())
	}
	var clicks, offsets []string
	for i := range 40_000 {
		clicks = append(clicks, fmt.Sprintf(`={"visitor":%q,"agent":"Mozilla/5.0 (X11; Linux) Browser/%d.0","path":"/products/%d","ms":%d}`,
			visitors[random.IntN(len(visitors))], random.IntN(200), random.IntN(500), random.IntN(900)))
		offsets = append(offsets, strconv.Itoa(i))
	}
	newTopic(t, broker, "clicks")(clicks...)
	w.apply(t, "clicks", sinkOf("clicks", "clicks", p).with(plainJSON, settings{"mode": "append", "commit.interval.ms": "5000"}))
	w.awaitRows(t, lake, []column{{"_kafka.offset", "long"}}, rowsOf(offsets...), "clicks")

	sizes, err := pythonProgram.ask(query{Reader: "sizes", Table: lake})
	fixture.Check(t, err)
	var ours, theirs float64
	_, err = fmt.Sscan(*sizes[0][0]+" "+*sizes[0][1], &ours, &theirs)
	fixture.Check(t, err)
	t.Logf("the files have %.0f bytes, %.2f times PyArrow's", ours, ours/theirs)
	if ours > 1.1*theirs {
		t.Errorf("the files have %.0f bytes, want at most 1.1 times PyArrow's %.0f", ours, theirs)
	}
}
