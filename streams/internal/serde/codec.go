// SPDX-License-Identifier: Apache-2.0

// Package serde turns keys and values into bytes and back: the default serde
// of each type, and the handling of nulls, buffers and errors around a serde.
// It also describes their types to the operators, which have no type parameters.
package serde

import (
	"fmt"

	"gregor/streams/internal/task"
)

// Serde has the methods of streams.Serde.
type Serde[T any] interface {
	Append(dst []byte, v T) ([]byte, error)
	Decode(b []byte) (T, error)
}

// Typed is a Serde[T] in code that does not know T.
type Typed any

// Codec is the serde of one topic's keys or values. It is immutable.
type Codec struct {
	*Type
	Serde  Typed
	Append func(dst []byte, v Ref) ([]byte, error)
	Decode func(b []byte, into Ref) error
}

// NewCodec returns the codec of s.
func NewCodec[T any](s Serde[T]) *Codec {
	return &Codec{
		Type:   TypeOf[T](),
		Serde:  s,
		Append: func(dst []byte, v Ref) ([]byte, error) { return s.Append(dst, *v.(*T)) },
		Decode: func(b []byte, into Ref) (err error) {
			*into.(*T), err = s.Decode(b)
			return err
		},
	}
}

// Coder is a Codec with the buffers of one operator in one task. Its errors fail the record in progress.
type Coder struct {
	Codec
	buffer  []byte
	decoded Ref
}

// Coder returns a new coder.
func (c *Codec) Coder(t *task.Task) *Coder {
	coder := &Coder{Codec: *c, buffer: []byte{}, decoded: c.Variable(t)}
	list := variablesOf(t)
	list.coders = append(list.coders, coder)

	switch c.Serde.(type) {
	case String:
		coder.Append = appendString
		coder.Decode = new(block).decodeString
	case raw:
		coder.Append = appendBytes
		coder.Decode = new(block).decodeBytes
	}
	return coder
}

func appendString(dst []byte, v Ref) ([]byte, error) { return append(dst, *v.(*string)...), nil }
func appendBytes(dst []byte, v Ref) ([]byte, error)  { return append(dst, *v.(*[]byte)...), nil }

// Bytes encodes v, or returns nil for a nil pointer. The next call overwrites the result.
func (c *Coder) Bytes(v Ref) []byte {
	if c.IsNil(v) {
		return nil
	}
	b, err := c.Append(c.buffer[:0], v)
	task.Raise(task.Encoding, err)
	switch {
	case b == nil:
		return c.buffer[:0]
	case len(b) > cap(c.buffer): // b is not reused, because a careless serde returns memory of v.
		c.buffer = make([]byte, 0, 2*len(b))
	}
	return b
}

// Optional is Bytes if the value is present, and else nil.
func (c *Coder) Optional(v Ref, present bool) []byte {
	if !present {
		return nil
	}
	return c.Bytes(v)
}

// Value decodes b, or returns the zero value for nil. The next call of Value or Stored overwrites the result.
func (c *Coder) Value(b []byte) Ref {
	if b == nil {
		return c.Zero
	}
	if err := c.Decode(b, c.decoded); err != nil {
		task.Raise(task.Decoding, fmt.Errorf("not a valid %v: %w", c.Reflect, err))
	}
	return c.decoded
}

// Stored is Value for bytes from the entry of a key in a store. A nil key is that of the record in progress.
func (c *Coder) Stored(s *task.State, key, b []byte) Ref {
	c.Load(s, key, b, c.decoded)
	return c.decoded
}

// Load is Stored with a variable of the caller.
func (c *Coder) Load(s *task.State, key, b []byte, into Ref) {
	if b == nil {
		c.Clear(into)
		return
	}
	if err := c.Decode(b, into); err != nil {
		s.Undecodable(key, fmt.Errorf("the entry is not a valid %v: %w; if the type or serde has changed, give the store a new name", c.Reflect, err))
	}
}
