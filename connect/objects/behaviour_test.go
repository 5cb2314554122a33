// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"gregor/connect"
	"gregor/connect/objects/internal/format"
	"gregor/internal/testing/assert"
)

func TestFilesKeepTheSchemasOf02(t *testing.T) {
	price, _ := connect.ParseDecimal("10.00")
	micros := &connect.Schema{
		Kind: connect.KindInt64, Name: "io.debezium.time.MicroTimestamp",
		Params: map[string]string{"avro.logical.type": "timestamp-micros"},
	}
	cases := connect.Data{Value: map[string]any{"id": "a", "ID": "b"}}

	for _, c := range []struct {
		format  string
		value   connect.Data
		since03 string
	}{
		{"parquet", cases, "ID_2"},
		{"avro", cases, "ID_2"},
		{"avro", connect.Data{Schema: micros, Value: int64(1)}, "timestamp-micros"},
		{"avro", connect.Data{Schema: connect.DecimalSchema(2), Value: price}, connect.PrecisionParam},
	} {
		for _, version := range []string{"0.2", "0.3"} {
			dir := t.TempDir()
			w := openDirectory(t, dir, "gregor.avro.decimal.precision=64 gregor.behaviour="+version+" format.class="+c.format)
			if err := writeAll(w, []connect.Record{{Topic: "t", Origin: origin, Value: c.value}}); err != nil {
				t.Fatal(err)
			}
			if got, want := bytes.Contains(firstFile(t, dir), []byte(c.since03)), version == "0.3"; got != want {
				t.Errorf("%s of %s has %s: %v, want %v", c.format, version, c.since03, got, want)
			}
		}
	}
}

var releases = []string{"gregor.behaviour=0.2 gregor.parquet.time=time gregor.avro.decimal.precision=64", "gregor.behaviour=0.3"}

func TestAnUnknownVersionKeepsTheColumnsOfItsLastFile(t *testing.T) {
	price, _ := connect.ParseDecimal("10.00")
	cases := connect.Data{Value: map[string]any{"id": "a", "ID": "b"}}
	for settings, value := range map[string]connect.Data{
		"format.class=parquet":                          cases,
		"format.class=avro":                             cases,
		"format.class=avro partitioner.class=Daily":     {Schema: connect.DecimalSchema(2), Value: price},
		"format.class=parquet partitioner.class=Hourly": {Schema: connect.TimeSchema(), Value: time.UnixMilli(5).UTC()},
	} {
		var columns [][]string
		for _, release := range releases {
			dir := t.TempDir()
			for i, version := range []string{release, ""} {
				r := connect.Record{Topic: "t", Origin: origin, Offset: int64(i), Time: noon.AddDate(0, 0, i), Value: value}
				assert.NoError(t, writeAll(openDirectory(t, dir, settings+" "+version), []connect.Record{r}))

				file, err := os.ReadFile(filepath.Join(dir, filesIn(dir)[i]))
				assert.NoError(t, err)
				found, err := format.Columns(sectionOf(file))
				assert.NoError(t, err)
				columns = append(columns, found)
			}
		}
		if !slices.Equal(columns[0], columns[1]) || !slices.Equal(columns[2], columns[3]) || slices.Equal(columns[0], columns[2]) {
			t.Errorf("%s: 0.2, its successor, 0.3 and its successor wrote %q, want two different pairs", settings, columns)
		}
	}
}

func TestAnUnknownVersionKeepsItsDirectories(t *testing.T) {
	const byCity = "partitioner.class=Field partition.field.name=c flush.size=1 "
	list := records(t, `{"c":"L’Aquila"}`, `{}`, `{"c":"L’Aquila"}`, `{}`)
	for _, release := range releases {
		kept := t.TempDir()
		assert.NoError(t, writeAll(openDirectory(t, kept, byCity+release), list))

		upgraded := t.TempDir()
		assert.NoError(t, writeAll(openDirectory(t, upgraded, byCity+release), list[:2]))
		assert.NoError(t, writeAll(openDirectory(t, upgraded, byCity), list))
		if got, want := filesIn(upgraded), filesIn(kept); !slices.Equal(got, want) {
			t.Errorf("after %s: %q, want %q", release, got, want)
		}
	}
}
