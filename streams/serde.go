// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"reflect"

	"gregor/streams/internal/engine"
	"gregor/streams/internal/serde"
)

// Serde encodes and decodes keys or values. It never sees a null, and must be
// safe for concurrent use.
//
// By default a string is its bytes, and so is a []byte. Numbers and bool are
// big-endian as in Java's Serdes, where int is a Long. A named type has the serde
// of its underlying type, and a pointer that of its element. Everything else is
// JSON, which has only exported fields: a topology that would write a struct and keep
// none of its data is refused. [Use], [Key] and [Value] change this.
//
// JSON refuses a string that is not UTF-8. It reads a number into an interface as a float64,
// except an integer that this would change, which becomes a json.Number.
type Serde[T any] interface {
	// Append appends the encoding of v to dst.
	Append(dst []byte, v T) ([]byte, error)
	// Decode must not keep or change b.
	Decode(b []byte) (T, error)
}

// TopicSerde is a Serde that depends on its topic, as those of a schema registry do.
type TopicSerde[T any] interface {
	Serde[T]
	// At returns the serde of a topic's keys or values. It is not called for each record.
	At(topic string, key bool) Serde[T]
}

// Default returns the default serde of T.
func Default[T any]() Serde[T] { return serde.Default[T]() }

// String returns the default serde of strings.
func String() Serde[string] { return Default[string]() }

// Bytes returns the default serde of byte slices.
func Bytes() Serde[[]byte] { return Default[[]byte]() }

// Int64 returns the default serde of int64: eight bytes, big-endian.
func Int64() Serde[int64] { return Default[int64]() }

// JSON returns the serde of encoding/json. It also writes numbers as text.
func JSON[T any]() Serde[T] { return serde.JSON[T]{} }

// Use makes s the serde of T and *T in the whole topology. It must be called before the first source.
func Use[T any](t *Topology, s Serde[T]) {
	engine.Use(call(&t.engine, "Use", nil), reflect.TypeFor[T](), s, pointerSerde[T]{s})
}

func serdeAt[T any](s Serde[T], topic string, key bool) Serde[T] {
	if bound, ok := s.(TopicSerde[T]); ok {
		return bound.At(topic, key)
	}
	return s
}

type pointerSerde[T any] struct{ element Serde[T] }

// Wrapped implements engine.Wrapper.
func (p pointerSerde[T]) Wrapped() serde.Typed { return p.element }

func (p pointerSerde[T]) At(topic string, key bool) Serde[*T] {
	return pointerSerde[T]{serdeAt(p.element, topic, key)}
}

func (p pointerSerde[T]) Append(dst []byte, v *T) ([]byte, error) {
	if v == nil {
		return dst, serde.ErrNil
	}
	return p.element.Append(dst, *v)
}

func (p pointerSerde[T]) Decode(b []byte) (*T, error) {
	v, err := p.element.Decode(b)
	return &v, err
}
