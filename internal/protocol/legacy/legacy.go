// SPDX-License-Identifier: Apache-2.0

// Package legacy converts the messages of formats 0 and 1, which Kafka wrote before 0.11, to record batches.
//
//	 0        8        12      16      17    18
//	+--------+--------+-------+-------+-----+------------------+-----+-------+
//	| offset | length | crc32 | magic | att | timestamp (i64), | key | value |
//	| (i64)  | (i32)  | (u32) |       |     | only in format 1 |     |       |
//	+--------+--------+-------+-------+-----+------------------+-----+-------+
//
// Key and value have a length of 32 bits, which is -1 for null. The value of a compressed message, the wrapper, is a
// sequence of messages, and its offset is that of the last. Their own offsets are absolute in format 0, and relative in 1.
package legacy

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math"
	"slices"

	"github.com/pierrec/lz4/v4"

	"gregor/internal/protocol/batch"
)

const (
	lengthAt, crcAt, magicAt, attributesAt = 8, 12, 16, 17

	// leastSize is that of a message of format 0 without key and value.
	leastSize = 26
)

type message struct {
	offset, timestamp int64
	magic             byte
	attributes        batch.Attributes // The bits of the codec and of the timestamp's type are those of a batch.
	key, value        []byte
}

// Begins tells whether b begins with a message, or is cut off before the byte that would tell.
func Begins(b []byte) bool { return len(b) <= magicAt || b[magicAt] < 2 }

// Next converts the first message of b to one batch with the same offsets, timestamps and codec, and without a leader
// epoch. The error is batch.ErrIncomplete if b ends too early, batch.ErrTooLarge, or a *batch.CorruptError.
func Next(b []byte) (v batch.View, rest []byte, err error) {
	m, rest, err := parse(b)
	if err != nil {
		return nil, b, err
	}
	records := []message{m}
	if m.attributes.Codec() != batch.None {
		records, err = m.unwrap()
		if err != nil {
			return nil, b, err
		}
	}

	builder := batch.NewBuilder(m.attributes.Codec())
	builder.SetBaseOffset(records[0].offset)
	if m.magic == 1 && m.attributes.LogAppendTime() {
		builder.SetLogAppendTime(m.timestamp)
	}
	for _, r := range records {
		if r.offset < max(builder.NextOffset(), 0) {
			return nil, b, corrupt("the offsets of messages do not ascend")
		}
		if r.offset == math.MaxInt64 {
			return nil, b, corrupt("no offset can follow that of a message")
		}
		builder.AppendRecord(r.offset, r.timestamp, batch.Record{Key: r.key, Value: r.value})
	}
	v, err = builder.Bytes()
	return v, rest, err
}

func corrupt(reason string) error { return &batch.CorruptError{Reason: reason} }

func parse(b []byte) (m message, rest []byte, err error) {
	if len(b) <= magicAt {
		return m, nil, batch.ErrIncomplete
	}
	size := batch.LogOverhead + int64(int32(binary.BigEndian.Uint32(b[lengthAt:])))
	m.magic = b[magicAt]
	switch {
	case m.magic > 1 || size < leastSize+8*int64(m.magic):
		return m, nil, corrupt("the format or the length of a message is invalid")
	case size > int64(len(b)):
		return m, nil, batch.ErrIncomplete
	case crc32.ChecksumIEEE(b[magicAt:size]) != binary.BigEndian.Uint32(b[crcAt:]):
		return m, nil, corrupt("the checksum of a message is wrong")
	}

	m.offset = int64(binary.BigEndian.Uint64(b))
	m.attributes = batch.Attributes(b[attributesAt])
	m.timestamp = batch.NoTimestamp
	body := b[attributesAt+1 : size]
	if m.magic == 1 {
		m.timestamp = int64(binary.BigEndian.Uint64(body))
		body = body[8:]
	}

	m.key, body, err = cutBytes(body)
	if err != nil {
		return m, nil, err
	}
	m.value, _, err = cutBytes(body)
	return m, b[size:], err
}

func cutBytes(b []byte) (field, rest []byte, err error) {
	if len(b) < 4 {
		return nil, nil, corrupt("a message lacks its value")
	}
	n, b := int(int32(binary.BigEndian.Uint32(b))), b[4:]
	switch {
	case n < 0:
		return nil, b, nil
	case n > len(b):
		return nil, nil, corrupt("a key or a value is longer than its message")
	}
	return b[:n], b[n:], nil
}

// unwrap returns the messages of a wrapper with absolute offsets. There is at least one.
func (m *message) unwrap() (inner []message, _ error) {
	compressed := m.value
	if m.magic == 0 && m.attributes.Codec() == batch.LZ4 {
		compressed = repairLZ4(compressed)
	}
	body, err := batch.Decompress(m.attributes.Codec(), nil, compressed, 0)
	if err != nil {
		return nil, err
	}

	for len(body) > 0 || len(inner) == 0 {
		next, rest, err := parse(body)
		switch {
		case errors.Is(err, batch.ErrIncomplete):
			return nil, corrupt("the content of a wrapper ends early")
		case err != nil:
			return nil, err
		case next.attributes.Codec() != batch.None:
			return nil, corrupt("a wrapper contains another")
		}
		inner = append(inner, next)
		body = rest
	}

	shift := m.offset - inner[len(inner)-1].offset
	if m.magic == 0 && shift != 0 {
		return nil, corrupt("the offset of a wrapper is not that of its last message")
	}
	for i := range inner {
		inner[i].offset += shift
	}
	return inner, nil
}

// repairLZ4 corrects the checksum of a frame's header, which format 0 computes over the wrong bytes (KIP-57). The
// message's own checksum covers the header. The library does not export its hash, so the byte is found by trial, beginning
// with that of the header which Kafka writes.
func repairLZ4(frame []byte) []byte {
	const flagsAt, hasContentSize, usualChecksum = 4, 1 << 3, 0x82
	at := flagsAt + 2
	if len(frame) > at && frame[flagsAt]&hasContentSize != 0 {
		at += 8
	}
	if len(frame) <= at {
		return frame
	}

	frame = slices.Clone(frame)
	for i := range 256 {
		frame[at] = byte(usualChecksum + i)
		if valid, _ := lz4.ValidFrameHeader(frame); valid {
			break
		}
	}
	return frame
}
