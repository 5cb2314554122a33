// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"gregor/connect"
	"gregor/connect/objects/internal/format"
	"gregor/connect/objects/internal/store"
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
				assert.NoError(t, writeAll(openDirectory(t, dir, "format.class="+class), []connect.Record{r}))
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
	const settings = "format.class=parquet"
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
		settings := "format.class=parquet timezone=UTC partitioner.class=" + partitioner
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

// writeOnlyStore answers each Get with err, or with an empty file.
type writeOnlyStore struct {
	store.Store
	err error
}

func (s writeOnlyStore) Get(context.Context, store.Object, io.Writer) error { return s.err }

func writeWithoutReading(t *testing.T, dir, settings string, cause error, value connect.Data) error {
	w := openDirectory(t, dir, "format.class=parquet "+settings)
	w.target = writeOnlyStore{w.target, cause}
	return writeAll(w, []connect.Record{{Topic: "t", Origin: origin, Offset: int64(len(filesIn(dir))), Value: value}})
}

func inferredFilesIn(dir string) (areInferred []bool) {
	for _, name := range filesIn(dir) {
		areInferred = append(areInferred, assert.Must(format.IsInferred(sectionOf(assert.Must(os.ReadFile(filepath.Join(dir, name)))))))
	}
	return areInferred
}

func TestAnUnreadableDirectoryKeepsItsColumns(t *testing.T) {
	typed, of05 := withParent(`{"n":1}`), records(t, `{"parent":{"n":1}}`)[0].Value
	for _, cause := range []error{fs.ErrPermission, connect.Permanent(errors.New("access denied")), nil} {
		for isOld, first := range map[bool]connect.Data{true: of05, false: typed} {
			dir := t.TempDir()
			for _, value := range []connect.Data{first, typed, typed} {
				assert.NoError(t, writeWithoutReading(t, dir, "", cause, value))
			}
			assert.NoError(t, writeWithoutReading(t, dir, recursiveSetting+"=json-fields", cause, typed))
			assert.Equal(t, fmt.Sprint("inferred columns after ", cause), inferredFilesIn(dir), []bool{isOld, isOld, isOld, false})
		}
	}
}

func TestATransientErrorChoosesNoColumns(t *testing.T) {
	dir := t.TempDir()
	assert.NoError(t, writeWithoutReading(t, dir, "", nil, records(t, `{"parent":{"n":1}}`)[0].Value))
	for _, settings := range []string{"", recursiveSetting + "=json-fields"} {
		if err := writeWithoutReading(t, dir, settings, os.ErrDeadlineExceeded, withParent(`{}`)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("with %q: got %v, want the timeout", settings, err)
		}
	}
}

func TestAnExpiredMarkOfColumnsIsRenewed(t *testing.T) {
	dir := t.TempDir()
	w := openDirectory(t, dir, "format.class=parquet")
	for day := range 2 {
		assert.NoError(t, os.RemoveAll(filepath.Join(dir, "_topic_ids", "t@columns")))
		w.now = func() time.Time { return noon.AddDate(0, 0, day) }
		assert.NoError(t, writeAll(w, []connect.Record{{Topic: "t", Origin: origin, Offset: int64(day), Value: withParent(`{"n":1}`)}}))
	}
	assert.NoError(t, writeWithoutReading(t, dir, "", fs.ErrPermission, withParent(`{"n":1}`)))
	assert.Equal(t, "inferred columns", inferredFilesIn(dir), []bool{false, false, false})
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

func sectionOf(b []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b)))
}
