// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"time"

	"gregor/streams/internal/engine"
	"gregor/streams/internal/task"
)

// Record is a decoded Kafka record: a key and a value, with their time and headers.
type Record[K, V any] struct {
	// Key is the record's key. A null key is the zero value, and is marked in [Record.Null].
	Key K
	// Value is the record's value. A null value is the zero value, and is marked in [Record.Null].
	Value V
	// Time is the record's event time, which Kafka stores in whole milliseconds.
	Time time.Time
	// Headers are the record's headers, which other operators share. You may append to the slice or
	// replace the slice, but must not change a header in place.
	Headers []Header
	// Null says whether the key, the value or both are null.
	Null Null
}

// Header is a record header:
//
//	struct {
//		Key   string
//		Value []byte
//	}
type Header = task.Header

// Null is a set of bits that says which parts of a [Record] are null: [NullKey], [NullValue], both
// or neither.
type Null uint8

// The parts of a record that may be null. A null value is a tombstone.
const (
	// NullKey is the bit of [Record.Null] that marks a record without a key.
	NullKey Null = Null(engine.NullKey)
	// NullValue is the bit of [Record.Null] that marks a record without a value, which is called a
	// tombstone.
	NullValue Null = Null(engine.NullValue)
)

func recordOf[K, V any](r engine.Record) Record[K, V] {
	return Record[K, V]{Key: *r.Key.(*K), Value: *r.Value.(*V), Time: r.Time, Headers: r.Headers, Null: Null(r.Null)}
}
