// SPDX-License-Identifier: Apache-2.0

package fields

import "encoding/binary"

// AppendInt16 appends two bytes, big-endian.
func AppendInt16(b []byte, v int16) []byte { return binary.BigEndian.AppendUint16(b, uint16(v)) }

// AppendInt32 appends four bytes, big-endian.
func AppendInt32(b []byte, v int32) []byte { return binary.BigEndian.AppendUint32(b, uint32(v)) }

// AppendInt64 appends eight bytes, big-endian.
func AppendInt64(b []byte, v int64) []byte { return binary.BigEndian.AppendUint64(b, uint64(v)) }

// AppendString appends a string of Kafka's versions that are not flexible: its length has two bytes.
func AppendString[T ~string | ~[]byte](b []byte, s T) []byte {
	b = AppendInt16(b, int16(len(s)))
	return append(b, s...)
}

// AppendCompactLength appends the length of a list or string of Kafka's flexible versions (KIP-482).
// It is written as n+1, because 0 means null.
func AppendCompactLength(b []byte, n int) []byte { return binary.AppendUvarint(b, uint64(n+1)) }

// AppendCompactString appends a string or a byte field of Kafka's flexible versions.
func AppendCompactString[T ~string | ~[]byte](b []byte, s T) []byte {
	b = AppendCompactLength(b, len(s))
	return append(b, s...)
}

// AppendCompactNullable is AppendCompactString for a string that may be null.
func AppendCompactNullable(b []byte, s *string) []byte {
	if s == nil {
		return append(b, 0)
	}
	return AppendCompactString(b, *s)
}
