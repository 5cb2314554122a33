// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"errors"
	"fmt"
	"testing"

	"gregor/connect/iceberg/internal/metadata"
	"gregor/connect/iceberg/internal/schema"
	"gregor/internal/testing/assert"
)

func partitionedBy(transforms ...string) *metadata.Spec {
	spec := &metadata.Spec{ID: 4}
	for i, transform := range transforms {
		spec.Fields = append(spec.Fields, metadata.PartitionField{SourceID: 1, ID: 1000 + i, Name: "1st é", Transform: transform})
	}
	return spec
}

func header(spec *metadata.Spec) Header {
	columns := []schema.Field{{ID: 1, Name: "at", Type: schema.Of(schema.TimestampTZ)}}
	return Header{Schema: &schema.Schema{Fields: columns}, Spec: spec, SnapshotID: 70, SequenceNumber: 7}
}

func file(path string, rows int64, partition *int32) DataFile {
	return DataFile{Path: path, Format: Parquet, Rows: rows, Size: 100, Partition: Partition{partition}}
}

// entries has each status, and the partitions -3, 20,000 and null.
func entries() []Entry {
	return []Entry{
		{Status: Added, SnapshotID: 70, SequenceNumber: 7, FileSequenceNumber: 7, File: file("added", 1, new(int32(20_000)))},
		{Status: Existing, SnapshotID: 30, SequenceNumber: 3, FileSequenceNumber: 4, File: file("existing", 10, new(int32(-3)))},
		{Status: Deleted, SnapshotID: 70, SequenceNumber: 2, FileSequenceNumber: 2, File: file("deleted", 100, nil)},
	}
}

func TestEntriesAreReadAsTheyWereWritten(t *testing.T) {
	written := append(entries(), Entry{Status: Existing, SnapshotID: 1, File: DataFile{
		Content: EqualityDeletes, Path: "with all fields", Format: "ORC", Rows: 5, Size: 6,
		ColumnSizes: []Count{{1, 7}}, ValueCounts: []Count{{1, 8}}, NullCounts: []Count{{1, 9}}, NaNCounts: []Count{{2, 10}},
		LowerBounds: []Bound{{1, []byte{}}}, UpperBounds: []Bound{{1, []byte("z")}}, KeyMetadata: []byte("k"),
		SplitOffsets: []int64{4}, EqualityIDs: []int32{1}, SortOrderID: new(int32(0)), ReferencedFile: new("added"),
	}})

	for _, transform := range []string{"day", "hour"} {
		b, m, err := Write(header(partitionedBy(transform)), written)
		assert.NoError(t, err)
		assert.Equal(t, "entries by "+transform, assert.Must(Read(b, m)), written)
		assert.Equal(t, "live files by "+transform, assert.Must(Locations(b, m)), []string{"added", "existing", "with all fields"})
	}
}

func TestOnlyAddedEntriesInheritTheSequenceNumberOfTheirList(t *testing.T) {
	b, m, err := Write(header(partitionedBy()), entries())
	assert.NoError(t, err)
	m.SequenceNumber = 9

	var got [][2]int64
	for _, e := range assert.Must(Read(b, m)) {
		got = append(got, [2]int64{e.SequenceNumber, e.FileSequenceNumber})
	}
	assert.Equal(t, "sequence numbers", got, [][2]int64{{9, 9}, {3, 4}, {2, 2}})
}

func TestTheDescriptionCountsFilesAndBoundsPartitions(t *testing.T) {
	b, m, err := Write(header(partitionedBy("day")), entries())
	assert.NoError(t, err)
	assert.Equal(t, "description", m, Manifest{
		Length: int64(len(b)), SpecID: 4, SnapshotID: 70, SequenceNumber: 7, MinSequenceNumber: 3,
		AddedFiles: 1, ExistingFiles: 1, DeletedFiles: 1, AddedRows: 1, ExistingRows: 10, DeletedRows: 100,
		Partitions: []Summary{{HasNull: true, HasNaN: new(false), Lower: []byte{0xfd, 0xff, 0xff, 0xff}, Upper: []byte{0x20, 0x4e, 0, 0}}},
	})

	m.Path = "s3://lake/m.avro"
	list := assert.Must(WriteList(&metadata.Snapshot{ID: 70, ParentID: new(int64(30)), SequenceNumber: 7}, []Manifest{m}))
	assert.Equal(t, "list", assert.Must(ReadList(list)), []Manifest{m})
}

func TestAListOfFormatVersion1IsRead(t *testing.T) {
	type version1 struct {
		Path      string `avro:"manifest_path"`
		Length    int64  `avro:"manifest_length"`
		Spec      int32  `avro:"partition_spec_id"`
		ID        int64  `avro:"added_snapshot_id"`
		Added     int32  `avro:"added_data_files_count"`
		Kept      int32  `avro:"existing_data_files_count"`
		Gone      int32  `avro:"deleted_data_files_count"`
		AddedRows int64  `avro:"added_rows_count"`
		KeptRows  int64  `avro:"existing_rows_count"`
		GoneRows  int64  `avro:"deleted_rows_count"`
	}
	text := recordOf("manifest_file", required(500, "manifest_path", stringType), required(501, "manifest_length", longType),
		required(502, "partition_spec_id", intType), required(503, "added_snapshot_id", longType),
		required(504, "added_data_files_count", intType), required(505, "existing_data_files_count", intType),
		required(506, "deleted_data_files_count", intType), required(512, "added_rows_count", longType),
		required(513, "existing_rows_count", longType), required(514, "deleted_rows_count", longType))
	written := version1{Path: "m", Length: 9, ID: 8, Added: 1, Kept: 2, Gone: 3, AddedRows: 4, KeptRows: 5, GoneRows: 6}
	b := assert.Must(encode(text, []version1{written}, nil))

	assert.Equal(t, "list", assert.Must(ReadList(b)), []Manifest{{
		Path: "m", Length: 9, SnapshotID: 8, AddedFiles: 1, ExistingFiles: 2, DeletedFiles: 3,
		AddedRows: 4, ExistingRows: 5, DeletedRows: 6,
	}})
}

func TestDamagedFilesAreRefused(t *testing.T) {
	h := header(partitionedBy())
	b, m, err := Write(h, entries())
	assert.NoError(t, err)
	withoutBlocks, _, err := Write(h, nil)
	assert.NoError(t, err)

	_, err = Read(withoutBlocks, m)
	assert.Result(t, "entries of a manifest that ends before its block", "", err, "error: and its list says")
	_, err = Locations(withoutBlocks, m)
	assert.Result(t, "files of a manifest that ends before its block", "", err, "error: and its list says")
	_, err = ReadList(b)
	assert.Result(t, "a manifest in place of a list", "", err, "error: the field manifest_path is missing")
	_, err = ReadList([]byte("{}"))
	assert.Equal(t, "a file that is not Avro is refused", err != nil, true)
}

func TestCheckSpec(t *testing.T) {
	for _, c := range []struct {
		spec    *metadata.Spec
		refused bool
	}{
		{partitionedBy(), false},
		{partitionedBy("day"), false},
		{partitionedBy("hour"), false},
		{partitionedBy("identity"), true},
		{partitionedBy("day", "hour"), true},
		{nil, true},
	} {
		assert.Equal(t, fmt.Sprint(c.spec, " is refused"), errors.Is(CheckSpec(c.spec), metadata.ErrUnsupported), c.refused)
	}
}
