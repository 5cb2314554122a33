// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"time"

	"gregor/streams/internal/engine"
	"gregor/streams/internal/task"
)

// Record is a record with its time and headers.
type Record[K, V any] struct {
	Key     K
	Value   V
	Time    time.Time // Kafka keeps milliseconds
	Headers []Header  // shared with other operators: append or replace, but do not change them in place
	Null    Null      // a null key or value is the zero value above
}

// Header is a record header:
//
//	struct {
//		Key   string
//		Value []byte
//	}
type Header = task.Header

// Null says which parts of a record are null.
type Null uint8

// The parts of a record that may be null. A null value is a tombstone.
const (
	NullKey   Null = Null(engine.NullKey)
	NullValue Null = Null(engine.NullValue)
)

func recordOf[K, V any](r engine.Record) Record[K, V] {
	return Record[K, V]{Key: *r.Key.(*K), Value: *r.Value.(*V), Time: r.Time, Headers: r.Headers, Null: Null(r.Null)}
}
