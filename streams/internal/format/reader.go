// SPDX-License-Identifier: Apache-2.0

// Package format reads and writes the bytes that Kafka Streams for Java keeps
// in internal topics and in committed offsets. Numbers are big-endian. Class
// names in comments are those of org.apache.kafka.streams in Kafka 4.4.
package format

import (
	"encoding/binary"
	"errors"

	"gregor/internal/protocol/fields"
)

// ErrMalformed reports bytes that do not have the expected format.
var ErrMalformed = errors.New("not in the format of Kafka Streams")

// AppendInt64 appends n.
func AppendInt64(dst []byte, n int64) []byte { return fields.AppendInt64(dst, n) }

// Int64 reads the first eight bytes of b.
func Int64(b []byte) int64 { return int64(binary.BigEndian.Uint64(b)) }

// AppendSized appends the length of b, or -1 for nil, and b.
func AppendSized(dst, b []byte) []byte {
	if b == nil {
		return fields.AppendInt32(dst, -1)
	}
	return append(fields.AppendInt32(dst, int32(len(b))), b...)
}

// reader adds Java's nullable byte arrays to the fields of the protocol.
type reader struct{ fields.Reader }

func newReader(b []byte) reader { return reader{fields.Reader{B: b}} }

func (r *reader) sized() []byte { return r.nullable(r.Int32()) }

func (r *reader) nullable(size int32) []byte {
	if size == -1 {
		return nil
	}
	return r.Take(int(size))
}

func (r *reader) err() error {
	if r.Bad {
		return ErrMalformed
	}
	return nil
}
