// SPDX-License-Identifier: Apache-2.0

package control

import (
	"encoding/binary"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testbroker"
)

// This file has the packed form of records, which follows a line as raw bytes. In Python, JSON and base64 cost several times as much
// for a record as a Kafka client and the broker together. docs/reference/test-broker.md describes the layout.

// The sizes of the integers before the bytes of a record, and before those of a header.
const (
	recordPrefixBytes = 32
	headerPrefixBytes = 8
)

// absent stands for a null, and for the default of a partition or a time.
const absent = -1

var order = binary.LittleEndian

// packedResult has no fields, because its records follow the line.
type packedResult struct {
	none
	packed []byte
}

// readRequest parses a line, and reads the records after it. It skips the bytes of a refused command, to find the next line.
func readRequest(line []byte, in io.Reader) (request, error) {
	req, err := parseRequest(line)
	if req.packedBytes == nil {
		return req, err
	}
	size := *req.packedBytes
	isAllowed := size == 0 || (size > 0 && size <= maxLineBytes && req.command == "produce")
	if err == nil && !isAllowed {
		err = testbroker.Invalidf("the field packed_bytes must be 0, or at most %d MiB for produce", maxLineBytes>>20)
	}
	if err != nil {
		_, _ = io.CopyN(io.Discard, in, size) // The next read gets the error too.
		return req, err
	}

	data := make([]byte, size)
	if _, err := io.ReadFull(in, data); err != nil {
		return req, err
	}
	req.packed, err = unpack(data, time.Now())
	return req, err
}

// unpacker reads packed records. After it has met their end too early, it returns zeros and nulls.
type unpacker struct {
	rest    []byte
	isShort bool
}

// take returns nil for the length of a null.
func (u *unpacker) take(n int) (data []byte) {
	if n < absent || n > len(u.rest) {
		u.isShort = true
	}
	if u.isShort || n == absent {
		return nil
	}
	data, u.rest = u.rest[:n:n], u.rest[n:]
	return data
}

func (u *unpacker) int32() int {
	if data := u.take(4); data != nil {
		return int(int32(order.Uint32(data)))
	}
	return 0
}

func (u *unpacker) int64() int64 {
	if data := u.take(8); data != nil {
		return int64(order.Uint64(data))
	}
	return 0
}

func unpack(data []byte, now time.Time) (records []*kgo.Record, _ error) {
	for u := (unpacker{rest: data}); len(u.rest) > 0; {
		var r newRecord
		if partition := int32(u.int32()); partition != absent {
			r.Partition = &partition
		}
		u.int64() // The broker chooses the offset.
		if timestamp := u.int64(); timestamp != absent {
			r.TimestampMs = &timestamp
		}

		headers := u.int32()
		r.Key, r.Value = u.pair()
		for ; headers > 0 && !u.isShort; headers-- {
			key, value := u.pair()
			r.Headers = append(r.Headers, recordHeader{string(key), value})
		}
		if u.isShort {
			return nil, testbroker.Invalidf("the lengths in packed record %d do not fit packed_bytes", len(records))
		}

		record, err := r.toClient(now)
		if err != nil {
			return nil, err
		}
		records = append(records, record)
	}
	return records, nil
}

// pair reads the lengths of a key and a value, and then their bytes.
func (u *unpacker) pair() (key, value []byte) {
	keyBytes, valueBytes := u.int32(), u.int32()
	return u.take(keyBytes), u.take(valueBytes)
}

func packRecords(records []*kgo.Record) packedResult {
	size := 0
	for _, r := range records {
		size += recordPrefixBytes + len(r.Key) + len(r.Value)
		for _, h := range r.Headers {
			size += headerPrefixBytes + len(h.Key) + len(h.Value)
		}
	}

	out := make([]byte, 0, size)
	for _, r := range records {
		out = order.AppendUint64(appendPosition(out, r), uint64(r.Timestamp.UnixMilli()))
		out = appendPair(order.AppendUint32(out, uint32(len(r.Headers))), r.Key, r.Value)
		for _, h := range r.Headers {
			out = appendPair(out, []byte(h.Key), h.Value)
		}
	}
	return packedResult{packed: out}
}

func packPositions(records []*kgo.Record) (r packedResult) {
	for _, record := range records {
		r.packed = appendPosition(r.packed, record)
	}
	return r
}

func appendPosition(out []byte, r *kgo.Record) []byte {
	return order.AppendUint64(order.AppendUint32(out, uint32(r.Partition)), uint64(r.Offset))
}

func appendPair(out, key, value []byte) []byte {
	for _, data := range [][]byte{key, value} {
		length := int32(len(data))
		if data == nil {
			length = absent
		}
		out = order.AppendUint32(out, uint32(length))
	}
	return append(append(out, key...), value...)
}
