// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"time"

	"gregor/streams/internal/engine"
)

// Suppression says how long [Table.Suppress] holds updates back. Its buffer is
// in memory, has a changelog, and is unlimited unless [Suppression.AtMost] limits it.
type Suppression struct{ engine engine.Suppression }

// WhenFull says what happens when the buffer of a [Suppression] exceeds a limit.
type WhenFull int

const (
	// Stop ends the application with an error.
	Stop WhenFull = iota
	// EmitEarly emits the oldest updates. It applies only to [UntilTimeLimit].
	EmitEarly
)

// UntilWindowCloses emits only the final result of each window, and no tombstones.
func UntilWindowCloses(name string) Suppression {
	return Suppression{engine.Suppression{Name: name, UntilClosed: true}}
}

// UntilTimeLimit emits the newest value of a key d of stream time after its first waiting update.
func UntilTimeLimit(name string, d time.Duration) Suppression {
	return Suppression{engine.Suppression{Name: name, Wait: d}}
}

// AtMost limits the buffer of each task. Zero is no limit.
func (s Suppression) AtMost(records int, bytes int64, full WhenFull) Suppression {
	s.engine.Records = records
	s.engine.Bytes = bytes
	s.engine.EmitEarly = full == EmitEarly
	return s
}

// Suppress holds updates back. Only later updates of the table, by moving its stream time, release them.
func (t *Table[K, V]) Suppress(until Suppression) *Table[K, V] {
	return &Table[K, V]{t.engine.Suppress(call(t.engine, "Suppress", nil), until.engine, windowEnd)}
}

// windowEnd returns the end of a [Windowed] key of any type.
func windowEnd(k ref) int64 { return k.(interface{ end() int64 }).end() }
