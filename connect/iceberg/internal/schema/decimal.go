// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"encoding/binary"
	"math/bits"
)

// Int128 is a decimal's unscaled number in big-endian two's complement.
type Int128 [16]byte

// Unscaled returns the number of a decimal, or false if it has no bytes or needs more than 16.
func (v *Value) Unscaled() (n Int128, ok bool) {
	b := v.text
	if b == "" {
		return n, false
	}

	sign := byte(int8(b[0]) >> 7)
	for len(b) > len(n) && b[0] == sign {
		b = b[1:]
	}
	if len(b) > len(n) {
		return n, false
	}

	for i := range len(n) - len(b) {
		n[i] = sign
	}
	copy(n[len(n)-len(b):], b)
	return n, byte(int8(n[0])>>7) == sign
}

// powersOfTen has the high and the low half of each power.
var powersOfTen = func() (powers [MaxPrecision + 1][2]uint64) {
	powers[0][1] = 1
	for i := 1; i < len(powers); i++ {
		carry, low := bits.Mul64(powers[i-1][1], 10)
		powers[i] = [2]uint64{powers[i-1][0]*10 + carry, low}
	}
	return powers
}()

// HasAtMost tells whether the number fits a precision.
func (n Int128) HasAtMost(digits int) bool {
	high, low := binary.BigEndian.Uint64(n[:8]), binary.BigEndian.Uint64(n[8:])
	if int64(high) < 0 {
		var borrow uint64
		low, borrow = bits.Sub64(0, low, 0)
		high, _ = bits.Sub64(0, high, borrow)
	}

	limit := powersOfTen[digits]
	return high < limit[0] || (high == limit[0] && low < limit[1])
}

// DecimalBytes returns the fewest bytes that hold each number of a precision.
func DecimalBytes(precision int) int {
	limit := powersOfTen[precision]
	length := bits.Len64(limit[1])
	if limit[0] != 0 {
		length = 64 + bits.Len64(limit[0])
	}
	return (length + 1 + 7) / 8
}

// ScaledInt returns n times 10 to the power of shift, which is at most 18.
func ScaledInt(n int64, shift int) (scaled Int128) {
	power := powersOfTen[shift][1]
	high, low := bits.Mul64(uint64(n), power)
	if n < 0 {
		high -= power
	}
	binary.BigEndian.PutUint64(scaled[:8], high)
	binary.BigEndian.PutUint64(scaled[8:], low)
	return scaled
}
