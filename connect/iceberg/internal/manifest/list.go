// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"strconv"

	"gregor/connect/iceberg/internal/metadata"
)

// Manifest is an entry of a manifest list.
type Manifest struct {
	Path              string    `avro:"manifest_path"`
	Length            int64     `avro:"manifest_length"`
	SpecID            int32     `avro:"partition_spec_id"`
	Content           Content   `avro:"content"`
	SequenceNumber    int64     `avro:"sequence_number"`
	MinSequenceNumber int64     `avro:"min_sequence_number"`
	SnapshotID        int64     `avro:"added_snapshot_id"`
	AddedFiles        int32     `avro:"added_files_count"`
	ExistingFiles     int32     `avro:"existing_files_count"`
	DeletedFiles      int32     `avro:"deleted_files_count"`
	AddedRows         int64     `avro:"added_rows_count"`
	ExistingRows      int64     `avro:"existing_rows_count"`
	DeletedRows       int64     `avro:"deleted_rows_count"`
	Partitions        []Summary `avro:"partitions,omitzero"`
	KeyMetadata       []byte    `avro:"key_metadata,omitzero"`
}

// Summary has the bounds of a partition field in one manifest.
type Summary struct {
	HasNull bool   `avro:"contains_null"`
	HasNaN  *bool  `avro:"contains_nan"`
	Lower   []byte `avro:"lower_bound,omitzero"`
	Upper   []byte `avro:"upper_bound,omitzero"`
}

// WriteList returns the manifest list of a snapshot.
func WriteList(s *metadata.Snapshot, manifests []Manifest) ([]byte, error) {
	parent := "null"
	if s.ParentID != nil {
		parent = strconv.FormatInt(*s.ParentID, 10)
	}

	return encode(listSchema(), manifests, map[string][]byte{
		"snapshot-id": strconv.AppendInt(nil, s.ID, 10), "parent-snapshot-id": []byte(parent),
		"sequence-number": strconv.AppendInt(nil, s.SequenceNumber, 10), "format-version": []byte("2"),
	})
}

// ReadList reads a manifest list, also one that was written before the table had format version 2.
func ReadList(b []byte) ([]Manifest, error) {
	return decode(b, func(r record) Manifest {
		return Manifest{
			Path: r.text("manifest_path"), Length: r.number("manifest_length"), SpecID: int32(r.number("partition_spec_id")),
			Content: Content(r.numberOr("content", 0)), SnapshotID: r.number("added_snapshot_id"),
			SequenceNumber: r.numberOr("sequence_number", 0), MinSequenceNumber: r.numberOr("min_sequence_number", 0),
			AddedFiles: fileCount(r, "added"), ExistingFiles: fileCount(r, "existing"), DeletedFiles: fileCount(r, "deleted"),
			AddedRows: r.number("added_rows_count"), ExistingRows: r.number("existing_rows_count"),
			DeletedRows: r.number("deleted_rows_count"),
			Partitions:  records(r, "partitions", readSummary), KeyMetadata: r.bytes("key_metadata"),
		}
	})
}

// fileCount also knows the names that older writers gave to these fields.
func fileCount(r record, status string) int32 {
	if older := status + "_data_files_count"; r.has(older) {
		return int32(r.number(older))
	}
	return int32(r.number(status + "_files_count"))
}

func readSummary(r record) Summary {
	s := Summary{HasNull: field[bool](r, "contains_null"), Lower: r.bytes("lower_bound"), Upper: r.bytes("upper_bound")}
	if r.has("contains_nan") {
		s.HasNaN = new(field[bool](r, "contains_nan"))
	}
	return s
}
