// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/connect/objects/internal/format"
	"gregor/internal/service/connect/convert/values"
	"gregor/internal/testing/assert"
)

func withParent(text string) connect.Data {
	s := &connect.Schema{Kind: connect.KindStruct, Name: "Record", Fields: []connect.Field{{Name: "parent", Schema: values.JSONField()}}}
	values.MarkJSONFields(s)
	return connect.Data{Schema: s, Value: connect.Struct{Schema: s, Values: []any{text}}}
}

func TestARecursiveSchemaKeepsTheColumnsOfItsLastFile(t *testing.T) {
	typed := withParent(`{"n":1}`)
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

type rereadingTask struct {
	connect.Task
	value connect.Data
}

func (r rereadingTask) ReadWithoutSchema(*connect.Record) (connect.Data, error) { return r.value, nil }

func TestAPartitionWithoutFilesKeepsTheInferredTimesOfItsTopic(t *testing.T) {
	const settings = "gregor.behaviour=0.4 format.class=parquet"
	dir, other := t.TempDir(), connect.TopicPartition{Topic: origin.Topic, Partition: 7}
	of05 := connect.Data{Value: map[string]any{"parent": map[string]any{"at": noon}}}
	assert.NoError(t, writeAll(openDirectory(t, dir, settings), []connect.Record{{Topic: "t", Origin: origin, Value: of05}}))

	w := openDirectory(t, dir, settings)
	w.task = rereadingTask{w.task, of05}
	assert.Must(w.Assigned(t.Context(), map[connect.TopicPartition]int64{origin: 1, other: -1}))
	assert.NoError(t, writeAll(w, []connect.Record{{Topic: "t", Origin: other, Value: withParent(`{"at":1}`)}}))

	var columns [2][]string
	for i, name := range filesIn(dir) {
		columns[i] = assert.Must(format.Columns(sectionOf(assert.Must(os.ReadFile(filepath.Join(dir, name))))))
	}
	if !slices.Equal(columns[0], columns[1]) {
		t.Errorf("the new file has %q, want %q", columns[1], columns[0])
	}
}

func TestATaskWithoutFilesFollowsThoseOfOtherTasks(t *testing.T) {
	for _, partitioner := range []string{"default", "daily"} {
		settings := "gregor.behaviour=0.4 format.class=parquet timezone=UTC partitioner.class=" + partitioner
		dir, other := t.TempDir(), connect.TopicPartition{Topic: origin.Topic, Partition: 7}
		assert.NoError(t, writeAll(openDirectory(t, dir, settings), records(t, `{"parent":{"n":1}}`)))

		w := openDirectory(t, dir, settings)
		w.Revoked([]connect.TopicPartition{origin})
		assert.Must(w.Assigned(t.Context(), map[connect.TopicPartition]int64{other: -1}))
		assert.NoError(t, writeAll(w, []connect.Record{{Topic: "t", Origin: other, Time: noon, Value: withParent(`{"n":1}`)}}))

		var columns [2][]string
		for i, name := range filesIn(dir) {
			columns[i] = assert.Must(format.Columns(sectionOf(assert.Must(os.ReadFile(filepath.Join(dir, name))))))
		}
		assert.Equal(t, partitioner+": the new columns", columns[1], columns[0])
	}
}

func TestAnUnreadableDirectoryIsNotTakenForANewOne(t *testing.T) {
	const settings = "gregor.behaviour=0.4 format.class=parquet "
	dir := t.TempDir()
	assert.NoError(t, writeAll(openDirectory(t, dir, settings), records(t, `{"parent":{"n":1}}`)))
	assert.NoError(t, os.Truncate(filepath.Join(dir, filesIn(dir)[0]), 10))

	next, w := []connect.Record{{Topic: "t", Origin: origin, Offset: 1, Value: withParent(`{"n":1}`)}}, openDirectory(t, dir, settings)
	for range 2 {
		if err := writeAll(w, next); !strings.Contains(fmt.Sprint(err), "it is unknown which columns") {
			t.Fatalf("got %v, want a failure that says that the columns are unknown", err)
		}
	}
	assert.NoError(t, writeAll(openDirectory(t, dir, settings+"value.converter.gregor.recursive.schemas=json-fields"), next))
}

func TestFormatsThatHandleUnsignedNumbers(t *testing.T) {
	for settings, want := range map[string]bool{
		"format.class=json": true, "format.class=string": true, "format.class=avro": false, "format.class=parquet": false,
		"partitioner.class=field partition.field.name=n": false,
	} {
		if got := openDirectory(t, t.TempDir(), settings).HandlesUnsigned(&records(t, `{"n":-1}`)[0], false); got != want {
			t.Errorf("%s: got %v, want %v", settings, got, want)
		}
	}
}
