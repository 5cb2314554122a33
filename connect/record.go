// SPDX-License-Identifier: Apache-2.0

package connect

import "time"

// AnyPartition is the value of [Record.Partition] that lets the producer choose the partition of a
// source record. The producer chooses by the record's key, if there is a key.
const AnyPartition int32 = -1

// Record is a record that a source sends to Kafka, or that a sink receives from Kafka.
type Record struct {
	// Topic is the topic to which a source record goes, or from which a sink record comes.
	// Transforms may change the topic.
	Topic string
	// Partition is the record's partition. A source usually sets [AnyPartition], because the zero
	// value selects partition 0.
	Partition int32
	// Offset is the record's offset in Kafka. For a source record, the worker sets Offset before
	// calling [Acknowledger.Acked], and -1 means that the record was dropped.
	Offset int64
	// Time is the record's timestamp. In a source record, the zero time stands for the current
	// time.
	Time time.Time
	// Key and Value are the record's key and value, each with its schema.
	Key, Value Data
	// Headers are the record's headers, in order.
	Headers []Header

	// Position is where a source resumes once this record and all earlier records are in Kafka.
	// Position may be nil. For speed, set a position only on the last record of each source
	// partition in a Read.
	Position *Position
	// Receipt holds any value that a source wants to get back in [Acknowledger.Acked], such as a
	// delivery tag. In a sink record, the field is reserved for the worker.
	Receipt any
	// Origin is the partition a sink record was read from. Transforms may change Topic, so track offsets by Origin.
	Origin TopicPartition
	// DefaultedValue is, in a sink record, the value that the converter and the transforms give if a
	// null counts as its field's default. It is zero if the record has no such null.
	DefaultedValue Data
}

// ValueForNames returns the value from which a sink makes the name of a directory, or a primary key.
// That is DefaultedValue if the record has one, and otherwise Value.
func (r *Record) ValueForNames() Data {
	if r.DefaultedValue.Value != nil {
		return r.DefaultedValue
	}
	return r.Value
}

// Header is a header of a [Record]. Several headers of a record may have the same key.
type Header struct {
	// Key is the name of the header.
	Key string
	// Data is the header's value with its schema.
	Data Data
}

// TopicPartition names a Kafka partition.
type TopicPartition struct {
	// Topic is the name of the topic.
	Topic string
	// Partition is the number of the partition, counted from 0.
	Partition int32
}

// Position records how far a source has read. Partition identifies a part of the input, such as a
// file, and Offset is a place within that part. Both are flat maps of strings, numbers and
// booleans, which are stored in the format of Java workers. A nil Offset deletes the stored offset.
// The maps must not change after [SourceTask.Read] has returned them.
type Position struct{ Partition, Offset map[string]any }
