// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"encoding/binary"
	"errors"
	"strconv"
	"uuid"
)

// ErrNoID is the error for bytes that are not in the registry's wire format.
var ErrNoID = errors.New("the data does not start with the magic byte 0 and a schema id")

var errIndexes = errors.New("invalid Protobuf message indexes")

// HeaderName returns the name of the record header that may identify the schema instead of a prefix.
func HeaderName(key bool) string {
	if key {
		return "__key_schema_id"
	}
	return "__value_schema_id"
}

// SplitID reads the magic byte 0 and the schema id.
func SplitID(b []byte) (id int, rest []byte, err error) {
	if len(b) < 5 || b[0] != 0 || b[1] >= 0x80 {
		return 0, nil, ErrNoID
	}
	return int(binary.BigEndian.Uint32(b[1:])), b[5:], nil
}

// Identifier identifies a schema by its GUID or, if that is zero, by its id.
type Identifier struct {
	ID   int
	GUID uuid.UUID
}

func (i Identifier) String() string {
	if i.GUID != uuid.Nil() {
		return i.GUID.String()
	}
	return strconv.Itoa(i.ID)
}

// Envelope is a key or value whose schema is identified, but not yet known.
type Envelope struct {
	Identifier
	rest     []byte // after the identifier
	data     []byte
	inHeader bool
}

// ReadEnvelope finds the identifier in the header (see [HeaderName]) or, if that is nil, in the data.
func ReadEnvelope(data, header []byte) (e Envelope, err error) {
	e.data, e.inHeader = data, header != nil
	switch {
	case header == nil:
		e.ID, e.rest, err = SplitID(data)
	case len(header) >= 17 && header[0] == 1:
		e.GUID, e.rest = uuid.UUID(header[1:17]), header[17:]
	default:
		e.ID, e.rest, err = SplitID(header)
	}
	return e, err
}

// Open returns the content of an envelope that identifies s.
func (e *Envelope) Open(s *Schema) (indexes []int, payload []byte, err error) {
	indexes, payload, err = s.SplitIndexes(e.rest)
	if e.inHeader {
		payload = e.data
	}
	return indexes, payload, err
}

// SplitIndexes reads the message indexes that follow the id of a Protobuf schema. Other formats have none.
func (s *Schema) SplitIndexes(b []byte) (indexes []int, payload []byte, err error) {
	if s.Format != Protobuf {
		return nil, b, nil
	}
	count, n := binary.Varint(b)
	if n <= 0 || count < 0 || count > maxDepth {
		return nil, nil, errIndexes
	}
	for b = b[n:]; count > 0; count-- {
		index, n := binary.Varint(b)
		if n <= 0 || index < 0 || index > MaxSize {
			return nil, nil, errIndexes
		}
		indexes, b = append(indexes, int(index)), b[n:]
	}
	return indexes, b, nil
}

// AppendPrefix appends what precedes a payload in the wire format.
func (s *Schema) AppendPrefix(dst []byte, id int, indexes []int) []byte {
	dst = binary.BigEndian.AppendUint32(append(dst, 0), uint32(id))
	if s.Format != Protobuf {
		return dst
	}
	if len(indexes) == 1 && indexes[0] == 0 {
		indexes = nil
	}
	dst = binary.AppendVarint(dst, int64(len(indexes)))
	for _, index := range indexes {
		dst = binary.AppendVarint(dst, int64(index))
	}
	return dst
}
