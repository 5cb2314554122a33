// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"time"

	"gregor/streams/internal/engine"
	"gregor/streams/internal/operator"
	"gregor/streams/internal/serde"
)

// Window defines the windows of an aggregation. A window closes when stream
// time has passed its end by the grace period, which is zero unless it is set.
type Window struct{ engine engine.Window }

// Tumbling returns adjacent windows of one size, aligned to the Unix epoch.
func Tumbling(size time.Duration) Window { return Hopping(size, size) }

// Hopping returns overlapping windows of one size, which start at the multiples of every.
func Hopping(size, every time.Duration) Window {
	return Window{engine.Window{Kind: operator.Hopping, Size: size, Advance: every}}
}

// CalendarDays returns a window for each day in a time zone, from midnight to midnight.
// A day on which the clocks change is shorter or longer than 24 hours.
func CalendarDays(zone *time.Location) Window {
	w := Tumbling(24 * time.Hour)
	w.engine.Calendar = true
	w.engine.Zone = zone
	return w
}

// Sliding returns a window for each distinct set of a key's records whose times differ by at most difference.
func Sliding(difference time.Duration) Window {
	return Window{engine.Window{Kind: operator.Sliding, Size: difference}}
}

// Sessions returns windows that grow while a key's records are at most gap apart.
func Sessions(gap time.Duration) Window {
	return Window{engine.Window{Kind: operator.Sessions, Size: gap}}
}

// Grace keeps windows open for out-of-order records.
func (w Window) Grace(d time.Duration) Window {
	w.engine.Grace = d
	return w
}

// OnClose emits one result for each window, when a later record or [Config.CloseIdleAfter] closes it.
func (w Window) OnClose() Window {
	w.engine.OnClose = true
	return w
}

// Windowed is a key in a window. Times are in UTC. End belongs to sliding
// windows and sessions, but not to tumbling and hopping windows.
type Windowed[K any] struct {
	Key        K
	Start, End time.Time
}

func (w Windowed[K]) end() int64 { return w.End.UnixMilli() }

// WindowedSerde returns the serde that the results of a windowed aggregation
// have, which is Java's. It is needed to read them from a topic.
func WindowedSerde[K any](key Serde[K], w Window) Serde[Windowed[K]] {
	return windowedSerde[K]{key, w.engine}
}

// windowedSerde implements engine.Wrapper and engine.WindowedKeys.
type windowedSerde[K any] struct {
	key    Serde[K]
	window engine.Window
}

// windowing is the engine.Windowing of K.
func windowing[K any](key serde.Typed, w engine.Window) engine.Serde {
	return engine.Serde{Type: typeOf[Windowed[K]](), Typed: windowedSerde[K]{key.(Serde[K]), w}}
}

func (s windowedSerde[K]) Wrapped() serde.Typed { return s.key }

func (s windowedSerde[K]) PlainCodec() *serde.Codec { return serde.NewCodec[K](s.key) }

func (s windowedSerde[K]) PlainKey(b []byte) []byte { return s.window.PlainKey(b) }

func (s windowedSerde[K]) At(topic string, key bool) Serde[Windowed[K]] {
	return windowedSerde[K]{serdeAt(s.key, topic, key), s.window}
}

func (s windowedSerde[K]) Append(dst []byte, w Windowed[K]) ([]byte, error) {
	dst, err := s.key.Append(dst, w.Key)
	return s.window.AppendTimes(dst, w.Start, w.End), err
}

func (s windowedSerde[K]) Decode(b []byte) (w Windowed[K], err error) {
	w.Start, w.End, err = s.window.Times(b)
	if err != nil {
		return w, err
	}
	w.Key, err = s.key.Decode(s.window.PlainKey(b))
	return w, err
}
