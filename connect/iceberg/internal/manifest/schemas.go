// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"fmt"
	"strings"

	"gregor/connect/iceberg/internal/metadata"
)

// Readers find the fields of these schemas by their ids, which the specification fixes.

func required(id int, name, typ string) string {
	return fmt.Sprintf(`{"name":%q,"type":%s,"field-id":%d}`, name, typ, id)
}

func optional(id int, name, typ string) string {
	return fmt.Sprintf(`{"name":%q,"type":["null",%s],"default":null,"field-id":%d}`, name, typ, id)
}

func recordOf(name string, fields ...string) string {
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(fields, ","))
}

func arrayOf(id int, typ string) string {
	return fmt.Sprintf(`{"type":"array","items":%s,"element-id":%d}`, typ, id)
}

// byColumn is a map from the ids of columns. Avro's own maps have only strings as keys.
func byColumn(keyID int, typ string) string {
	pair := recordOf(fmt.Sprintf("k%d_v%d", keyID, keyID+1), required(keyID, "key", intType), required(keyID+1, "value", typ))
	return fmt.Sprintf(`{"type":"array","logicalType":"map","items":%s}`, pair)
}

const (
	boolType   = `"boolean"`
	intType    = `"int"`
	longType   = `"long"`
	stringType = `"string"`
	bytesType  = `"bytes"`
	dateType   = `{"type":"int","logicalType":"date"}`
)

func listSchema() string {
	return recordOf("manifest_file",
		required(500, "manifest_path", stringType),
		required(501, "manifest_length", longType),
		required(502, "partition_spec_id", intType),
		required(517, "content", intType),
		required(515, "sequence_number", longType),
		required(516, "min_sequence_number", longType),
		required(503, "added_snapshot_id", longType),
		required(504, "added_files_count", intType),
		required(505, "existing_files_count", intType),
		required(506, "deleted_files_count", intType),
		required(512, "added_rows_count", longType),
		required(513, "existing_rows_count", longType),
		required(514, "deleted_rows_count", longType),
		optional(507, "partitions", arrayOf(508, recordOf("r508",
			required(509, "contains_null", boolType),
			optional(518, "contains_nan", boolType),
			optional(510, "lower_bound", bytesType),
			optional(511, "upper_bound", bytesType),
		))),
		optional(519, "key_metadata", bytesType),
	)
}

func entrySchema(spec *metadata.Spec) string {
	var partition []string
	for _, f := range spec.Fields {
		typ := intType
		if f.Transform == "day" {
			typ = dateType
		}
		partition = append(partition, optional(f.ID, avroName(f.Name), typ))
	}

	return recordOf("manifest_entry",
		required(0, "status", intType),
		optional(1, "snapshot_id", longType),
		optional(3, "sequence_number", longType),
		optional(4, "file_sequence_number", longType),
		required(2, "data_file", recordOf("r2",
			required(134, "content", intType),
			required(100, "file_path", stringType),
			required(101, "file_format", stringType),
			required(102, "partition", recordOf("r102", partition...)),
			required(103, "record_count", longType),
			required(104, "file_size_in_bytes", longType),
			optional(108, "column_sizes", byColumn(117, longType)),
			optional(109, "value_counts", byColumn(119, longType)),
			optional(110, "null_value_counts", byColumn(121, longType)),
			optional(137, "nan_value_counts", byColumn(138, longType)),
			optional(125, "lower_bounds", byColumn(126, bytesType)),
			optional(128, "upper_bounds", byColumn(129, bytesType)),
			optional(131, "key_metadata", bytesType),
			optional(132, "split_offsets", arrayOf(133, longType)),
			optional(135, "equality_ids", arrayOf(136, intType)),
			optional(140, "sort_order_id", intType),
			optional(143, "referenced_data_file", stringType),
		)),
	)
}

// avroName replaces the characters that Avro does not allow in names.
func avroName(name string) string {
	var b strings.Builder
	for i, r := range name {
		isLetter := r == '_' || (r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z')
		isDigit := r >= '0' && r <= '9'
		switch {
		case isLetter || (isDigit && i > 0):
			b.WriteRune(r)
		case isDigit:
			b.WriteString("_" + string(r))
		default:
			fmt.Fprintf(&b, "_x%X", r)
		}
	}
	return b.String()
}
