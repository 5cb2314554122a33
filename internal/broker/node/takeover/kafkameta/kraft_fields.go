// SPDX-License-Identifier: Apache-2.0

package kafkameta

import (
	"fmt"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/fields"
)

// reader reads the fields of one record, in the encoding of Kafka's flexible versions.
type reader struct {
	fields.Reader
	version int
	// problem is the first fault of a record whose fields could be read.
	problem string
}

func newReader(value []byte) *reader { return &reader{Reader: fields.Reader{B: value}} }

func (r *reader) failf(format string, args ...any) {
	if !r.Bad {
		r.problem = fmt.Sprintf(format, args...)
	}
	r.Fail()
}

// result returns an error unless the record was read exactly to its end.
func (r *reader) result(name string) error {
	switch {
	case r.problem != "":
		return fmt.Errorf("a %s record cannot be applied: %s", name, r.problem)
	case !r.Whole():
		return fmt.Errorf("a %s record is malformed", name)
	}
	return nil
}

func (r *reader) text() string { return string(r.Take(r.Uvarint32() - 1)) }

func (r *reader) nullable() *string {
	n := r.Uvarint32()
	if n == 0 {
		return nil
	}
	return new(string(r.Take(n - 1)))
}

// each calls read for each element of a list. Every element has at least one byte, which bounds the calls.
func (r *reader) each(read func()) {
	for n := r.Uvarint32() - 1; n > 0 && !r.Bad; n-- {
		read()
	}
}

func list[T any](r *reader, read func() T) (all []T) {
	r.each(func() { all = append(all, read()) })
	return all
}

func (r *reader) ints() []int32    { return list(r, r.Int32) }
func (r *reader) ids() []meta.UUID { return list(r, r.UUID) }

func (r *reader) endpoints() []meta.Endpoint {
	return list(r, func() meta.Endpoint {
		defer r.tags(nil)
		return meta.Endpoint{Listener: r.text(), Host: r.text(), Port: r.Uint16(), Protocol: r.Int16()}
	})
}

func (r *reader) skipFeatures() {
	r.each(func() {
		r.text()
		r.Int32()
		r.tags(nil)
	})
}

// tagReaders read the content of tagged fields, by their numbers.
type tagReaders map[int]func()

// skip is the reader of a tagged field that means nothing to Gregor.
func (r *reader) skip() { r.B = nil }

// tags reads the tagged fields that end a structure. An unknown one fails the record.
func (r *reader) tags(known tagReaders) {
	for n := r.Uvarint32(); n > 0 && !r.Bad; n-- {
		tag := r.Uvarint32()
		content := r.Take(r.Uvarint32())
		if r.Bad || known[tag] == nil {
			r.failf("it has the unknown field %d, so a newer Kafka or another vendor's has written it", tag)
			return
		}

		rest := r.B
		r.B = content
		known[tag]()
		if !r.Whole() {
			r.Fail()
			return
		}
		r.B = rest
	}
}
