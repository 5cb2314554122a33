// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"iter"
	"time"

	"gregor/streams/internal/engine"
)

// WindowStore is a store in which a processor keeps one value for each key and window start. Old
// windows expire. [Windows] declares a WindowStore.
type WindowStore[K, V any] struct{ engine *engine.Declaration }

// Windows declares a [WindowStore] for windows of one size, with the changelog topic
// <app>-<name>-changelog. A window expires when the processor sets another window that starts at
// least one retention period later. The retention period is size, unless [Keep] sets another
// period.
//
// Options: [Key], [Value], [InMemory], [Keep].
func Windows[K, V any](name string, size time.Duration, o ...Option) *WindowStore[K, V] {
	w := Tumbling(size).engine
	return &WindowStore[K, V]{engine.DeclareWindows(callSite(1), name, typeOf[K](), typeOf[V](), w, windowing[K], engineOptions(o))}
}

func (*WindowStore[K, V]) queried(Windowed[K], V) {}

func (s *WindowStore[K, V]) store() engine.Store {
	if s == nil {
		return nil
	}
	return s.engine
}

func (s *WindowStore[K, V]) at(t Task, k K, start time.Time) *engine.Handle {
	engine.CheckStart(start)
	return handleAt(t, s.store(), Windowed[K]{Key: k, Start: start})
}

// Get returns the key's value in the window that begins at start, and reports whether there is a
// value.
func (s *WindowStore[K, V]) Get(t Task, k K, start time.Time) (v V, ok bool) {
	return valueOf[V](s.at(t, k, start).GetWindow(start))
}

// Set stores the key's value in the window that begins at start. A value that is a nil pointer
// deletes the entry.
func (s *WindowStore[K, V]) Set(t Task, k K, start time.Time, v V) {
	h := s.at(t, k, start)
	*h.Value.(*V) = v
	h.Set(t.processor())
}

// Delete removes the key's value from the window that begins at start.
func (s *WindowStore[K, V]) Delete(t Task, k K, start time.Time) {
	s.at(t, k, start).Delete(t.processor())
}

// Range iterates over the key's windows that start between first and last, inclusive, oldest first.
func (s *WindowStore[K, V]) Range(t Task, k K, first, last time.Time) iter.Seq2[Windowed[K], V] {
	return entries[Windowed[K], V](func(yield func(k, v ref) bool) { s.at(t, k, time.UnixMilli(0)).Windows(first, last, yield) })
}
