// SPDX-License-Identifier: Apache-2.0

// Package manifest writes and reads the Avro files that list a snapshot's manifests, and a manifest's files.
package manifest

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"strconv"

	"gregor/connect/iceberg/internal/metadata"
	"gregor/connect/iceberg/internal/schema"
)

// Content is what a file has. A manifest has either Data or delete files, for which it says PositionDeletes.
type Content int32

// The contents.
const (
	Data Content = iota
	PositionDeletes
	EqualityDeletes
)

// Status says what the snapshot that wrote a manifest did with a file.
type Status int32

// The statuses. A Deleted entry only informs other writers.
const (
	Existing Status = iota
	Added
	Deleted
)

// Parquet is the only format of files that is written.
const Parquet = "PARQUET"

// Entry is a file in a manifest. An Added one is written without sequence numbers, and gets those of its snapshot.
type Entry struct {
	Status                             Status
	SnapshotID                         int64
	SequenceNumber, FileSequenceNumber int64
	File                               DataFile
}

// DataFile describes a data or delete file, with all that format version 2 has, so that nothing is lost in a new manifest.
type DataFile struct {
	Content      Content   `avro:"content"`
	Path         string    `avro:"file_path"`
	Format       string    `avro:"file_format"`
	Partition    Partition `avro:"-"`
	Rows         int64     `avro:"record_count"`
	Size         int64     `avro:"file_size_in_bytes"`
	ColumnSizes  []Count   `avro:"column_sizes,omitzero"`
	ValueCounts  []Count   `avro:"value_counts,omitzero"`
	NullCounts   []Count   `avro:"null_value_counts,omitzero"`
	NaNCounts    []Count   `avro:"nan_value_counts,omitzero"`
	LowerBounds  []Bound   `avro:"lower_bounds,omitzero"`
	UpperBounds  []Bound   `avro:"upper_bounds,omitzero"`
	KeyMetadata  []byte    `avro:"key_metadata,omitzero"`
	SplitOffsets []int64   `avro:"split_offsets,omitzero"`
	EqualityIDs  []int32   `avro:"equality_ids,omitzero"`
	SortOrderID  *int32    `avro:"sort_order_id"`
	// ReferencedFile is set by some writers in a delete file that is about one data file.
	ReferencedFile *string `avro:"referenced_data_file"`
}

// Partition is a file's partition in a spec with at most one field.
type Partition struct {
	// Value is nil if the spec has no field, or the column is null.
	Value *int32
}

// Count is a statistic of a column.
type Count struct {
	ID int32 `avro:"key"`
	N  int64 `avro:"value"`
}

// Bound is the least or the greatest value of a column.
type Bound struct {
	ID    int32  `avro:"key"`
	Value []byte `avro:"value"`
}

type entryRecord struct {
	Status             Status     `avro:"status"`
	SnapshotID         *int64     `avro:"snapshot_id"`
	SequenceNumber     *int64     `avro:"sequence_number"`
	FileSequenceNumber *int64     `avro:"file_sequence_number"`
	File               fileRecord `avro:"data_file"`
}

// fileRecord has the partition under the name of its field.
type fileRecord struct {
	File      DataFile          `avro:",inline"`
	Partition map[string]*int32 `avro:"partition"`
}

// CheckSpec refuses all ways to partition a table except none, by day and by hour.
func CheckSpec(spec *metadata.Spec) error {
	if spec == nil {
		return fmt.Errorf("%w: a manifest names a partition spec that its metadata lacks", metadata.ErrUnsupported)
	}

	for i, f := range spec.Fields {
		if i > 0 || (f.Transform != "day" && f.Transform != "hour") {
			return fmt.Errorf("%w: it is partitioned by %.40q of column %d, and only one field by day or hour can be written; use a new table",
				metadata.ErrUnsupported, f.Transform, f.SourceID)
		}
	}
	return nil
}

// Header is what the entries of one manifest have in common.
type Header struct {
	Content        Content
	Schema         *schema.Schema
	Spec           *metadata.Spec
	SnapshotID     int64
	SequenceNumber int64
}

// Write returns a manifest, and its description for the list without the path.
func Write(h Header, entries []Entry) ([]byte, Manifest, error) {
	schemaJSON, err := json.Marshal(h.Schema)
	if err != nil {
		return nil, Manifest{}, err
	}
	specJSON, err := json.Marshal(append([]metadata.PartitionField{}, h.Spec.Fields...))
	if err != nil {
		return nil, Manifest{}, err
	}
	content := "data"
	if h.Content != Data {
		content = "deletes"
	}

	records := make([]entryRecord, len(entries))
	for i := range entries {
		e := &entries[i]
		records[i] = entryRecord{Status: e.Status, SnapshotID: &e.SnapshotID, File: fileRecord{e.File, map[string]*int32{}}}
		for _, f := range h.Spec.Fields {
			records[i].File.Partition[avroName(f.Name)] = e.File.Partition.Value
		}
		if e.Status != Added {
			records[i].SequenceNumber, records[i].FileSequenceNumber = &e.SequenceNumber, &e.FileSequenceNumber
		}
	}

	b, err := encode(entrySchema(h.Spec), records, map[string][]byte{
		"schema": schemaJSON, "schema-id": []byte(strconv.Itoa(h.Schema.ID)), "format-version": []byte("2"), "content": []byte(content),
		"partition-spec": specJSON, "partition-spec-id": []byte(strconv.Itoa(h.Spec.ID)),
	})
	return b, describe(h, entries, len(b)), err
}

func describe(h Header, entries []Entry, length int) Manifest {
	m := Manifest{
		Length: int64(length), SpecID: int32(h.Spec.ID), Content: h.Content, SnapshotID: h.SnapshotID,
		SequenceNumber: h.SequenceNumber, MinSequenceNumber: h.SequenceNumber, Partitions: []Summary{},
	}
	for _, e := range entries {
		switch e.Status {
		case Added:
			m.AddedFiles, m.AddedRows = m.AddedFiles+1, m.AddedRows+e.File.Rows
		case Existing:
			m.ExistingFiles, m.ExistingRows = m.ExistingFiles+1, m.ExistingRows+e.File.Rows
			m.MinSequenceNumber = min(m.MinSequenceNumber, e.SequenceNumber)
		case Deleted:
			m.DeletedFiles, m.DeletedRows = m.DeletedFiles+1, m.DeletedRows+e.File.Rows
		}
	}

	if len(h.Spec.Fields) > 0 {
		m.Partitions = []Summary{summarize(entries)}
	}
	return m
}

func summarize(entries []Entry) Summary {
	s := Summary{HasNaN: new(false)}
	var low, high *int32
	for _, e := range entries {
		v := e.File.Partition.Value
		if v == nil {
			s.HasNull = true
			continue
		}

		if low == nil || *v < *low {
			low = v
		}
		if high == nil || *v > *high {
			high = v
		}
	}

	if low != nil {
		s.Lower, s.Upper = binary.LittleEndian.AppendUint32(nil, uint32(*low)), binary.LittleEndian.AppendUint32(nil, uint32(*high))
	}
	return s
}

// Read returns the entries of a manifest, with what they inherit from its description. Its spec has passed CheckSpec.
func Read(b []byte, m Manifest) ([]Entry, error) {
	if err := m.checkLength(b); err != nil {
		return nil, err
	}

	return decode(b, func(r record) Entry {
		return Entry{
			Status: Status(r.number("status")), SnapshotID: r.numberOr("snapshot_id", m.SnapshotID),
			SequenceNumber:     r.numberOr("sequence_number", m.SequenceNumber),
			FileSequenceNumber: r.numberOr("file_sequence_number", m.SequenceNumber),
			File:               readDataFile(r.record("data_file")),
		}
	})
}

// checkLength is needed because an Avro file that was cut at the end of a block looks complete.
func (m Manifest) checkLength(b []byte) error {
	if int64(len(b)) != m.Length {
		return fmt.Errorf("it has %d bytes, and its list says %d", len(b), m.Length)
	}
	return nil
}

func readDataFile(r record) DataFile {
	count := func(r record) Count { return Count{ID: int32(r.number("key")), N: r.number("value")} }
	bound := func(r record) Bound { return Bound{ID: int32(r.number("key")), Value: r.bytes("value")} }
	f := DataFile{
		Content: Content(r.numberOr("content", 0)), Path: r.text("file_path"), Format: r.text("file_format"),
		Rows: r.number("record_count"), Size: r.number("file_size_in_bytes"), KeyMetadata: r.bytes("key_metadata"),
		ColumnSizes: records(r, "column_sizes", count), ValueCounts: records(r, "value_counts", count),
		NullCounts: records(r, "null_value_counts", count), NaNCounts: records(r, "nan_value_counts", count),
		LowerBounds: records(r, "lower_bounds", bound), UpperBounds: records(r, "upper_bounds", bound),
		SplitOffsets: numbers[int64](r, "split_offsets"), EqualityIDs: numbers[int32](r, "equality_ids"),
	}
	if r.has("sort_order_id") {
		f.SortOrderID = new(int32(r.number("sort_order_id")))
	}
	if r.has("referenced_data_file") {
		f.ReferencedFile = new(r.text("referenced_data_file"))
	}

	partition := r.record("partition")
	for name := range partition.fields {
		if partition.has(name) {
			f.Partition.Value = new(int32(partition.number(name)))
		}
	}
	return f
}

// Locations returns the paths of the files that a manifest of any partition spec has, except the deleted ones.
func Locations(b []byte, m Manifest) ([]string, error) {
	if err := m.checkLength(b); err != nil {
		return nil, err
	}

	var paths []string
	_, err := decode(b, func(r record) struct{} {
		if Status(r.number("status")) != Deleted {
			paths = append(paths, r.record("data_file").text("file_path"))
		}
		return struct{}{}
	})
	return paths, err
}
