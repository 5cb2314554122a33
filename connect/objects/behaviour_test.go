// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"bytes"
	"testing"

	"gregor/connect"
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
