// SPDX-License-Identifier: Apache-2.0

package avrodata

// Connect has no type for three of Avro's logical types, and their bytes mean nothing to a reader who lacks the Avro schema.

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"uuid"

	"gregor/connect"
	"gregor/internal/schema/avro"
	"gregor/internal/service/connect/convert/values"
)

// readableSchema returns the schema for such a type, or nil for any other type.
func readableSchema(t *avro.Type) *connect.Schema {
	switch {
	case t.Logical == "duration" && t.Kind == avro.Fixed && t.Size == 12:
		return &connect.Schema{Kind: connect.KindString, Name: "io.debezium.time.Interval"}
	case t.Logical == "uuid" && t.Kind == avro.Fixed && t.Size == 16:
		return &connect.Schema{Kind: connect.KindString, Name: "io.debezium.data.Uuid"}
	case t.Logical == "big-decimal" && t.Kind == avro.Bytes:
		return values.VariableDecimalSchema()
	}
	return nil
}

// fromBytes returns the value of bytes or of a fixed, in the Go type of s.
func fromBytes(t *avro.Type, s *connect.Schema, b []byte) (any, error) {
	switch {
	case s.Kind == connect.KindBytes:
		return s.Logical(bytes.Clone(b))
	case s.Kind == connect.KindStruct:
		return bigDecimal(s, b)
	case len(b) != t.Size: // The reader has failed.
		return nil, nil
	case t.Logical == "uuid":
		return uuid.UUID(b).String(), nil
	}

	// A month has no fixed length, and neither has a day, so the three parts stay apart.
	months, days := binary.LittleEndian.Uint32(b), binary.LittleEndian.Uint32(b[4:])
	seconds := float64(binary.LittleEndian.Uint32(b[8:])) / 1000
	return fmt.Sprintf("P%dM%dDT%sS", months, days, strconv.FormatFloat(seconds, 'f', -1, 64)), nil
}

func bigDecimal(s *connect.Schema, b []byte) (any, error) {
	r := avro.Reader{Rest: b}
	unscaled, scale := bytes.Clone(r.Bytes()), r.Long()
	if r.Err != nil || len(r.Rest) > 0 || scale != int64(int32(scale)) {
		return nil, errors.New("the bytes are no big-decimal")
	}
	return connect.Struct{Schema: s, Values: []any{int32(scale), unscaled}}, nil
}
