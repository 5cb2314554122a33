// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"gregor/connect"
	"gregor/connect/objects/internal/format"
	"gregor/internal/service/connect/convert/values"
	"gregor/internal/testing/assert"
)

func TestARecursiveSchemaKeepsTheColumnsOfItsLastFile(t *testing.T) {
	s := &connect.Schema{Kind: connect.KindStruct, Name: "Record", Fields: []connect.Field{{Name: "parent", Schema: values.JSONField()}}}
	values.MarkJSONFields(s)
	typed := connect.Data{Schema: s, Value: connect.Struct{Schema: s, Values: []any{`{"n":1}`}}}
	of05 := connect.Data{Value: map[string]any{"parent": map[string]any{"n": int64(1)}}}

	for _, class := range []string{"parquet", "avro"} {
		var columns [][]string
		for _, first := range []connect.Data{of05, typed} {
			dir := t.TempDir()
			for i, value := range []connect.Data{first, typed} {
				r := connect.Record{Topic: "t", Origin: origin, Offset: int64(i), Value: value}
				assert.NoError(t, writeAll(openDirectory(t, dir, "gregor.behaviour=0.4 format.class="+class), []connect.Record{r}))
				file := assert.Must(os.ReadFile(filepath.Join(dir, filesIn(dir)[i])))
				columns = append(columns, assert.Must(format.Columns(sectionOf(file))))
			}
		}
		if !slices.Equal(columns[0], columns[1]) || !slices.Equal(columns[2], columns[3]) || slices.Equal(columns[0], columns[2]) {
			t.Errorf("%s: an old and a new directory have %q, want two different pairs", class, columns)
		}
	}
}
