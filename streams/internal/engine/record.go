// SPDX-License-Identifier: Apache-2.0

package engine

import (
	"slices"
	"time"

	"gregor/streams/internal/cache"
	"gregor/streams/internal/task"
)

// Record is a streams.Record whose key and value are lent.
type Record struct {
	Key, Value Ref
	Time       time.Time
	Headers    []task.Header
	Null       Null
}

// Null says which parts of a record are null.
type Null uint8

// The parts of a record that may be null. A null value is a tombstone.
const (
	NullKey Null = 1 << iota
	NullValue
)

func (n Null) with(part Null, isNull bool) Null {
	if isNull {
		return n | part
	}
	return n &^ part
}

// meta accompanies a key and a value from operator to operator.
type meta struct {
	cache.Stamp
	null Null
}

func (m meta) hasKey() bool { return m.null&NullKey == 0 }

func (m meta) hasValue() bool { return m.null&NullValue == 0 }

func (m meta) with(part Null, isNull bool) meta {
	m.null = m.null.with(part, isNull)
	return m
}

// nullReason says why an operator that needs a key and a value drops the record.
func (m meta) nullReason() string {
	if m.hasKey() {
		return task.NullValue
	}
	return task.NullKey
}

func recordOf(k, v Ref, m meta) Record {
	return Record{Key: k, Value: v, Time: timeOf(m.Time), Headers: slices.Clip(m.Headers), Null: m.null}
}

func timeOf(millis int64) time.Time { return time.UnixMilli(millis).UTC() }
