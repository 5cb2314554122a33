// SPDX-License-Identifier: Apache-2.0

//go:build interop

package connectors

import (
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/connect"
	"gregor/connect/objects"
	"gregor/interop/fixture"
)

// fileQuery is a query of one column from the table t, which is a directory.
type fileQuery struct{ format, dir, sql, want string }

func python(t *testing.T, arguments ...string) string {
	t.Helper()
	return fixture.Tool(t, "", fixture.Cache("objects-python", "bin", "python"), arguments...).Good(t).Out
}

// trickyRows returns the rows that objects/released.parquet has too. Release 4b3a7a47 wrote that file.
func trickyRows() (rows []any) {
	text := &connect.Schema{Kind: connect.KindString}
	s := &connect.Schema{Kind: connect.KindStruct, Name: "Row", Fields: []connect.Field{
		{Name: "id", Schema: text}, {Name: "ID", Schema: text}, {Name: "amount", Schema: connect.DecimalSchema(2)},
		{Name: "opens", Schema: connect.TimeSchema()}, {Name: "ratio", Schema: &connect.Schema{Kind: connect.KindFloat64}},
	}}
	for i, amount := range []string{"10.00", "-5.00", "250.00"} {
		d, _ := connect.ParseDecimal(amount)
		values := []any{"abc"[i : i+1], "XYZ"[i : i+1], d, time.UnixMilli(int64(i) * 1000).UTC(), []float64{1, math.NaN(), 2}[i]}
		rows = append(rows, connect.Struct{Schema: s, Values: values})
	}
	return rows
}

// decimalRows have a decimal that declares no precision.
func decimalRows(amounts ...string) (rows []any) {
	s := &connect.Schema{Kind: connect.KindStruct, Name: "Row", Fields: []connect.Field{{Name: "amount", Schema: connect.DecimalSchema(2)}}}
	for _, amount := range amounts {
		d, _ := connect.ParseDecimal(amount)
		rows = append(rows, connect.Struct{Schema: s, Values: []any{d}})
	}
	return rows
}

func trickyQueries(dir string) []fileQuery {
	return []fileQuery{
		{"parquet", dir, "select distinct id from t where amount > 0 order by 1", "a,c"},
		{"parquet", dir, "select distinct ID_2 from t where amount < 0", "Y"},
		{"parquet", dir, "select distinct id from t where opens = 2000", "c"},
		{"parquet", dir, "select distinct id from t where ratio > 5", "b"},
	}
}

// writtenNow writes files, and returns the queries that check them.
func writtenNow(t *testing.T) (queries []fileQuery) {
	dir := t.TempDir()
	write := func(topic string, c connect.Config, rows ...any) string {
		fixture.Check(t, objectsOpen(t, objects.Directory(), c.With("topics.dir", dir), topic).write(rows...).flush())
		return dir + "/" + topic
	}
	parquet, avro := connect.Config{"format.class": "parquet"}, connect.Config{"format.class": "avro"}
	queries = trickyQueries(write("tricky", parquet, trickyRows()...))

	var cities []any
	for _, city := range []any{"L’Aquila", "दिल्ली", "a b/%41:+", "", nil} {
		cities = append(cities, map[string]any{"city": city, "n": true})
	}
	byCity := write("cities", parquet.With("partitioner.class", "field").With("partition.field.name", "city"), cities...)
	cases := map[string]any{"id": "lower", "ID": "upper"}
	queries = append(queries,
		fileQuery{"parquet", byCity, "select city from t where city <> '' order by 1", "L’Aquila,a b/%41:+,दिल्ली"},
		fileQuery{"parquet", byCity, "select count(*) from t where coalesce(city, '') = ''", "2"},
		fileQuery{"parquet", write("cases", parquet, cases), "select id || ID_2 from t", "lowerupper"},
		fileQuery{"avro", write("avro_cases", avro, cases), "select id || ID_2 from t", "lowerupper"},
	)
	widest := strings.Repeat("9", 36) + ".99"
	decimals := write("avro_decimals", avro, decimalRows("-5.00", "10.01", widest)...)
	queries = append(queries, fileQuery{"avro", decimals, "select amount from t order by 1", "-5.00,10.01," + widest})
	const allTypes = `select count(*) from t where small = -8 and long > 0 and flag and text like 'größe%' and price = -12.34
		and day = date '2020-02-29' and t.at > timestamp '2020-02-28 00:00:00' and grid is not null and t.map['a'].z = 'x'`
	typed := slices.Repeat(objectsTypedRows(), 300)
	for _, codec := range []string{"none", "snappy", "gzip", "lz4", "zstd"} {
		queries = append(queries, fileQuery{"parquet", write(codec, parquet.With("parquet.codec", codec), typed...), allTypes, "300"})
	}
	return append(queries, fileQuery{"avro", write("avro_types", avro, typed...), allTypes, "300"})
}

// repairedFiles runs the guide's script on files and directories as the release wrote them, and returns the queries that check them.
func repairedFiles(t *testing.T) []fileQuery {
	const script = "../../docs/guide/connect/repair_files.py"
	dir := t.TempDir()
	released, err := os.ReadFile("../objects/released.parquet")
	fixture.Check(t, err)
	for _, city := range []string{"/city=L%E2%80%99Aquila", "/city=", "/city=a%20b"} {
		fixture.Check(t, os.Mkdir(dir+city, 0o700))
		fixture.Check(t, os.WriteFile(dir+city+"/t+0+0+2.snappy.parquet", released, 0o600))
	}
	const faults = "names that differ only in case, statistics of decimals, statistics without NaN, the type TIME\n"
	listed := python(t, script, dir)
	if strings.Count(listed, faults) != 3 || strings.Count(listed, "should be") != 2 {
		t.Errorf("the script lists:\n%s\nwant 3 files with all faults, and 2 directories", listed)
	}
	python(t, script, dir, "--rewrite")
	if left := python(t, script, dir); left != "" {
		t.Errorf("after the repair the script lists:\n%s\nwant nothing", left)
	}
	return append(trickyQueries(dir), fileQuery{"parquet", dir, "select distinct city from t where city <> '' order by 1", "L’Aquila,a b"})
}

func TestQueriesOfFiles(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	queries := append(writtenNow(t), repairedFiles(t)...)
	parquetOnly := slices.DeleteFunc(slices.Clone(queries), func(q fileQuery) bool { return q.format != "parquet" })
	checkQueries(t, "DuckDB", parquetOnly, fixture.Cache("objects-python", "bin", "python"), "../objects/query.py")
	if os.Getenv("INTEROP_SPARK") != "" {
		checkQueries(t, "Spark", queries, "env", "SPARK_LOCAL_IP=127.0.0.1", "LC_ALL=C.UTF-8",
			"java", "-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Djava.io.tmpdir="+t.TempDir(),
			"--add-opens=java.base/sun.util.calendar=ALL-UNNAMED",
			"-cp", fixture.Cache("spark")+":"+fixture.Cache("spark", "libs", "*"), "Query")
	}
}

func checkQueries(t *testing.T, reader string, queries []fileQuery, program string, arguments ...string) {
	for _, q := range queries {
		arguments = append(arguments, q.format, q.dir, q.sql)
	}
	results := strings.Split(fixture.Tool(t, "", program, arguments...).Good(t).Out, "result: ")[1:]
	if len(results) != len(queries) {
		t.Fatalf("%s gave %d results, want %d", reader, len(results), len(queries))
	}
	for i, q := range queries {
		if got := strings.TrimSpace(results[i]); got != q.want {
			t.Errorf("%s, %s: %s = %.400q, want %q", reader, q.dir, q.sql, got, q.want)
		}
	}
}
