// SPDX-License-Identifier: Apache-2.0

package batch

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Next returns the first batch of b and the remaining bytes. It checks only the frame: a length of
// at least a header, magic 2, and that all bytes are there. The view shares memory with b and
// cannot grow into rest. If b is empty or ends too early the error is ErrIncomplete; any other
// invalid frame is a *CorruptError.
func Next(b []byte) (v View, rest []byte, err error) {
	if len(b) < LogOverhead {
		return nil, b, ErrIncomplete
	}
	length := int32(binary.BigEndian.Uint32(b[8:]))
	if length < HeaderSize-LogOverhead || length > math.MaxInt32-LogOverhead {
		return nil, b, &CorruptError{Reason: fmt.Sprintf("batch length %d", length)}
	}
	if len(b) > 16 && b[16] != 2 {
		return nil, b, &CorruptError{Reason: fmt.Sprintf("magic %d", int8(b[16]))}
	}
	size := int(length) + LogOverhead
	if len(b) < size {
		return nil, b, ErrIncomplete
	}
	return View(b[:size:size]), b[size:], nil
}

// Parse is Next for bytes that must be exactly one batch; an incomplete one is corrupt.
func Parse(b []byte) (View, error) {
	v, rest, err := Next(b)
	switch {
	case errors.Is(err, ErrIncomplete):
		return nil, corrupt("batch ends early")
	case err != nil:
		return nil, err
	case len(rest) > 0:
		return nil, corrupt("bytes after the batch")
	}
	return v, nil
}

// CheckCRC compares the stored checksum with the content's.
func (v View) CheckCRC() error {
	if sum := v.computeCRC(); sum != v.CRC() {
		return &CorruptError{Reason: fmt.Sprintf("checksum %08x, content has %08x", v.CRC(), sum)}
	}
	return nil
}

// UpdateCRC stores the checksum of the content. It must follow the Set methods that say so.
func (v View) UpdateCRC() { binary.BigEndian.PutUint32(v[17:], v.computeCRC()) }

func (v View) computeCRC() uint32 { return crc32.Checksum(v[21:], castagnoli) }

func (v View) setAttributes(a Attributes) { binary.BigEndian.PutUint16(v[21:], uint16(a)) }

const (
	attrLogAppendTime Attributes = 1 << 3
	attrTransactional Attributes = 1 << 4
	attrControl       Attributes = 1 << 5
	attrDeleteHorizon Attributes = 1 << 6
)

// DeleteHorizon is the time from which compaction may delete tombstones and markers without
// records. It is stored in place of the base timestamp, so the records' timestamps are relative to
// it.
func (v View) DeleteHorizon() (ms int64, ok bool) {
	if !v.Attributes().HasDeleteHorizon() {
		return 0, false
	}
	return v.BaseTimestamp(), true
}
