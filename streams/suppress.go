// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"time"

	"gregor/streams/internal/engine"
)

// Suppression says how long [Table.Suppress] holds updates back. [UntilWindowCloses] and
// [UntilTimeLimit] create a Suppression. The updates wait in a buffer in memory, which has a
// changelog topic and is unlimited unless [Suppression.AtMost] sets a limit.
type Suppression struct{ engine engine.Suppression }

// WhenFull says what happens when the buffer of a [Suppression] exceeds a limit.
type WhenFull int

const (
	// Stop ends the application with an error when the buffer of a [Suppression] exceeds its limit.
	Stop WhenFull = iota
	// EmitEarly emits the oldest updates when the buffer of a [Suppression] exceeds its limit.
	// EmitEarly applies only to [UntilTimeLimit].
	EmitEarly
)

// UntilWindowCloses returns a [Suppression] that emits only the final result of each window, and no
// tombstones. The argument name is the name of the buffer.
func UntilWindowCloses(name string) Suppression {
	return Suppression{engine.Suppression{Name: name, UntilClosed: true}}
}

// UntilTimeLimit returns a [Suppression] that limits the rate of each key's updates. When the first
// buffered update of a key has waited for d of stream time, the key's newest value is emitted. The
// argument name is the name of the buffer.
func UntilTimeLimit(name string, d time.Duration) Suppression {
	return Suppression{engine.Suppression{Name: name, Wait: d}}
}

// AtMost returns a copy of the suppression that limits each task's buffer to a number of records
// and of bytes. Zero means no limit. The argument full says what happens when a limit is exceeded.
func (s Suppression) AtMost(records int, bytes int64, full WhenFull) Suppression {
	s.engine.Records = records
	s.engine.Bytes = bytes
	s.engine.EmitEarly = full == EmitEarly
	return s
}

// Suppress returns a table whose updates are held back for as long as the [Suppression] says.
// Buffered updates are released when later updates advance the table's stream time. So the last
// updates of an idle table keep waiting, unless [Config.CloseIdleAfter] is set.
func (t *Table[K, V]) Suppress(until Suppression) *Table[K, V] {
	return &Table[K, V]{t.engine.Suppress(call(t.engine, "Suppress", nil), until.engine, windowEnd)}
}

// windowEnd returns the end of a [Windowed] key of any type.
func windowEnd(k ref) int64 { return k.(interface{ end() int64 }).end() }
