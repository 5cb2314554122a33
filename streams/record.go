// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"slices"
	"time"

	"gregor/streams/internal/cache"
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
	NullKey Null = 1 << iota
	NullValue
)

// meta accompanies a key and a value from operator to operator.
type meta struct {
	cache.Stamp
	null Null
}

func (m meta) hasKey() bool   { return m.null&NullKey == 0 }
func (m meta) hasValue() bool { return m.null&NullValue == 0 }

func (m meta) with(part Null, isNull bool) meta {
	m.null &^= part
	if isNull {
		m.null |= part
	}
	return m
}

// nullReason says why an operator that needs a key and a value drops the record.
func (m meta) nullReason() string {
	if m.hasKey() {
		return task.NullValue
	}
	return task.NullKey
}

func recordOf[K, V any](k K, v V, m meta) Record[K, V] {
	return Record[K, V]{k, v, timeOf(m.Time), slices.Clip(m.Headers), m.null}
}

func timeOf(millis int64) time.Time { return time.UnixMilli(millis).UTC() }

func optional[T any](v T, present bool) *T {
	if !present {
		return nil
	}
	return new(v)
}
