//go:build interop

// SPDX-License-Identifier: Apache-2.0

// Package lake lets PyIceberg, ClickHouse, DuckDB, Spark and Flink judge the tables of iceberg-sink.
package lake

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/internal/testing/await"
	"gregor/internal/testing/process"
	"gregor/interop/fixture"
)

// The readers.
const (
	pyIceberg  = "pyiceberg"
	clickHouse = "clickhouse"
	spark      = "spark"
	duckDB     = "duckdb"
	flink      = "flink"
)

var allReaders = []string{pyIceberg, clickHouse, duckDB, spark}

// withFlink is for tests with few queries, because Flink starts a cluster for each query.
var withFlink = append(slices.Clip(allReaders), flink)

// table tells readers where a table is. ClickHouse always uses the location. The others ask the catalog if there is one.
type table struct {
	Name       string            `json:"name"`
	Location   string            `json:"location"`
	Catalog    string            `json:"catalog"`
	Properties map[string]string `json:"properties"`
}

// column has Iceberg's name of its type, which PyIceberg checks, or the type "nested".
type column struct {
	Name string `json:"name"`
	Type string `json:"type"`
}

// query is a line for a reader's program.
type query struct {
	Reader  string   `json:"reader"`
	Table   table    `json:"table"`
	Columns []column `json:"columns"`
	Filter  string   `json:"filter"`
	SQL     string   `json:"sql"`
}

// row has nil for null, and otherwise a text that loses nothing: dates as days and times as microseconds since 1970, floats as
// the hexadecimal bits of a double or NaN, bytes as hexadecimal digits, and the parts of a nested value in brackets.
type row []*string

func (r row) String() string {
	texts := make([]string, len(r))
	for i, value := range r {
		texts[i] = "null"
		if value != nil {
			texts[i] = fmt.Sprintf("%q", *value)
		}
	}
	return strings.Join(texts, " ")
}

// difference compares rows in any order, and returns "" if they are the same.
func difference(columns []column, got, want []row) string {
	extra, missing := without(got, want), without(want, got)
	if len(extra)+len(missing) == 0 {
		return ""
	}

	text := fmt.Sprintf("%d rows, want %d; %d are wrong and %d are missing", len(got), len(want), len(extra), len(missing))
	if len(extra) == 0 || len(missing) == 0 {
		return fmt.Sprintf("%s, such as %.500v", text, slices.Concat(extra, missing)[0])
	}
	for i, c := range columns {
		if a, b := extra[0][i:i+1].String(), missing[0][i:i+1].String(); a != b {
			text += fmt.Sprintf("\n  %s (%s) is %.100s, want %.100s", c.Name, c.Type, a, b)
		}
	}
	return text
}

// without returns the rows of a that b lacks or has less often, sorted.
func without(a, b []row) (rest []row) {
	counts := map[string]int{}
	for _, r := range b {
		counts[r.String()]++
	}
	for _, r := range a {
		counts[r.String()]--
		if counts[r.String()] < 0 {
			rest = append(rest, r)
		}
	}
	slices.SortFunc(rest, func(a, b row) int { return strings.Compare(a.String(), b.String()) })
	return rest
}

// program answers queries one at a time. All tests share it, because it takes long to start.
type program struct {
	command func() *exec.Cmd

	mu      sync.Mutex
	process *process.Process // nil before the first query
	input   io.WriteCloser
	output  *bufio.Reader
	log     process.Output
}

var (
	pythonProgram = &program{command: func() *exec.Cmd { return exec.Command(fixture.Cache("lake-python", "bin", "python"), "read.py") }}
	flinkProgram  = &program{command: func() *exec.Cmd {
		return javaIn("lake-flink", "-Xmx768m", "--add-opens=java.base/java.util=ALL-UNNAMED", "Read")
	}}
	sparkProgram = &program{command: func() *exec.Cmd {
		return java("-Xmx768m", "--add-opens=java.base/sun.util.calendar=ALL-UNNAMED", "--add-opens=java.base/java.nio=ALL-UNNAMED",
			"--add-opens=java.base/sun.nio.ch=ALL-UNNAMED", "-Dio.netty.tryReflectionSetAccessible=true", "Read")
	}}
)

func java(arguments ...string) *exec.Cmd { return javaIn("lake", arguments...) }

// javaIn uses the classes and libraries in a folder of the cache.
func javaIn(folder string, arguments ...string) *exec.Cmd {
	cmd := exec.Command(fixture.Java17(), append([]string{
		"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Djava.io.tmpdir=" + os.TempDir(),
		"-cp", fixture.Cache(folder) + ":" + fixture.Cache(folder, "libs", "*"),
	}, arguments...)...)
	cmd.Env = append(os.Environ(), "SPARK_LOCAL_IP=127.0.0.1", "LC_ALL=C.UTF-8")
	return cmd
}

func TestMain(m *testing.M) {
	// No reader and no worker asks a cloud for credentials or a region.
	os.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	m.Run()

	for _, p := range []*program{pythonProgram, sparkProgram, flinkProgram} {
		if p.process != nil {
			p.input.Close()
			p.process.Stop(await.Limit)
		}
	}
}

func (p *program) start() error {
	cmd := p.command()
	cmd.Stderr = &p.log
	input, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}

	p.input, p.output = input, bufio.NewReader(output)
	p.process, err = process.Start(cmd)
	return err
}

func (p *program) ask(q query) ([]row, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.process == nil || p.process.Ended() {
		if err := p.start(); err != nil {
			return nil, err
		}
	}
	defer time.AfterFunc(2*await.Limit, p.process.Kill).Stop()

	if err := json.NewEncoder(p.input).Encode(q); err != nil {
		return nil, err
	}
	line, err := p.output.ReadBytes('\n')
	if err != nil {
		log := p.log.String()
		return nil, fmt.Errorf("the program has ended: %w\n%s", err, log[max(0, len(log)-4000):])
	}

	var answer struct {
		Rows  []row
		Error string
	}
	if err := json.Unmarshal(line, &answer); err != nil {
		return nil, fmt.Errorf("%w in %.300s", err, line)
	}
	if answer.Error != "" {
		return nil, errors.New(answer.Error)
	}
	return answer.Rows, nil
}

// read returns the rows that match a filter in the reader's own language, or all.
func (tb table) read(reader string, columns []column, filter string) ([]row, error) {
	q := query{Reader: reader, Table: tb, Columns: columns, Filter: filter}
	switch reader {
	case flink:
		return flinkProgram.ask(q)
	case spark:
		return sparkProgram.ask(q)
	}
	return pythonProgram.ask(q)
}

// runInSpark runs a statement in which $CATALOG stands for the catalog, and $NAME for the table's name in it.
func (tb table) runInSpark(statement string) ([]row, error) {
	return sparkProgram.ask(query{Table: tb, SQL: strings.ReplaceAll(statement, "$NAME", tb.Name)})
}

// wantRows has a reader read the table once.
func (tb table) wantRows(t *testing.T, reader string, columns []column, filter string, want []row) {
	t.Helper()
	got, err := tb.read(reader, columns, filter)
	if err != nil {
		t.Errorf("%s cannot read %s with the filter %q: %.1500v", reader, tb.Name, filter, err)
		return
	}
	if d := difference(columns, got, want); d != "" {
		t.Errorf("%s reads from %s with the filter %q: %s", reader, tb.Name, filter, d)
	}
}
